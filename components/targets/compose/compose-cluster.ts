/** A cluster and its supporting services as containers on one Docker host. */
import * as pulumi from "@pulumi/pulumi";
import { defaultsOf } from "@quorumkit/schema";
import { getServiceListeners } from "../../plan/access.ts";
import { accessOutputs } from "../../resources/access.ts";
import { generateApiKeys } from "../../resources/api-keys.ts";
import { ClusterComponent } from "../../resources/cluster-component.ts";
import { fixOptions } from "../../resources/fixed-options.ts";
import { logFailureImpact } from "../../resources/losses.ts";
import { pickArgs, structuralArgs, requirePlain } from "../../plan/args/plain.ts";
import { withoutDefaults } from "../../plan/args/recorded.ts";
import { hideSecrets, recordedArgs } from "../../plan/args/secrets.ts";
import { hasOwnCertificates } from "../../plan/args/wire.ts";
import { getTryItCommand } from "../../plan/credentials.ts";
import { mayUseBackups } from "../../plan/restore.ts";
import type { PlannedService } from "../../plan/service.ts";
import { generatedGrafanaPassword, afterReady } from "../../resources/children.ts";
import { type ServiceShape, getServiceShape } from "../../resources/docker/index.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import { createPlacement, planArgs, requireOverrides } from "../../resources/planning.ts";
import { registryOutputs } from "../../resources/registry.ts";
import type { WebUi } from "../../services/load-balancer/web-uis.ts";
import { publishedUrl } from "../../services/monitoring.ts";
import { type Children, createChildren } from "./children.ts";
import { planServices } from "./services.ts";
import { childNames, type ComposeClusterArgs, planCompose, publishedAddress } from "./spec.ts";

const type = "quorumkit:compose:ComposeCluster";

/**
 * A cluster of 1, 3, 5 or 7 members on a Docker host, with a load balancer, Prometheus, Alertmanager, Grafana and exporters.
 *
 * ```typescript
 * const orders = new ComposeCluster("orders", {
 *   name: "orders",
 *   system: "coordinator",
 *   members: 3,
 *   loadBalancer: { httpPort: 8000 },
 *   target: { kind: "compose" },
 * });
 * export const address = orders.address;
 * ```
 *
 * Cost: no cloud resources. The containers run on the host that runs Pulumi.
 */
export class ComposeCluster extends ClusterComponent {
  static override readonly isInstance = createInstanceCheck<ComposeCluster>(type);

  /** The URL for clients: the load balancer, or the first node if the load balancer is disabled. */
  declare readonly address: pulumi.Output<string>;
  /** The URLs of the nodes' APIs as published on the Docker host, in node order. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** URL of the Prometheus UI, if deployed. */
  declare readonly prometheusAddress: pulumi.Output<string | undefined>;
  /** URL of the Alertmanager UI, if deployed. */
  declare readonly alertmanagerAddress: pulumi.Output<string | undefined>;
  /** URL of Grafana, if deployed. */
  declare readonly grafanaAddress: pulumi.Output<string | undefined>;
  /** The generated password of Grafana's admin user. Secret. Undefined if the spec sets one or Grafana is not deployed. */
  declare readonly grafanaPassword: pulumi.Output<string | undefined>;
  /** URLs of the status pages. Empty if they are disabled. */
  declare readonly statusPages: pulumi.Output<string[]>;
  /** A ready-to-run shell command that checks the cluster's health. */
  declare readonly tryIt: pulumi.Output<string>;
  /** The node IDs, for example `orders-1`. Known in the first preview. */
  declare readonly nodeIds: pulumi.Output<string[]>;
  /** The cluster ID, known once the cluster has formed. Empty for a single member. */
  declare readonly clusterId: pulumi.Output<string>;
  /** Checksums of the running configs, as reported by the nodes. */
  declare readonly configChecksums: pulumi.Output<string[]>;
  /** The child resources. */
  readonly nodes: Children;

