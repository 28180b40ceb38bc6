/** Periodic checks that only report: copies of the state, desired gateways, and performance. */
import type { MemberStatusPoll } from "../cluster/membership/member-status-poll.ts";
import { PerformanceTracker } from "./performance.ts";
import type { FaultToleranceContext } from "./types.ts";

/** Target CPU usage per node, as a fraction of one core. */
const targetCpuRatio = 0.6;
const maxGateways = 20;

/**
 * Returns the number of gateways that the load requires.
 * @param shares CPU usage of each reachable node, in cores
 * @param members number of nodes that are not gateways
 */
function wantedGateways(shares: readonly number[], members: number): number {
  const used = shares.reduce((sum, share) => sum + Math.max(0, share), 0);
  return Math.min(maxGateways, Math.max(0, Math.ceil(used / targetCpuRatio) - members));
}

interface RedundancyStatus {
  /** `state` is the voters' copies of the state. Workloads report their own copies. */
  readonly component: "state";
  readonly copies: number;
  readonly wanted: number;
  /** `enough`, or a sentence that describes the shortfall and the fix. */
  readonly detail: string;
}

interface RedundancySettings {
  readonly replicationFactor: number;
  readonly defaultFactor: number;
  readonly maxFactor: number;
}

/** Returns the desired copies of the state: the replication factor, clamped between the default and the maximum. */
export function wantedCopies({ replicationFactor, defaultFactor, maxFactor }: RedundancySettings): number {
  return Math.min(maxFactor, Math.max(replicationFactor, defaultFactor));
}

/**
 * Counts the copies of the state.
 * @param poll undefined on a single node, which has one copy
 */
export function countCopies(
  poll: Pick<MemberStatusPoll, "reports"> | undefined,
  settings: RedundancySettings,
): readonly RedundancyStatus[] {
  const wanted = wantedCopies(settings);
  const voters = poll?.reports.filter(({ member }) => !member.learner) ?? [];
  const copies = poll === undefined ? 1 : voters.filter(({ healthy }) => healthy).length;
  return [{ component: "state", copies, wanted, detail: describeRedundancy(copies, wanted, voters.length) }];
}

function describeRedundancy(copies: number, wanted: number, voters: number): string {
  if (copies >= wanted) return "enough";
  const missing = `${copies} of ${wanted} desired copies of the state are available`;
  return voters > copies
    ? `${missing}: recover the ${voters - copies} unhealthy voters`
    : `${missing}: add ${wanted - copies} members, or set fault_tolerance.replication_factor and redundancy.default_factor to ${copies}`;
}

export class PassiveMonitors {
  readonly tracker = new PerformanceTracker();
  readonly #context: FaultToleranceContext;
  #redundancy: readonly RedundancyStatus[] = [];
  #wantedGateways = 0;

  constructor(context: FaultToleranceContext) {
    this.#context = context;
  }

  /** Empty before the first count and while the feature is disabled. */
  get redundancy(): readonly RedundancyStatus[] {
    return this.#redundancy;
  }

  get wantedGateways(): number {
    return this.#wantedGateways;
  }

  /** Counts the copies, and logs when there are too few and when there are enough again. */
  async countCopies(): Promise<void> {
    const { cluster, engine, settings, log } = this.#context;
    const { redundancy, replicationFactor } = settings();
    const poll = engine()?.cluster === undefined ? undefined : await cluster()?.pollMembers();
    const before = new Map(this.#redundancy.map(({ component, copies, wanted }) => [component, copies - wanted]));
    this.#redundancy = countCopies(poll, { replicationFactor, ...redundancy });
    for (const { component, copies, wanted, detail } of this.#redundancy) {
      const spare = copies - wanted;
      const spareBefore = before.get(component) ?? 0;
      if (spare < 0 && spare !== spareBefore) {
        // A single node is expected to have only one copy.
        const level = poll === undefined ? "info" : "warn";
        log[level]({ component, copies, wanted }, `Redundancy is low: ${detail}`);
      } else if (spare >= 0 && spareBefore < 0) {
        log.info({ component, copies, wanted }, "Redundancy is restored");
      }
    }
  }

  /** Updates the desired number of gateways from the load of all reachable nodes. */
  countGateways(): void {
    const { load, p2p, engine } = this.#context;
    const stats = engine()?.cluster?.stats();
    const own = load.samples().at(-1)?.cpuShare ?? 0;
    const others = [...p2p.peersLoad().values()].map(({ cpu }) => cpu);
    const members = stats === undefined ? 1 : stats.members.voter + stats.members.learner;
    this.#wantedGateways = wantedGateways([own, ...others], members);
  }

  clearGateways(): void {
    this.#wantedGateways = 0;
  }

  clearRedundancy(): void {
    this.#redundancy = [];
  }

  track(): void {
    const { load, now, settings, log } = this.#context;
    const { newlyDegraded, recovered } = this.tracker.add(load.samples(), now(), settings().trackingWindow);
    for (const reason of newlyDegraded) log.warn({ reason }, "Performance degradation detected");
    if (recovered) log.info("Performance is back to normal");
  }
}
