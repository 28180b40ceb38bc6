/** Reads the inputs of self-healing and computes the node's health score. */
import { setTimeout as delay } from "node:timers/promises";
import type { EtcdMaintenance } from "../../../cluster/etcd-maintenance.ts";
import { withTimeout } from "../../../common/phases.ts";
import type { P2pView } from "../../../p2p/view.ts";
import type { Store, StoreStatus } from "../../../store/store.ts";
import { type FaultToleranceSources, type SignalName, signalNames, type SignalSample } from "../../types.ts";
import type { Detection } from "../../detection/detection.ts";
import type { SignalCollector } from "../../detection/signals.ts";
import { getPeerProblems, peerReportMilliseconds } from "../plan/peers.ts";
import type { CheckName, CheckScore, HealthFacts, HealthScore } from "../types.ts";

interface FactSources extends Pick<FaultToleranceSources, "nodeId" | "engine" | "engines" | "loop" | "now"> {
  store: () => Pick<Store, "status"> | undefined;
  p2p: Pick<P2pView, "status">;
}

type DetectionSource = Pick<Detection, "view"> & { collector: Pick<SignalCollector, "samples"> };

const timeoutMilliseconds = 2_000;
/** A signal without a value in this many samples is unknown. */
const recentSamples = 3;

/** Never rejects: values that cannot be read are reported as unknown. */
export class FactsReader {
  readonly #sources: FactSources;
  readonly #detection: DetectionSource;
  readonly #unresponsiveSince = new Map<string, number>();
  /** The database's in-use bytes at the previous check. */
  #inUse = Infinity;
  /** Commit totals at the previous check, and the mean latency of its new commits. */
  #commits = { count: 0, milliseconds: 0, mean: 0 };

  constructor(sources: FactSources, detection: DetectionSource) {
    this.#sources = sources;
    this.#detection = detection;
  }

  async read(): Promise<HealthFacts> {
    const { nodeId, loop, engines, now } = this.#sources;
    const { maintenance, cluster } = this.#sources.engine() ?? {};
    const engine = maintenance?.probe() ?? { state: "exited" };
    const [{ storeProblem, commitMilliseconds }, p2p, database] = await Promise.all([
      this.#store(),
      this.#p2p(),
      engine.state === "responsive" ? this.#database(maintenance) : unknownDatabase,
    ]);
    const view = this.#detection.view();
    const voters = cluster?.latestPoll?.reports.filter(({ member }) => !member.learner) ?? [];
    return {
      at: now(),
      storeProblem,
      commitMilliseconds,
      engine: "milliseconds" in engine ? engine.milliseconds : 0,
      p2p,
      engines: Object.fromEntries(
        engines.map((each) => [
          each.name,
          this.#track(each.name, each.supervisor?.state.serving === true, each.isUnresponsive()),
        ]),
      ),
      loop: loop.delay,
      signals: getLatestValues(this.#detection.collector.samples().slice(-recentSamples)),
      noSpace: maintenance?.hasNoSpaceAlarm === true,
      ...database,
      leads: cluster?.raftStatus().role === "leader",
      otherVoters: voters.filter(({ member, healthy }) => healthy && member.nodeId !== nodeId).length,
      peers: this.#readPeers(),
      predictions: view.predictions,
      suspicions: view.suspicions,
    };
  }

  /** Waits until the other members have had time to report what this node has just observed. */
  async awaitPeers(signal: AbortSignal): Promise<HealthFacts["peers"]> {
    await delay(peerReportMilliseconds, undefined, { signal }).catch(() => undefined);
    return this.#readPeers();
  }

  #readPeers(): HealthFacts["peers"] {
    return getPeerProblems(this.#sources.nodeId, this.#sources.engine()?.cluster?.nodes() ?? []);
  }

  async #store(): Promise<Pick<HealthFacts, "storeProblem" | "commitMilliseconds">> {
    const store = this.#sources.store();
    if (store === undefined) return { storeProblem: null, commitMilliseconds: null };
    try {
      const { healthy, lastError, commitLatency } = await withTimeout(store.status(), timeoutMilliseconds);
      const storeProblem = healthy ? null : (lastError?.message ?? "the store rejects writes");
      return { storeProblem, commitMilliseconds: this.#commitTime(commitLatency) };
    } catch (error) {
      const message = `the store does not respond: ${(error as Error).message}`;
      return { storeProblem: message, commitMilliseconds: null };
    }
  }

  /** Returns the lower mean of two consecutive checks, so commits delayed by a past outage do not count. */
  #commitTime({ count, meanMilliseconds }: StoreStatus["commitLatency"]): number | null {
    const before = this.#commits;
    if (count <= before.count) return null;
    const milliseconds = count * meanMilliseconds;
    const mean = (milliseconds - before.milliseconds) / (count - before.count);
    this.#commits = { count, milliseconds, mean };
    return Math.min(mean, before.mean);
  }

