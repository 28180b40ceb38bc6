/** Compares this member with the others. If all are overloaded, a leader change or a restart only adds to the load. */
import type { NodeEntry } from "../../../cluster/presence/node-table.ts";
import type { HealthFacts, HealthScore } from "../types.ts";

/** One window of a member's event loop monitor, and one heartbeat of its presence record. */
export const peerReportMilliseconds = 9_000;

/** Delay, latency and CPU usage are symptoms of one problem. */
export const slow = "slow";

const problemNames: Readonly<Partial<Record<string, string>>> = {
  event_loop: slow,
  commits: slow,
  latency_p95_ms: slow,
  event_loop_delay_ms: slow,
  commit_p99_ms: slow,
  cpu_share: slow,
  memory_used_share: "memory",
  disk_used_share: "disk",
  restarts: "restarts",
};

/** Returns a node's present and predicted problems, which it publishes in its presence record. */
export function listProblems({ predictions }: HealthFacts, { checks }: HealthScore, threshold: number): string[] {
  const present = checks.filter(
    ({ name, overLimit, score }) => (overLimit || score < threshold) && name !== "predictions" && name !== "suspicions",
  );
  const predicted = predictions.flatMap(({ signal }) => problemNames[signal] ?? []);
  return [...new Set([...present.map(({ name }) => problemNames[name] ?? name), ...predicted])].sort();
}

/** Returns the problems of the other voters. One that cannot even keep its presence record counts as slow. */
export function getPeerProblems(nodeId: string, nodes: readonly NodeEntry[]): Map<string, readonly string[]> {
  const peers = nodes.filter((node) => node.nodeId !== nodeId && node.member?.learner === false);
  return new Map(
    peers.map(({ nodeId: id, presence }) => [
      id,
      presence?.ready === true && presence.stopping !== true ? (presence.problems ?? []) : [slow, "unavailable"],
    ]),
  );
}

/** Returns a member that has fewer of this node's problems, and no others. */
export function findBetterPeer(own: readonly string[], peers: HealthFacts["peers"]): string | undefined {
  const better = [...peers].filter(
    ([, problems]) => problems.length < own.length && problems.every((problem) => own.includes(problem)),
  );
  return better.sort(([, left], [, right]) => left.length - right.length)[0]?.[0];
}

/** Whether there are other members, and each has one of these problems. */
export function isShared(names: readonly string[], peers: HealthFacts["peers"]): boolean {
  return peers.size > 0 && [...peers.values()].every((problems) => names.some((name) => problems.includes(name)));
}
