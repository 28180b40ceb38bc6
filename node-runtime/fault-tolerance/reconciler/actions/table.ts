/** The table of repair actions. Pure. */
import type { Strategy } from "../../settings.ts";

interface ActionKind {
  readonly target: string;
  readonly strategy: Strategy;
  /** Requires the cluster's disruption budget. */
  readonly disruptive: boolean;
  /** Whether the quorum must tolerate the absence of this node's member. */
  readonly costs: "member" | "nothing";
}

export const actionKinds = {
  "restart-etcd": { target: "etcd", strategy: "service_restart", disruptive: true, costs: "member" },
  "restart-p2p": { target: "p2p", strategy: "service_restart", disruptive: false, costs: "nothing" },
  // The alarm blocks all writes, including the budget's. Only the leader runs this, one member at a time.
  "reclaim-space": { target: "space", strategy: "resource_reallocation", disruptive: false, costs: "nothing" },
  compact: { target: "history", strategy: "resource_reallocation", disruptive: false, costs: "nothing" },
  defragment: { target: "database", strategy: "resource_reallocation", disruptive: true, costs: "member" },
  "collect-garbage": { target: "memory", strategy: "resource_reallocation", disruptive: false, costs: "nothing" },
  "move-leadership": { target: "leadership", strategy: "load_redistribution", disruptive: true, costs: "nothing" },
  "fail-over": { target: "leadership", strategy: "failover", disruptive: true, costs: "nothing" },
} as const satisfies Record<string, ActionKind>;
export type BuiltInAction = keyof typeof actionKinds;
export type ActionName = BuiltInAction | `restart-${string}`;

export function restartAction(engine: string): ActionName {
  return `restart-${engine.replaceAll("_", "-")}`;
}

export function isBuiltIn(action: ActionName): action is BuiltInAction {
  return action in actionKinds;
}

export function getActionKind(action: ActionName): ActionKind {
  if (isBuiltIn(action)) return actionKinds[action];
  const target = action.slice("restart-".length).replaceAll("-", "_");
  // Engines restart one at a time, because the cause may affect all of them.
  return { target, strategy: "service_restart", disruptive: true, costs: "nothing" };
}
