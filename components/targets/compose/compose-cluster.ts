/** A cluster with everything around it, as containers of one Docker host. */
import * as pulumi from "@pulumi/pulumi";
import { defaultsOf, mapAt } from "@quorumkit/schema";
import { openingsOfServices } from "../../plan/access.ts";
import { accessOutputs } from "../../resources/access.ts";
import { ClusterComponent } from "../../resources/cluster-component.ts";
import { tellLosses } from "../../resources/losses.ts";
import { decidingArgs, requirePlain } from "../../plan/args/plain.ts";
import { withoutWhatHolds } from "../../plan/args/recorded.ts";
import { hideSecrets, recordedArgs } from "../../plan/args/secrets.ts";
import { hasOwnCertificates, optionAt } from "../../plan/args/wire.ts";
import { tryItOf } from "../../plan/credentials.ts";
import { mayUseBackups } from "../../plan/restore.ts";
import type { PlannedService } from "../../plan/service.ts";
import { drawnGrafanaPassword, onceThere } from "../../resources/children.ts";
import { type ServiceShape, shapeOf } from "../../resources/docker/index.ts";
import { instancesOf } from "../../resources/host/resource-class.ts";
import { createPlace, planArgs, requireOverrides } from "../../resources/planning.ts";
import type { Page } from "../../services/load-balancer/pages.ts";
import { publishedUrl } from "../../services/watcher.ts";
import { type Children, createChildren } from "./children.ts";
import { planServices } from "./services.ts";
import { childNames, type ComposeClusterArgs, planCompose, publishedAddress } from "./spec.ts";

const type = "quorumkit:compose:ComposeCluster";

/**
 * A cluster of 1, 3, 5 or 7 members on a Docker host, with a load balancer in front of them, and Prometheus,
 * Alertmanager, Grafana and exporters around them.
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
 * Cost: containers of the machine that runs Pulumi; nothing is rented.
 */
export class ComposeCluster extends ClusterComponent {
  static override readonly isInstance = instancesOf<ComposeCluster>(type);

  /** Where clients reach the cluster: its load balancer, or the first node where there is none. */
  readonly address: pulumi.Output<string>;
  /** Where the nodes' own APIs are reached from the Docker host, in the order of the nodes. */
  readonly addresses: pulumi.Output<string[]>;
  /** The pages of Prometheus; undefined where there is none. */
  readonly prometheusAddress: pulumi.Output<string | undefined>;
  /** The pages of Alertmanager; undefined where there is none. */
  readonly alertmanagerAddress: pulumi.Output<string | undefined>;
  /** The pages of Grafana; undefined where there is none. */
  readonly grafanaAddress: pulumi.Output<string | undefined>;
  /** The password of Grafana's administrator where the spec gives none; secret. */
  readonly grafanaPassword: pulumi.Output<string | undefined>;
  /** The status pages, for a browser; empty where they are off. */
  readonly statusPages: pulumi.Output<string[]>;
  /** One line for a shell that works as it stands. */
  readonly tryIt: pulumi.Output<string>;
  readonly nodeIds: pulumi.Output<string[]>;
  /** Id of the cluster, known when its members have found each other; empty for a lone member. */
  readonly clusterId: pulumi.Output<string>;
  /** Checksums of the configs that the nodes run, as they answer them. */
  readonly configChecksums: pulumi.Output<string[]>;
  /** The resources beneath. */
  readonly nodes: Children;