  /** A running worker reports its listen addresses. A hung one reports none. */
  async #p2p(): Promise<number> {
    const status = await this.#sources.p2p.status().catch(() => undefined);
    return this.#track("p2p", status?.worker?.phase === "running", status?.listening.length === 0);
  }

  /** Measures how long a running component has been unresponsive. */
  #track(name: string, running: boolean, unresponsive: boolean): number {
    const since = this.#unresponsiveSince.get(name) ?? performance.now();
    if (!running || !unresponsive) {
      this.#unresponsiveSince.delete(name);
      return 0;
    }
    this.#unresponsiveSince.set(name, since);
    return performance.now() - since;
  }

  async #database(maintenance: EtcdMaintenance | undefined): Promise<Pick<HealthFacts, "reclaimable" | "fragmented">> {
    if (maintenance === undefined) return unknownDatabase;
    try {
      const { size, inUse } = await withTimeout(maintenance.databaseSize(), timeoutMilliseconds);
      const empty = size - inUse;
      const steady = Math.abs(inUse - this.#inUse) < empty * steadyRatio;
      this.#inUse = inUse;
      return {
        // A small file is not worth the pause of a defragmentation.
        reclaimable: size < smallBytes ? 0 : empty / size,
        fragmented: steady && empty >= Math.max(fragmentedBytes, size * fragmentedRatio),
      };
    } catch {
      return unknownDatabase;
    }
  }
}

const unknownDatabase = { reclaimable: null, fragmented: false };
const smallBytes = 1024 * 1024;
const fragmentedBytes = 64 * 1024 * 1024;
const fragmentedRatio = 0.75;
/** The in-use size is steady if it changes by less than this fraction of the free space between checks. */
const steadyRatio = 0.02;

function getLatestValues(samples: readonly SignalSample[]): Partial<Record<SignalName, number>> {
  const values: Partial<Record<SignalName, number>> = {};
  for (const name of signalNames) {
    const known = samples.findLast((sample) => sample.values[name] !== null)?.values[name];
    if (known !== null && known !== undefined) values[name] = known;
  }
  return values;
}

/** A check's score falls from 1 at `from` to 0 at `to`. enable_proactive acts above `soft`. */
interface Scale {
  readonly from: number;
  readonly to: number;
  readonly soft: number;
  readonly describe: (value: number) => string;
}

const scales = {
  /** Mean delay over a window, in ms. */
  loopMean: {
    from: 100,
    to: 1_000,
    soft: 200,
    describe: (value) => `the event loop is delayed by ${ms(value)} on average`,
  },
  /** Longest single stall, in ms. One second is incidental; five seconds are an election timeout. */
  loopMaximum: { from: 1_000, to: 5_000, soft: 2_000, describe: (value) => `the event loop stalled for ${ms(value)}` },
  commits: { from: 200, to: 2_000, soft: 500, describe: (value) => `commits take ${ms(value)} on average` },
  memory: { from: 0.85, to: 1, soft: 0.85, describe: (value) => `${percent(value)} of its memory is used` },
  disk: { from: 0.9, to: 1, soft: 0.9, describe: (value) => `${percent(value)} of its disk is used` },
  quota: { from: 0.8, to: 1, soft: 0.8, describe: (value) => `${percent(value)} of the store's quota is used` },
} satisfies Record<string, Scale>;