  /**
   * Throws one `pulumi.InputPropertiesError` with all problems in the args. If the args contain Outputs, validation runs
   * once they resolve. Args that determine which resources exist must be plain values.
   */
  constructor(name: string, args: ComposeClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    requirePlain(subject, args, structuralArgs.compose);
    const { overrides: given = {}, ...cluster } = args;
    requireOverrides(subject, given, childNames);
    const overrides = hideSecrets(given);
    super(type, name, { cluster, recorded: recordedArgs(withoutDefaults(cluster), overrides) }, opts);
    const { keyed, apiKeys } = generateApiKeys({ component: this, name, subject }, cluster);
    const { known, plan } = planArgs(this, subject, keyed, planCompose);
    const structure = planStructure(cluster);
    if (structure === undefined) {
      throw new Error(
        "the arguments that determine which resources are created cannot be evaluated on their own: pass all of them as plain values",
      );
    }

    this.nodes = createChildren({
      component: this,
      name,
      placement: createPlacement(this, name, cluster.name),
      known,
      plan,
      ...structure,
      usesBackups: mayUseBackups(cluster),
      overrides,
    });

    const { members, services } = this.nodes;
    const nodes = plan.apply(({ spec, plan: planned }) =>
      planned.nodes.map((node, position) => ({ node, address: publishedAddress(spec, node, position) })),
    );
    const readyNodes = afterReady(members, nodes);
    const published = (kind: PlannedService["kind"], ports: readonly string[]) => {
      const address = plan.apply(({ services: planned }) => findPublishedAddress(planned.services, kind, ports));
      const service = structure.shapes.find((shape) => shape.kind === kind);
      const ready = service === undefined ? undefined : services[service.name]?.ready;
      return ready === undefined ? address : afterReady(ready, address);
    };
    const addresses = readyNodes.apply((list) => list.map(({ address }) => address));
    const clientAddress = pulumi
      .all([published("load-balancer", ["https", "http"]), addresses])
      .apply(([balancer, [first = ""]]) => balancer ?? first);
    const webUiAddress = (name: WebUi["name"]) =>
      pulumi
        .all([published(name, ["ui"]), published("load-balancer", [name])])
        .apply(([own, proxied]) => own ?? proxied);
    fixOptions(this, name, cluster.system, plan);
    const access = accessOutputs(this, plan, this.nodes, ({ spec, services }) =>
      getServiceListeners(spec, services.services),
    );
    this.publishOutputs({
      address: clientAddress,
      addresses,
      prometheusAddress: webUiAddress("prometheus"),
      alertmanagerAddress: webUiAddress("alertmanager"),
      grafanaAddress: webUiAddress("grafana"),
      grafanaPassword: generatedGrafanaPassword(plan, this.nodes.password),
      statusPages: readyNodes.apply((list) =>
        list.filter(({ node }) => node.config.api.statusPage).map(({ address }) => `${address}/`),
      ),
      tryIt: pulumi
        .all([plan, clientAddress])
        .apply(([{ spec, plan: planned }, address]) => getTryItCommand(spec, planned.nodes[0], address)),
      nodeIds: nodes.apply((list) => list.map(({ node }) => node.id)),
      clusterId: members.clusterId,
      // ClusterMembers completes only after every member has reported the planned config.
      configChecksums: readyNodes.apply((list) => list.map(({ node }) => node.checksum)),
      apiKeys,
      ...access,
      ...registryOutputs(this, plan, { address: clientAddress, apiKeys, caCertificate: access.caCertificate }),
    } satisfies Partial<ComposeCluster>);
    logFailureImpact("compose", cluster, this);
  }
}

/** Returns the host-local URL of the first of these ports that the service publishes. */
function findPublishedAddress(
  services: readonly PlannedService[],
  kind: PlannedService["kind"],
  ports: readonly string[],
): string | undefined {
  const service = services.find((each) => each.kind === kind);
  for (const wanted of ports) {
    const publish = service?.ports.find(({ name }) => name === wanted)?.publish;
    if (publish === undefined) continue;
    const address = publishedUrl(publish).replace(/\/$/, "");
    const secure = wanted === "https" || (kind === "load-balancer" && wanted !== "http");
    return secure ? address.replace(/^http:/, "https:") : address;
  }
  return undefined;
}

export interface OrderedShape extends ServiceShape {
  after: readonly string[];
}

interface ClusterStructure {
  /** In start order, nodes first. */
  shapes: OrderedShape[];
  /** Whether the spec provides node-to-node certificates. */
  ownCertificates: boolean;
}

/** Derives the services from the structural args. Returns undefined if those are invalid; full validation reports why. */
export function planStructure(args: Readonly<Record<string, unknown>>): ClusterStructure | undefined {
  // Skip the rules, because they may require options that are omitted here, such as the bucket for s3 backups.
  const spec = defaultsOf(pickArgs(args, structuralArgs.compose))?.spec;
  if (spec === undefined) return undefined;
  const ownCertificates = hasOwnCertificates(args);
  const { services } = planServices(spec, ownCertificates).services;
  return {
    shapes: services.map((service) => ({ ...getServiceShape(service), after: service.after })),
    ownCertificates,
  };
}
