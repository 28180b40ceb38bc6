/** Keeps the leader in the configured region. A leader elsewhere transfers leadership once that region is stable. */
import type { DisruptionRecord } from "../disruption-budget.ts";
import type { MemberStatusPoll } from "../membership/member-status-poll.ts";
import { isStopping, type NodeEntry } from "../presence/node-table.ts";

/** Longer than the gap between two members in a rolling update, so that a rollout keeps the leader that it chose. */
export const stabilizationMilliseconds = 30_000;

/** Maximum log entries by which a successor may lag. Writes are blocked while it catches up. */
const maxSuccessorLag = 1_000;

interface LeaderRegionAffinityOptions {
  readonly nodeId: string;
  /** The leader's region, and how long a node is skipped after self-healing. */
  readonly settings: () => { readonly region: string; readonly recoveryMilliseconds: number };
  readonly nodes: () => readonly NodeEntry[];
  readonly pollMembers: () => Promise<MemberStatusPoll>;
  /** Returns the current or recent holder of the disruption budget. */
  readonly disruption: () => Promise<DisruptionRecord | null>;
  readonly transfer: (to: string) => Promise<unknown>;
  /** Monotonic clock, in milliseconds. */
  readonly elapsed: () => number;
}

export class LeaderRegionAffinity {
  readonly #options: LeaderRegionAffinityOptions;
  /** The state of the region's members and when it last changed. Undefined while no transfer is pending. */
  #stable: { readonly state: string; readonly since: number } | undefined;
  /** When each node was last seen self-healing. It may have given up leadership because it is unhealthy. */
  readonly #healedAt = new Map<string, number>();

  constructor(options: LeaderRegionAffinityOptions) {
    this.#options = options;
  }

  /**
   * Runs one check.
   * @returns the new leader, if leadership was transferred
   */
  async reconcile(): Promise<string | undefined> {
    const { nodeId, settings, nodes, disruption, transfer, elapsed } = this.#options;
    const all = nodes();
    const preferredNodes = all.filter(
      ({ member, presence }) => member !== null && presence?.region === settings().region,
    );
    const isLeader = all.some((node) => node.nodeId === nodeId && node.consensusRole === "leader");
    // Any early exit, including an error, restarts the wait.
    const before = this.#stable;
    this.#stable = undefined;
    if (!isLeader || preferredNodes.length === 0 || preferredNodes.some((node) => node.nodeId === nodeId))
      return undefined;
    const disrupting = await disruption();
    if (disrupting !== null) this.#healedAt.set(disrupting.node, elapsed());
    if (disrupting !== null || preferredNodes.some(isStopping)) return undefined;
    const state = JSON.stringify(preferredNodes.map((node) => [node.nodeId, node.status, node.presence?.started_at]));
    const since = before?.state === state ? before.since : elapsed();
    const successor =
      elapsed() - since < stabilizationMilliseconds ? undefined : await this.#chooseSuccessor(preferredNodes);
    if (successor === undefined) this.#stable = { state, since };
    else await transfer(successor);
    return successor;
  }

  async #chooseSuccessor(preferredNodes: readonly NodeEntry[]): Promise<string | undefined> {
    const { settings, pollMembers, elapsed } = this.#options;
    const hasRecovered = (id: string) =>
      elapsed() - (this.#healedAt.get(id) ?? -Infinity) >= settings().recoveryMilliseconds;
    const candidates = preferredNodes.filter(({ nodeId, status }) => status === "ready" && hasRecovered(nodeId));
    if (candidates.length === 0) return undefined;
    const { reports } = await pollMembers();
    const newest = Math.max(...reports.map(({ raftIndex }) => raftIndex ?? 0));
    const caughtUp = reports.filter(
      ({ healthy, appliedIndex }) => healthy && newest - (appliedIndex ?? 0) <= maxSuccessorLag,
    );
    return candidates.find(({ nodeId }) => caughtUp.some(({ member }) => member.nodeId === nodeId))?.nodeId;
  }
}
