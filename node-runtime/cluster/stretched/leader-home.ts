/** Keeps the leader in the region that the config names: one that leads elsewhere hands over, when all is calm there. */
import type { DisruptionRecord } from "../disruption-budget.ts";
import type { RollCall } from "../membership/roll-call.ts";
import type { NodeEntry } from "../presence/node-table.ts";

/** Longer than the step from one member of a rolling update to the next, so that a roll keeps the leader that it chose. */
export const calmMilliseconds = 30_000;

/** Entries of the log that a successor may lack: nothing is written while it catches up. */
const lagLimit = 1_000;

interface LeaderHomeOptions {
  readonly nodeId: string;
  /** The leader's region, and how long a node that had to heal is left alone. */
  readonly settings: () => { readonly region: string; readonly recoveryMilliseconds: number };
  readonly nodes: () => readonly NodeEntry[];
  readonly rollCall: () => Promise<RollCall>;
  /** Who disrupts the cluster, or did a moment ago. */
  readonly disruption: () => Promise<DisruptionRecord | null>;
  readonly transfer: (to: string) => Promise<unknown>;
  /** Milliseconds of a clock that is never set back. */
  readonly elapsed: () => number;
}

export class LeaderHome {
  readonly #options: LeaderHomeOptions;
  /** How the region's members have been since when; undefined while there is nothing to wait for. */
  #calm: { readonly state: string; readonly since: number } | undefined;
  /** When nodes were last seen healing: one may have given the leadership away because it is unwell. */
  readonly #healedAt = new Map<string, number>();

  constructor(options: LeaderHomeOptions) {
    this.#options = options;
  }

  /** One look. @returns the node that got the leadership, if one did */
  async look(): Promise<string | undefined> {
    const { nodeId, settings, nodes, disruption, transfer, elapsed } = this.#options;
    const all = nodes();
    const home = all.filter(({ member, presence }) => member !== null && presence?.region === settings().region);
    const leads = all.some((node) => node.nodeId === nodeId && node.consensusRole === "leader");
    // Whatever ends this look early begins the wait anew, a failure too.
    const before = this.#calm;
    this.#calm = undefined;
    if (!leads || home.length === 0 || home.some((node) => node.nodeId === nodeId)) return undefined;
    const disrupting = await disruption();
    if (disrupting !== null) this.#healedAt.set(disrupting.node, elapsed());
    if (disrupting !== null || home.some(isStopping)) return undefined;
    const state = JSON.stringify(home.map((node) => [node.nodeId, node.status, node.presence?.started_at]));
    const since = before?.state === state ? before.since : elapsed();
    const successor = elapsed() - since < calmMilliseconds ? undefined : await this.#successorAmong(home);
    if (successor === undefined) this.#calm = { state, since };
    else await transfer(successor);
    return successor;
  }

  async #successorAmong(home: readonly NodeEntry[]): Promise<string | undefined> {
    const { settings, rollCall, elapsed } = this.#options;
    const rested = (id: string) => elapsed() - (this.#healedAt.get(id) ?? -Infinity) >= settings().recoveryMilliseconds;
    const willing = home.filter(({ nodeId, status }) => status === "ready" && rested(nodeId));
    if (willing.length === 0) return undefined;
    const { reports } = await rollCall();
    const newest = Math.max(...reports.map(({ raftIndex }) => raftIndex ?? 0));
    const able = reports.filter(({ healthy, appliedIndex }) => healthy && newest - (appliedIndex ?? 0) <= lagLimit);
    return willing.find(({ nodeId }) => able.some(({ member }) => member.nodeId === nodeId))?.nodeId;
  }
}

function isStopping({ presence }: NodeEntry): boolean {
  return presence?.stopping === true || presence?.leaving === true;
}
