/** Several nodes as local processes. */
import * as pulumi from "@pulumi/pulumi";
import { afterReady } from "../../resources/children.ts";
import { getNodeListeners } from "../../plan/access.ts";
import { accessOutputs } from "../../resources/access.ts";
import { generateApiKeys } from "../../resources/api-keys.ts";
import { ClusterComponent } from "../../resources/cluster-component.ts";
import { fixOptions } from "../../resources/fixed-options.ts";
import { logFailureImpact } from "../../resources/losses.ts";
import { structuralArgs, requirePlain } from "../../plan/args/plain.ts";
import { withoutDefaults } from "../../plan/args/recorded.ts";
import { hideSecrets, recordedArgs } from "../../plan/args/secrets.ts";
import { hasOwnCertificates } from "../../plan/args/wire.ts";
import { planWithPlacement, requireOverrides } from "../../resources/planning.ts";
import { registryOutputs } from "../../resources/registry.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import { getTryItCommand } from "../../plan/credentials.ts";
import { apiAddress, metricsAddress } from "../../plan/endpoints.ts";
import { formatNodeId, type PlannedNode } from "../../plan/plan.ts";
import { mayUseBackups } from "../../plan/restore.ts";
import { childNames, type LocalClusterArgs, planLocalCluster } from "./spec.ts";
import { createChildren, type Children } from "./children.ts";

const type = "quorumkit:local-cluster:LocalCluster";

/**
 * A cluster of 1, 3, 5 or 7 members that run as local processes, for development and tests.
 *
 * ```typescript
 * const orders = new LocalCluster("orders", {
 *   name: "orders",
 *   system: "coordinator",
 *   members: 3,
 *   target: { kind: "local-cluster" },
 * });
 * export const addresses = orders.addresses;
 * ```
 *
 * Cost: no cloud resources. The processes run on the host that runs Pulumi.
 */
export class LocalCluster extends ClusterComponent {
  static override readonly isInstance = createInstanceCheck<LocalCluster>(type);

  /** The URLs of the nodes' APIs, in node order. Known once the cluster has formed. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** The URL of the first node's API, for example `http://127.0.0.1:8080`. */
  declare readonly address: pulumi.Output<string>;
  /** The metrics URLs for Prometheus. Empty if monitoring is disabled. */
  declare readonly metricsAddresses: pulumi.Output<string[]>;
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
  constructor(name: string, args: LocalClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    requirePlain(subject, args, structuralArgs["local-cluster"]);
    const { overrides: given = {}, runtime, ...cluster } = args;
    requireOverrides(subject, given, childNames);
    const overrides = hideSecrets(given);
    super(type, name, { cluster, recorded: recordedArgs(withoutDefaults(cluster), overrides, { runtime }) }, opts);
    const { keyed, apiKeys } = generateApiKeys({ component: this, name, subject }, cluster);
    const { known, plan, placement } = planWithPlacement({ component: this, name, subject }, keyed, planLocalCluster);

    this.nodes = createChildren({
      component: this,
      name,
      placement,
      known,
      plan,
      ids: Array.from({ length: cluster.members ?? 1 }, (_, index) => formatNodeId(cluster.name, "member", index + 1)),
      usesBackups: mayUseBackups(cluster),
      ownCertificates: hasOwnCertificates(cluster),
      overrides,
      runtime,
    });

    const { members } = this.nodes;
    const each = (describe: (node: PlannedNode) => string | undefined) =>
      plan.apply((planned) => planned.plan.nodes.map(describe).filter((value) => value !== undefined));
    const eachAfterReady = (describe: (node: PlannedNode) => string | undefined) => afterReady(members, each(describe));
    const addresses = eachAfterReady(({ config }) => apiAddress(config));
    const address = addresses.apply(([first = ""]) => first);
    fixOptions(this, name, cluster.system, plan);
    const access = accessOutputs(this, plan, this.nodes, ({ plan: { nodes } }) => getNodeListeners(nodes));
    this.publishOutputs({
      addresses,
      address,
      metricsAddresses: eachAfterReady(({ config }) => metricsAddress(config)),
      statusPages: eachAfterReady(({ config }) => (config.api.statusPage ? `${apiAddress(config)}/` : undefined)),
      tryIt: pulumi
        .all([plan, address])
        .apply(([{ spec, plan: planned }, url]) => getTryItCommand(spec, planned.nodes[0], url)),
      nodeIds: each(({ id }) => id),
      clusterId: members.clusterId,
      // ClusterMembers completes only after every member has reported the planned config.
      configChecksums: eachAfterReady(({ checksum }) => checksum),
      apiKeys,
      ...access,
      ...registryOutputs(this, plan, { address, apiKeys, caCertificate: access.caCertificate }),
    } satisfies Partial<LocalCluster>);
    logFailureImpact("local-cluster", cluster, this);
  }
}
