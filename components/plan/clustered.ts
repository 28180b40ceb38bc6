/** Planning shared by the multi-node targets. Pure. */
import {
  type ClusterSpec,
  engineOf,
  listPaths,
  type NodeConfig,
  nodeConfigModel,
  nodeConfigSchema,
  type Problem,
  scalesGateways,
  validate,
} from "@quorumkit/schema";
import { adminToken } from "./credentials.ts";
import type { NodePlacement } from "./derive.ts";
import type { Plan } from "./plan.ts";

/** Names of the files next to a node's config. */
export const fileNames = {
  joinToken: "join-token",
  certFile: "node.crt",
  keyFile: "node.key",
  caFile: "ca.crt",
} as const;

export { quorumSize } from "@quorumkit/schema/internal/stop-rule.ts";

/** Whether the nodes run etcd, and therefore share a join token and certificates. */
export function isClustered(spec: ClusterSpec): boolean {
  return engineOf(spec.consensus, spec.members, getMaxGateways(spec)) === "etcd";
}

/** Returns the maximum number of gateways. On Kubernetes, an autoscaler may set the actual number. */
export function getMaxGateways(spec: ClusterSpec): number {
  return scalesGateways(spec) ? spec.autoscaling.maxGateways : spec.gateways;
}

/** Whether the kit issues a certificate per node. `own` is true if the spec provides node-to-node certificates. */
export function issuesNodeCertificates(spec: ClusterSpec, own: boolean): boolean {
  const { tls } = spec.api;
  return !own && (isClustered(spec) || (tls.enabled && tls.certFile === undefined));
}

/** Returns the paths of a node's generated credentials in `directory`, as seen by the node. */
export function getCredentialFiles(spec: ClusterSpec, directory: string, ownCertificates: boolean): NodePlacement {
  const file = (name: keyof typeof fileNames) => `${directory}/${fileNames[name]}`;
  const certificates = { certFile: file("certFile"), keyFile: file("keyFile"), caFile: file("caFile") };
  return {
    adminTokenFile: `${directory}/${adminToken}`,
    ...(issuesNodeCertificates(spec, ownCertificates) ? { certificates } : {}),
  };
}

/** Like `getCredentialFiles`, plus the shared join token. */
export function getClusterCredentialFiles(
  spec: ClusterSpec,
  directory: string,
  ownCertificates: boolean,
): NodePlacement {
  const joinTokenFile = `${directory}/${fileNames.joinToken}`;
  return { ...getCredentialFiles(spec, directory, ownCertificates), ...(isClustered(spec) ? { joinTokenFile } : {}) };
}

/** Rejects options that these targets do not support yet. */
export function clusterProblems({ gateways, consensus, target: { kind } }: ClusterSpec): Problem[] {
  const problems: Problem[] = [];
  const reject = (rule: string, path: string, got: string | number, want: string, because: string) => {
    const message = `${path} must be ${want} if target.kind is ${kind}, got ${got}: ${because}`;
    problems.push({ severity: "error", path, message, got, want, rule: `${kind}-${rule}` });
  };
  if (gateways > 0 && kind !== "hosts") {
    const because = "this target does not support gateways";
    reject("has-members", "gateways", gateways, "0", because);
  }
  if (consensus.mode !== "managed") {
    reject(
      "manages-etcd",
      "consensus.mode",
      consensus.mode,
      "managed",
      "on this target, each node runs its own etcd member",
    );
  }
  return problems;
}

/**
 * Returns the config errors that the nodes would report, deduplicated: for example a port shifted out of range, or members
 * that are reachable without certificates.
 */
export function configProblems(plan: Plan): Problem[] {
  const seen = new Set<string>();
  return plan.nodes.flatMap(({ id, config }) =>
    validate(nodeConfigModel, config).errors.flatMap((problem): Problem[] => {
      const message = plan.nodes.length > 1 ? `${problem.message} (node ${id})` : problem.message;
      const key = `${problem.path} ${problem.rule}`;
      if (seen.has(key)) return [];
      seen.add(key);
      return [{ ...problem, message }];
    }),
  );
}

/** Returns the user-provided files that a node reads. `own` is the directory of the files that the kit provides. */
export function userFiles(config: NodeConfig, own: string): string[] {
  const paths = listPaths(nodeConfigSchema, config, "reads").map(({ path }) => path);
  const named = paths.filter((path) => !path.startsWith(`${own}/`));
  return [...new Set(named)].sort();
}
