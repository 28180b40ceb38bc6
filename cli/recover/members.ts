/** Reads the status and the data of the members, and waits until the cluster is healthy. */
import { describeRedundancyProblem, type Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import {
  followMembers,
  isReady,
  isView,
  type MemberStatus as MemberProbe,
  probeMembers,
  listBacklogs,
  listUnmetConditions,
} from "@quorumkit/components/internal/provider/cluster/formation.ts";
import { nodeApi } from "@quorumkit/components/internal/provider/cluster/node-api.ts";
import { poll } from "@quorumkit/components/internal/provider/core/requests.ts";
import { type InspectResult, inspectResult } from "@quorumkit/schema/internal/recovery.ts";
import type { Platform, WaitOptions } from "./platform.ts";
import type { DeployedCluster } from "./stack-state.ts";

export interface ClusterHandle extends WaitOptions {
  deployed: DeployedCluster;
  platform: Platform;
}

export interface MemberStatus {
  id: string;
  state: "ready" | "not ready" | "down";
  /** Why the member is not ready. */
  reasons: readonly string[];
  redundancy?: Redundancy | undefined;
  /** The cluster as a ready member sees it. */
  view?: { clusterId: string; leader: string | undefined; voters: readonly string[] };
}

export interface ClusterStatus {
  members: readonly MemberStatus[];
  /** Empty if all members are ready and vote in the same cluster. */
  problems: readonly string[];
  probes: MemberProbe[];
}

export type MemberData = { id: string } & InspectResult;

/** Uses the same health check as `pulumi up`. */
export function probeCluster({ deployed, platform, signal }: ClusterHandle): Promise<ClusterStatus> {
  return platform.withNodes(async (nodes) => {
    const probes = await probeMembers(nodeApi(deployed.cluster, deployed.joinToken), nodes, signal);
    const members = probes.map((probe): MemberStatus => {
      const { node, response, view } = probe;
      const state = isReady(probe) ? "ready" : response === undefined ? "down" : "not ready";
      const status = {
        id: node.id,
        state,
        reasons: response?.reasons ?? [],
        redundancy: response?.redundancy,
      } as const;
      if (!isView(view)) return status;
      const voters = view.members.filter(({ voter }) => voter).map(({ id }) => id);
      return { ...status, view: { clusterId: view.clusterId, leader: view.leader, voters } };
    });
    // After a failed update the members may run a different config than the state records. They are still healthy.
    const anyConfig = probes.map((probe) => ({
      ...probe,
      node: { ...probe.node, checksum: probe.response?.checksum ?? "" },
    }));
    return { members, probes, problems: listUnmetConditions(anyConfig) };
  });
}

export async function waitUntilHealthy(cluster: ClusterHandle, log: (line: string) => void): Promise<void> {
  const { timeout, signal } = cluster;
  const isHealthy = ({ problems }: ClusterStatus): boolean => problems.length === 0;
  const measure = followMembers(log);
  const { done, seen } = await poll(
    () => probeCluster(cluster),
    isHealthy,
    timeout,
    signal,
    ({ probes }) => measure(probes),
  );
  // Data that no member has blocks no procedure, because waiting does not bring it back.
  const problems = done ? listBacklogs(seen.probes, describeRedundancyProblem) : seen.problems;
  if (problems.length === 0) return;
  const summary = done
    ? "the procedure has finished and the cluster serves, but it is degraded:"
    : `the cluster was not healthy after ${timeout / 1000} s without progress:`;
  throw new Error([summary, ...problems].join("\n  "));
}

/** @throws if a volume cannot be read, because it might contain the newest data */
export async function inspectMembers(cluster: ClusterHandle): Promise<MemberData[]> {
  // Wait for all of them, so that every one-off container is cleaned up before an error ends the command.
  const results = await Promise.allSettled(cluster.deployed.nodes.map(({ id }) => inspectMember(cluster, id)));
  return results.map((result) => {
    if (result.status === "rejected") throw result.reason;
    return result.value;
  });
}

async function inspectMember(cluster: ClusterHandle, id: string): Promise<MemberData> {
  if (!(await cluster.platform.hasVolume(id))) return { id, state: "empty" };
  return { id, ...inspectResult.parse(await runRecoveryStep(cluster, id, ["inspect"])) };
}

/**
 * Runs a subcommand of `quorumkit-node recover` in a one-off container.
 * @returns its JSON result
 */
export async function runRecoveryStep(
  { platform }: ClusterHandle,
  member: string,
  args: readonly string[],
): Promise<unknown> {
  const { code, stdout, stderr } = await runRecover(platform.runOneOff, member, args);
  if (code === 0) return JSON.parse(stdout) as unknown;
  throw new Error(
    `\`quorumkit-node recover ${args.join(" ")}\` failed for ${member} (exit code ${code}):\n${stderr.trim()}`,
  );
}

/** Runs `quorumkit-node recover --json`, and collects its output. */
export async function runRecover(run: Platform["exec"], member: string, args: readonly string[]) {
  let stdout = "";
  let stderr = "";
  const code = await run(member, ["recover", ...args, "--json"], {
    stdout: (text) => (stdout += text),
    stderr: (text) => (stderr += text),
  });
  return { code, stdout, stderr };
}

export function describeData(data: MemberData): string {
  switch (data.state) {
    case "empty":
      return "no data";
    case "corrupted":
      return `corrupted data (${data.detail})`;
    case "recovered":
      return "recovered or restored data that has not been started yet";
    case "intact":
      return `data of cluster ${data.cluster_id ?? "unknown"} up to Raft term ${data.term}, index ${data.index}${data.unchecked === undefined ? "" : ` (${data.unchecked})`}`;
  }
}