  /**
   * Throws one `pulumi.InputPropertiesError` with every problem of the args. Where args hold Outputs the check runs as
   * soon as they are known; those that decide what exists have to be plain.
   */
  constructor(name: string, args: ComposeClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    requirePlain(subject, args, decidingArgs.compose);
    const { overrides: given = {}, ...cluster } = args;
    requireOverrides(subject, given, childNames);
    const overrides = hideSecrets(given);
    super(type, name, { cluster, recorded: recordedArgs(withoutWhatHolds(cluster), overrides) }, opts);
    const { known, plan } = planArgs(this, subject, cluster, planCompose);
    const deciding = decide(cluster);
    if (deciding === undefined) {
      throw new Error("the args that decide what exists can't be read by themselves: give all of them as plain values");
    }

    this.nodes = createChildren({
      component: this,
      name,
      place: createPlace(this, name, cluster.name),
      known,
      plan,
      ...deciding,
      usesBackups: mayUseBackups(cluster),
      overrides,
    });

    const { members, services } = this.nodes;
    const nodes = plan.apply(({ spec, plan: planned }) =>
      planned.nodes.map((node, position) => ({ node, address: publishedAddress(spec, node, position) })),
    );
    const nodesOnceThere = onceThere(members, nodes);
    const published = (kind: PlannedService["kind"], ports: readonly string[]) => {
      const address = plan.apply(({ services: planned }) => addressOf(planned.services, kind, ports));
      const service = deciding.shapes.find((shape) => shape.kind === kind);
      const ready = service === undefined ? undefined : services[service.name]?.ready;
      return ready === undefined ? address : onceThere(ready, address);
    };
    this.addresses = nodesOnceThere.apply((list) => list.map(({ address }) => address));
    this.address = pulumi
      .all([published("load-balancer", ["https", "http"]), this.addresses])
      .apply(([balancer, [first = ""]]) => balancer ?? first);
    const page = (name: Page["name"]) =>
      pulumi.all([published(name, ["ui"]), published("load-balancer", [name])]).apply(([own, shown]) => own ?? shown);
    this.prometheusAddress = page("prometheus");
    this.alertmanagerAddress = page("alertmanager");
    this.grafanaAddress = page("grafana");
    this.statusPages = nodesOnceThere.apply((list) =>
      list.filter(({ node }) => node.config.api.statusPage).map(({ address }) => `${address}/`),
    );
    this.tryIt = pulumi
      .all([plan, this.address])
      .apply(([{ spec, plan: planned }, address]) => tryItOf(spec, planned.nodes[0], address));
    this.nodeIds = nodes.apply((list) => list.map(({ node }) => node.id));
    // Members count as one cluster when each has answered that it runs the planned config.
    this.configChecksums = nodesOnceThere.apply((list) => list.map(({ node }) => node.checksum));
    this.clusterId = members.clusterId;
    this.grafanaPassword = drawnGrafanaPassword(plan, this.nodes.password);
    const access = accessOutputs(this, plan, this.nodes, ({ spec, services }) =>
      openingsOfServices(spec, services.services),
    );
    tellLosses("compose", cluster, this);
    this.publishOutputs({
      address: this.address,
      addresses: this.addresses,
      prometheusAddress: this.prometheusAddress,
      alertmanagerAddress: this.alertmanagerAddress,
      grafanaAddress: this.grafanaAddress,
      grafanaPassword: this.grafanaPassword,
      ...access,
      statusPages: this.statusPages,
      tryIt: this.tryIt,
      nodeIds: this.nodeIds,
      clusterId: this.clusterId,
      configChecksums: this.configChecksums,
    });
  }
}

/** Where the host publishes the first of these ports that a service has, as a client on that host writes it. */
function addressOf(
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

/** A service that exists, and the services that it starts after. */
export interface PlacedShape extends ServiceShape {
  after: readonly string[];
}

/** What exists. */
interface Deciding {
  /** Nodes first, in the order in which they start. */
  shapes: PlacedShape[];
  /** Whether the spec names certificates for the traffic between nodes. */
  ownCertificates: boolean;
}

/** The services that args ask for; undefined where their deciding part isn't valid, which the check of all args says better. */
export function decide(args: Readonly<Record<string, unknown>>): Deciding | undefined {
  const picked: Record<string, unknown> = {};
  for (const path of decidingArgs.compose) {
    const found = optionAt(args, path);
    if (found !== undefined) place(picked, path.split("."), found);
  }
  // By its shape alone: rules may ask for what is left out here, as a bucket for backups of type s3.
  const spec = defaultsOf(picked)?.spec;
  if (spec === undefined) return undefined;
  const ownCertificates = hasOwnCertificates(args);
  const { services } = planServices(spec, ownCertificates).services;
  return { shapes: services.map((service) => ({ ...shapeOf(service), after: service.after })), ownCertificates };
}

function place(map: Record<string, unknown>, path: readonly string[], value: unknown): void {
  const [key = "", ...rest] = path;
  if (rest.length === 0) {
    map[key] = value;
    return;
  }
  const inner = mapAt(map, key);
  map[key] = inner;
  place(inner, rest, value);
}
