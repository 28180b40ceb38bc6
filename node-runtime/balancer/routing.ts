/** Tracks the health of each node and derives where reads and writes go. Pure. */
import type { BalancedNode } from "./config.ts";

export type CheckResult =
  /** The node accepts requests. `leader` is null if it knows no leader, and undefined if it does not report one. */
  | { outcome: "ready"; address: string; leader: string | null | undefined; term: number }
  /** The node reports that it is not ready. */
  | { outcome: "not-ready"; reason: string }
  /** No valid response. `refused` means that nothing listens at the address, so waiting will not help. */
  | { outcome: "failed"; refused: boolean; reason: string };

export interface NodeState {
  /** Whether the node has been checked at all. */
  asked: boolean;
  /** Whether it receives requests. */
  up: boolean;
  /** Consecutive failures. */
  failures: number;
  /** Consecutive successes. */
  successes: number;
  /** The latest ready result; undefined while the node is down. */
  answer: Extract<CheckResult, { outcome: "ready" }> | undefined;
  reason: string;
}

interface Thresholds {
  failureThreshold: number;
  recoveryThreshold: number;
}

export const initialNodeState: NodeState = {
  asked: false,
  up: false,
  failures: 0,
  successes: 0,
  answer: undefined,
  reason: "not checked yet",
};

/**
 * Returns the state after a check. If a node's first check succeeds, it is up immediately. A not-ready response or a refused
 * connection marks it down immediately; other failures count towards the threshold.
 */
export function applyCheck(state: NodeState, result: CheckResult, thresholds: Thresholds): NodeState {
  if (result.outcome === "ready") {
    const successes = state.successes + 1;
    const up = state.up || !state.asked || successes >= thresholds.recoveryThreshold;
    return up
      ? { asked: true, up, failures: 0, successes, answer: result, reason: "" }
      : { ...state, failures: 0, successes };
  }
  const failures = state.failures + 1;
  const definitive = result.outcome === "not-ready" || result.refused;
  if (state.up && !definitive && failures < thresholds.failureThreshold) {
    return { ...state, failures, successes: 0 };
  }
  return { asked: true, up: false, failures, successes: 0, answer: undefined, reason: result.reason };
}

/** A node that receives requests, with the address at which it responded. */
export interface ReadyNode extends BalancedNode {
  address: string;
}

export interface Routing {
  ready: readonly ReadyNode[];
  /** ID of the ready node that is the leader, or null if none is known. */
  leader: string | null;
}

/**
 * Nodes may disagree during a leader change. A term has at most one leader, so the highest term wins. If the leader is
 * unknown or not ready, writes go to any ready node, which forwards them.
 */
export function computeRouting(nodes: readonly BalancedNode[], states: ReadonlyMap<string, NodeState>): Routing {
  const ready: ReadyNode[] = [];
  let latest: { leader: string | null; term: number } = { leader: null, term: -1 };
  for (const node of nodes) {
    const lastReady = states.get(node.id)?.answer;
    if (lastReady === undefined) continue;
    ready.push({ ...node, address: lastReady.address });
    const { leader, term } = lastReady;
    if (leader === undefined) continue;
    // Within a term, a node that knows the leader wins over one that does not yet.
    if (term > latest.term || (term === latest.term && latest.leader === null)) latest = { leader, term };
  }
  return { ready, leader: ready.some(({ id }) => id === latest.leader) ? latest.leader : null };
}