/** A running component that is unresponsive for this long is stuck. */
const stuckMilliseconds = 5_000;

/** Predictions and suspicions lower the score by at most this much, because this node has not failed yet. */
const maxWarningPenalty = 0.25;

export function isLoopSlow({ meanMilliseconds, maximumMilliseconds }: HealthFacts["loop"]): boolean {
  return meanMilliseconds > scales.loopMean.from || maximumMilliseconds > scales.loopMaximum.from;
}

export function healthScore(facts: HealthFacts): HealthScore {
  const { storeProblem, noSpace, loop, commitMilliseconds, signals, predictions, suspicions } = facts;
  const checks: CheckScore[] = [
    storeProblem === null || noSpace ? passingCheck("store") : failingCheck("store", storeProblem),
    componentCheck("engine", "its etcd", facts.engine),
    componentCheck("p2p", "the peer-to-peer worker", facts.p2p),
    ...Object.entries(facts.engines).map(([name, time]) =>
      componentCheck(name, `its ${name.replaceAll("_", " ")}`, time),
    ),
    worse(
      scaledCheck("event_loop", loop.meanMilliseconds, scales.loopMean),
      scaledCheck("event_loop", loop.maximumMilliseconds, scales.loopMaximum),
    ),
    scaledCheck("commits", commitMilliseconds ?? undefined, scales.commits),
    scaledCheck("memory", signals.memory_used_share, scales.memory),
    scaledCheck("disk", signals.disk_used_share, scales.disk),
    noSpace
      ? failingCheck("quota", "the store's quota is exhausted: writes are rejected")
      : scaledCheck("quota", signals.quota_used_share, scales.quota),
    warningCheck("predictions", predictions[0]?.confidence ?? 0, predictions[0]?.reason),
    suspicionCheck(suspicions),
  ];
  return { at: facts.at, score: Math.min(...checks.map(({ score }) => score)), checks };
}

function componentCheck(name: string, label: string, unresponsiveMilliseconds: number): CheckScore {
  if (unresponsiveMilliseconds < stuckMilliseconds) return passingCheck(name);
  return failingCheck(name, `${label} is running but has not responded for ${ms(unresponsiveMilliseconds)}`);
}

function scaledCheck(name: CheckName, value: number | undefined, { from, to, soft, describe }: Scale): CheckScore {
  if (value === undefined || value <= from) return passingCheck(name);
  const score = Math.max(0, 1 - (value - from) / (to - from));
  return { name, score, overLimit: value > soft, reason: describe(value) };
}

function warningCheck(name: CheckName, confidence: number, reason: string | undefined): CheckScore {
  if (confidence === 0) return passingCheck(name);
  return { name, score: 1 - maxWarningPenalty * Math.min(1, confidence), overLimit: false, reason: reason ?? null };
}

function suspicionCheck(suspicions: HealthFacts["suspicions"]): CheckScore {
  const suspected = suspicions.filter((suspicion) => suspicion.suspected).map(({ nodeId }) => nodeId);
  if (suspected.length === 0) return passingCheck("suspicions");
  return warningCheck(
    "suspicions",
    suspected.length / suspicions.length,
    `it suspects ${suspected.join(", ")} of being down`,
  );
}

function worse(left: CheckScore, right: CheckScore): CheckScore {
  const overLimit = left.overLimit || right.overLimit;
  return { ...(right.score < left.score ? right : left), overLimit };
}

function passingCheck(name: string): CheckScore {
  return { name, score: 1, overLimit: false, reason: null };
}

function failingCheck(name: string, reason: string): CheckScore {
  return { name, score: 0, overLimit: true, reason };
}

function ms(value: number): string {
  return value >= 1_000 ? `${(value / 1_000).toFixed(1)} s` : `${Math.round(value)} ms`;
}

function percent(ratio: number): string {
  return `${(ratio * 100).toFixed(0)} %`;
}
