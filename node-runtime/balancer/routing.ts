/** Tracks the health of each node and derives where reads and writes go. Pure. */
import type { BalancedNode, BalancerConfig } from "./config.ts";

export type CheckResult =
  /** The node accepts requests. `leader` is null if it knows no leader, and undefined if it does not report one. */
  | { outcome: "ready"; address: string; leader: string | null | undefined; term: number }
  /** The node reports that it is not ready. */
  | { outcome: "not-ready"; address: string; reason: string }
  /** No valid response. `refused` means that nothing listens at the address, so waiting will not help. */
  | { outcome: "failed"; refused: boolean; timedOut?: boolean; reason: string };

export interface NodeState {
  /** Whether the node has been checked at all. */
  checked: boolean;
  /** Whether it passes its checks. */
  up: boolean;
  /** Consecutive failures. */
  failures: number;
  /** Consecutive successes. */
  successes: number;
  /** The latest response, even a late one. Undefined if the node is known to be gone from its address. */
  response: Exclude<CheckResult, { outcome: "failed" }> | undefined;
  /** Since that response, a check with a long timeout has timed out too. */
  unresponsive: boolean;
  reason: string;
}

type Thresholds = Pick<BalancerConfig["healthCheck"], "failureThreshold" | "recoveryThreshold">;

export const initialNodeState: NodeState = {
  checked: false,
  up: false,
  failures: 0,
  successes: 0,
  response: undefined,
  unresponsive: false,
  reason: "not checked yet",
};

/**
 * Returns the state after a check. If a node's first check succeeds, it is up immediately. A not-ready response or a refused
 * connection marks it down immediately; other failures count towards the threshold.
 */
export function applyCheck(state: NodeState, result: CheckResult, thresholds: Thresholds): NodeState {
  if (result.outcome === "ready") {
    const successes = state.successes + 1;
    const up = state.up || !state.checked || successes >= thresholds.recoveryThreshold;
    return {
      checked: true,
      up,
      failures: 0,
      successes,
      response: result,
      unresponsive: false,
      reason: up ? "" : state.reason,
    };
  }
  const failed = { ...state, checked: true, failures: state.failures + 1, successes: 0 };
  const down = { ...failed, up: false, reason: result.reason };
  if (result.outcome === "not-ready") return { ...down, response: result, unresponsive: false };
  if (state.up && !result.refused && failed.failures < thresholds.failureThreshold) return failed;
  return result.timedOut === true ? down : { ...down, response: undefined };
}

/** Returns the state after a check with a long timeout, which tells a slow node from one that is gone. */
export function applySlowCheck(state: NodeState, result: CheckResult): NodeState {
  if (state.up) return state;
  return result.outcome === "failed"
    ? { ...state, unresponsive: true }
    : { ...state, response: result, unresponsive: false };
}

/** A node that receives requests, with the address at which it responded. */
export interface ReadyNode extends BalancedNode {
  address: string;
}

export interface Routing {
  /** The nodes that receive requests. */
  ready: readonly ReadyNode[];
  /** ID of the one among them that is the leader, or null if none is known. */
  leader: string | null;
  /** None of them reports that it is ready. */
  isLastResort?: boolean;
}

function reportsReady({ response, unresponsive }: NodeState): boolean {
  return response?.outcome === "ready" && !unresponsive;
}

/** Like Envoy's panic threshold: the load of so many slow nodes would overwhelm the others. */
export function isMostlySlow(states: readonly NodeState[]): boolean {
  return 2 * states.filter(({ up }) => up).length < states.filter(reportsReady).length;
}

/** Routing fails open: a health check may move requests to a better node, but never to none. */
function selectNodes(
  all: readonly NodeState[],
  isOverloaded: boolean,
): { selected: NodeState[]; isLastResort: boolean } {
  const keepsSlow = isOverloaded || isMostlySlow(all);
  const ready = all.filter((state) => state.up || (keepsSlow && reportsReady(state)));
  if (ready.length > 0) return { selected: ready, isLastResort: false };
  const known = all.filter(({ response }) => response !== undefined);
  const responding = known.filter(({ unresponsive }) => !unresponsive);
  // A node without a quorum still serves stale reads and its status.
  return { selected: responding.length > 0 ? responding : known, isLastResort: true };
}

/**
 * Nodes may disagree during a leader change. A term has at most one leader, so the highest term wins. If the leader is
 * unknown or not ready, writes go to any ready node, which forwards them.
 */
export function computeRouting(
  nodes: readonly BalancedNode[],
  states: ReadonlyMap<string, NodeState>,
  isOverloaded = false,
): Routing {
  const { selected, isLastResort } = selectNodes([...states.values()], isOverloaded);
  const ready: ReadyNode[] = [];
  let latest: { leader: string | null; term: number } = { leader: null, term: -1 };
  for (const node of nodes) {
    const response = selected.find((state) => state === states.get(node.id))?.response;
    if (response === undefined) continue;
    ready.push({ ...node, address: response.address });
    if (response.outcome !== "ready" || response.leader === undefined) continue;
    const { leader, term } = response;
    // Within a term, a node that knows the leader wins over one that does not yet.
    if (term > latest.term || (term === latest.term && latest.leader === null)) latest = { leader, term };
  }
  return { ready, leader: ready.some(({ id }) => id === latest.leader) ? latest.leader : null, isLastResort };
}
