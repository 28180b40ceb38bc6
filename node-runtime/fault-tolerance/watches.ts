/** What is only looked at, from time to time: copies of the state, wanted gateways, performance. */
import type { Logger } from "pino";
import type { RollCall } from "../cluster/membership/roll-call.ts";
import type { HealingResult } from "./reconciler/types.ts";
import { PerformanceTracker } from "./performance.ts";
import type { FaultToleranceSettings } from "./settings.ts";
import type { FaultToleranceSources } from "./types.ts";

/** A node is busy enough with this share of one core. */
const wantedShare = 0.6;
const mostGateways = 20;

/**
 * How many gateways the load asks for.
 * @param shares processor time of each node that is heard, 1 is one core used in full
 * @param members nodes that are no gateways
 */
function wantedGateways(shares: readonly number[], members: number): number {
  const used = shares.reduce((sum, share) => sum + Math.max(0, share), 0);
  return Math.min(mostGateways, Math.max(0, Math.ceil(used / wantedShare) - members));
}

/** One kind of thing that there should be several of. */
export interface Component {
  /** `state`: the voters' copies of the state; `gateways` and `models` are reported by who keeps them. */
  readonly component: "state";
  readonly copies: number;
  readonly wanted: number;
  /** `enough`, or one sentence that says what is missing and what to do. */
  readonly detail: string;
}

interface RedundancySettings {
  readonly replicationFactor: number;
  readonly defaultFactor: number;
  readonly maxFactor: number;
}

/** Copies of the state that are wanted: what critical data needs, at least the default, at most the maximum. */
export function wantedCopies({ replicationFactor, defaultFactor, maxFactor }: RedundancySettings): number {
  return Math.min(maxFactor, Math.max(replicationFactor, defaultFactor));
}

/**
 * Counts the copies of what is critical; models have a keeper of their own.
 * @param call undefined on a lone node: it has the one copy
 */
export function countCopies(
  call: Pick<RollCall, "reports"> | undefined,
  settings: RedundancySettings,
): readonly Component[] {
  const wanted = wantedCopies(settings);
  const voters = call?.reports.filter(({ member }) => !member.learner) ?? [];
  const copies = call === undefined ? 1 : voters.filter(({ healthy }) => healthy).length;
  return [{ component: "state", copies, wanted, detail: detailOf(copies, wanted, voters.length) }];
}

function detailOf(copies: number, wanted: number, voters: number): string {
  if (copies >= wanted) return "enough";
  const missing = `${copies} of ${wanted} wanted copies of the state are there`;
  return voters > copies
    ? `${missing}: bring the ${voters - copies} unhealthy voters back`
    : `${missing}: add ${wanted - copies} members, or set fault_tolerance.replication_factor and redundancy.default_factor to ${copies}`;
}

export class Watches {
  readonly tracker = new PerformanceTracker();
  readonly #sources: FaultToleranceSources;
  readonly #settings: () => FaultToleranceSettings;
  readonly #log: Logger;
  #redundancy: readonly Component[] = [];
  #wantedGateways = 0;

  constructor(sources: FaultToleranceSources, settings: () => FaultToleranceSettings, log: Logger) {
    this.#sources = sources;
    this.#settings = settings;
    this.#log = log;
  }

  /** Empty before the first count, and while it is off. */
  get redundancy(): readonly Component[] {
    return this.#redundancy;
  }

  get wantedGateways(): number {
    return this.#wantedGateways;
  }

  /** Counts the copies; says where there are too few, and when there are enough again. */
  async countCopies(): Promise<void> {
    const { cluster, engine } = this.#sources;
    const { redundancy, replicationFactor } = this.#settings();
    const call = engine()?.cluster === undefined ? undefined : await cluster()?.rollCall();
    const before = new Map(this.#redundancy.map(({ component, copies, wanted }) => [component, copies - wanted]));
    this.#redundancy = countCopies(call, { replicationFactor, ...redundancy });
    for (const { component, copies, wanted, detail } of this.#redundancy) {
      const [spare, spareBefore] = [copies - wanted, before.get(component) ?? 0];
      if (spare < 0 && spare !== spareBefore) {
        // A lone node is meant to be alone.
        const level = call === undefined ? "info" : "warn";
        this.#log[level]({ component, copies, wanted }, `Redundancy is low: ${detail}`);
      } else if (spare >= 0 && spareBefore < 0) {
        this.#log.info({ component, copies, wanted }, "Redundancy is as wanted again");
      }
    }
  }

  /** A look at what all nodes that are heard have to do. */
  countGateways(): void {
    const { load, p2p, engine } = this.#sources;
    const figures = engine()?.cluster?.figures();
    const own = load.samples().at(-1)?.cpuShare ?? 0;
    const others = [...p2p.peersLoad().values()].map(({ cpu }) => cpu);
    const members = figures === undefined ? 1 : figures.members.voter + figures.members.learner;
    this.#wantedGateways = wantedGateways([own, ...others], members);
  }

  noGateways(): void {
    this.#wantedGateways = 0;
  }

  noRedundancy(): void {
    this.#redundancy = [];
  }

  track(): void {
    const { load, now } = this.#sources;
    const { begun, over } = this.tracker.add(load.samples(), now(), this.#settings().trackingWindow);
    for (const reason of begun) this.#log.warn({ reason }, "Performance degradation detected");
    if (over) this.#log.info("Performance is as usual again");
  }

  healed({ at, target, outcome, milliseconds }: HealingResult): void {
    this.tracker.healed({ at, target, succeeded: outcome === "succeeded", seconds: milliseconds / 1_000 });
  }
}
