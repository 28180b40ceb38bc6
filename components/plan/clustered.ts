/** What targets that make several nodes of one kind have in common. Pure. */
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
import type { NodePlace } from "./derive.ts";
import type { Plan } from "./plan.ts";

/** Names of the files beside the config of a node. */
export const fileNames = {
  joinToken: "join-token",
  certFile: "node.crt",
  keyFile: "node.key",
  caFile: "ca.crt",
} as const;

/** The members that a majority of so many needs. */
export function quorumOf(members: number): number {
  return Math.floor(members / 2) + 1;
}

/** Whether the nodes share a join token and certificates: those of an etcd that they run. */
export function isClustered(spec: ClusterSpec): boolean {
  return engineOf(spec.consensus, spec.members, mostGateways(spec)) === "etcd";
}

/** How many gateways there may be: on Kubernetes an autoscaler may decide how many there are. */
export function mostGateways(spec: ClusterSpec): number {
  return scalesGateways(spec) ? spec.autoscaling.maxGateways : spec.gateways;
}

/** Whether the kit issues a certificate for each node; `own`: the spec names those for the traffic between nodes. */
export function isIssued(spec: ClusterSpec, own: boolean): boolean {
  const { tls } = spec.api;
  return !own && (isClustered(spec) || (tls.enabled && tls.certFile === undefined));
}

/** Where a node finds what the kit draws and issues for it. `directory` holds the files, as the node sees it. */
export function keyFiles(spec: ClusterSpec, directory: string, ownCertificates: boolean): NodePlace {
  const file = (name: keyof typeof fileNames) => `${directory}/${fileNames[name]}`;
  const certificates = { certFile: file("certFile"), keyFile: file("keyFile"), caFile: file("caFile") };
  return {
    adminTokenFile: `${directory}/${adminToken}`,
    ...(isIssued(spec, ownCertificates) ? { certificates } : {}),
  };
}

/** The same with what it shares with other nodes. */
export function sharedFiles(spec: ClusterSpec, directory: string, ownCertificates: boolean): NodePlace {
  const joinTokenFile = `${directory}/${fileNames.joinToken}`;
  return { ...keyFiles(spec, directory, ownCertificates), ...(isClustered(spec) ? { joinTokenFile } : {}) };
}

/** What such a target can't make yet. */
export function clusterProblems({ gateways, consensus, target: { kind } }: ClusterSpec): Problem[] {
  const problems: Problem[] = [];
  if (gateways > 0) {
    const message = `gateways must be 0 where target.kind is ${kind}, got ${gateways}: this release has no node without a vote beside an etcd that it manages`;
    problems.push({
      severity: "error",
      path: "gateways",
      message,
      got: gateways,
      want: "0",
      rule: `${kind}-has-members`,
    });
  }
  if (consensus.mode !== "managed") {
    const message = `consensus.mode must be managed where target.kind is ${kind}, got external: its nodes start their own etcd`;
    const rule = `${kind}-manages-etcd`;
    problems.push({
      severity: "error",
      path: "consensus.mode",
      message,
      got: consensus.mode,
      want: "managed",
      rule,
    });
  }
  return problems;
}

/**
 * What the nodes themselves would refuse, each problem told once: a port that was moved too far, members that can be
 * reached without certificates.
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

/** Paths of the files that a node reads and doesn't make itself. `own` is the directory of files that the kit provides. */
export function userFiles(config: NodeConfig, own: string): string[] {
  const paths = listPaths(nodeConfigSchema, config, "reads").map(({ path }) => path);
  const named = paths.filter((path) => !path.startsWith(`${own}/`));
  return [...new Set(named)].sort();
}
