/** Takes samples of all signals while predictive detection is on, and keeps those of its window. */
import type { RollCall } from "../../cluster/membership/roll-call.ts";
import type { LoopDelay } from "../../common/event-loop.ts";
import { Ring } from "../../common/series.ts";
import type { LoadSample, LoadSampler } from "../../load/sampler.ts";
import type { Store, StoreStatus } from "../../store/store.ts";
import type { SignalName, SignalSample } from "../types.ts";
import { errorShareOf, mean } from "./statistics.ts";
import { allowedMemory, cores, processorTime, residentMemory, usedShare } from "./usage.ts";

/**
 * Entries that a member's state lacks against the longest log of the same roll call: on a follower its own lag, on the
 * leader that of the worst member that answers, since the leader is who can do something about it.
 * @returns null where the member did not answer, or no roll call was taken
 */
export function followerLag(call: Pick<RollCall, "reports"> | undefined, nodeId: string): number | null {
  if (call === undefined) return null;
  const own = call.reports.find(({ member }) => member.nodeId === nodeId);
  if (own === undefined || own.appliedIndex === null) return null;
  const longest = Math.max(...call.reports.map(({ raftIndex }) => raftIndex ?? 0));
  const leads = own.leaderId !== null && own.leaderId === own.member.id;
  const looked = leads ? call.reports : [own];
  return Math.max(0, ...looked.flatMap(({ appliedIndex }) => (appliedIndex === null ? [] : [longest - appliedIndex])));
}

/** What signals are read from: all of it is in the node already, or one cheap question to the machine. */
export interface SignalSources {
  nodeId: string;
  load: Pick<LoadSampler, "samples">;
  loop: { readonly delay: LoopDelay };
  /** Undefined until the store is open. */
  store: () => Pick<Store, "status"> | undefined;
  /** The latest that was taken anyway; undefined on a lone node and before the first. */
  rollCall: () => Pick<RollCall, "reports" | "at"> | undefined;
  /** Process of the engine; undefined while there is none. */
  enginePid: () => number | undefined;
  /** How often the engine has been restarted while it was well. */
  renewals: () => number;
  /** storage.data_dir. */
  dataDirectory: string;
  /** Size at which the node's own etcd refuses writes; null where it has none. */
  quotaBytes: () => number | null;
  /** Memory that node and engine may use, in bytes. Default: the limit of the cgroup, else the machine's memory. */
  memoryLimitBytes?: () => Promise<number>;
  /** Milliseconds since the epoch. */
  now: () => number;
  /** Milliseconds of a clock that is never set back. */
  elapsed: () => number;
}

/** A sample, and when it was taken by a clock that is never set: detection goes by that one. */
export interface TimedSample extends SignalSample {
  /** Milliseconds. */
  readonly elapsed: number;
}

/** The memory limit of a running container can be changed, and seldom is. */
const memoryLimitLifetimeMilliseconds = 60_000;

/** Reads all signals once. What has said nothing new since the sample before is null: steady is not the same as silent. */
export class SignalReader {
  readonly #sources: SignalSources;
  #load: LoadSample | undefined;
  #delay: LoopDelay | undefined;
  #commits: number | null = null;
  #rollCall: Date | undefined;
  #processor: { pid: number | undefined; milliseconds: number; elapsed: number } | undefined;
  #memoryLimit: { bytes: number; at: number } | undefined;
  #pid: number | undefined;
  #restarts: number[] = [];
  #renewals = 0;

  constructor(sources: SignalSources) {
    this.#sources = sources;
    this.#delay = sources.loop.delay;
  }

  /** @param windowMilliseconds how long a restart of the engine counts */
  async read(windowMilliseconds: number): Promise<TimedSample> {
    const { now, elapsed, enginePid, dataDirectory, store } = this.#sources;
    const at = now();
    const time = elapsed();
    const pid = enginePid();
    const [status, disk, processor, memory] = await Promise.all([
      store()
        ?.status()
        .catch(() => undefined),
      usedShare(dataDirectory),
      processorTime(pid),
      this.#memoryShare(pid, time),
    ]);
    const load = this.#newLoad();
    const values: Record<SignalName, number | null> = {
      latency_p95_ms: mean(load.map((sample) => sample.latencyP95Milliseconds)),
      error_share: errorShareOf(load),
      event_loop_delay_ms: this.#loopDelay(),
      commit_p99_ms: this.#commitTime(status),
      cpu_share: this.#processorShare(pid, processor, time),
      memory_used_share: memory,
      disk_used_share: disk,
      quota_used_share: this.#quotaShare(status),
      follower_lag: this.#lag(),
      restarts: this.#countRestarts(pid, time, windowMilliseconds),
    };
    return { at, elapsed: time, values };
  }

  #newLoad(): LoadSample[] {
    const samples = this.#sources.load.samples();
    // By identity: their times may step with the clock.
    const known = this.#load === undefined ? -1 : samples.lastIndexOf(this.#load);
    this.#load = samples.at(-1);
    return known === -1 ? samples.slice(-1) : samples.slice(known + 1);
  }

  #loopDelay(): number | null {
    const { delay } = this.#sources.loop;
    if (delay === this.#delay) return null;
    this.#delay = delay;
    return delay.maximumMilliseconds;
  }

  #commitTime(status: StoreStatus | undefined): number | null {
    const before = this.#commits;
    const count = status?.commitLatency.count ?? null;
    this.#commits = count;
    // The store was opened anew where it has counted fewer.
    if (status === undefined || count === null || before === null || count <= before) return null;
    return status.commitLatency.p99Milliseconds;
  }

  #processorShare(pid: number | undefined, milliseconds: number, elapsed: number): number | null {
    const before = this.#processor;
    this.#processor = { pid, milliseconds, elapsed };
    if (before === undefined || before.pid !== pid || elapsed <= before.elapsed || milliseconds < before.milliseconds) {
      return null;
    }
    return (milliseconds - before.milliseconds) / (elapsed - before.elapsed) / cores;
  }

  async #memoryShare(pid: number | undefined, elapsed: number): Promise<number | null> {
    if (this.#memoryLimit === undefined || elapsed - this.#memoryLimit.at > memoryLimitLifetimeMilliseconds) {
      const bytes = await (this.#sources.memoryLimitBytes ?? allowedMemory)();
      this.#memoryLimit = { bytes, at: elapsed };
    }
    return (await residentMemory(pid)) / this.#memoryLimit.bytes;
  }

  #quotaShare(status: StoreStatus | undefined): number | null {
    if (status?.usedShare !== undefined) return status.usedShare;
    const quota = this.#sources.quotaBytes();
    const size = status?.sizeBytes ?? null;
    return quota === null || size === null ? null : size / quota;
  }

  #lag(): number | null {
    const call = this.#sources.rollCall();
    if (call === undefined || call.at === this.#rollCall) return null;
    this.#rollCall = call.at;
    return followerLag(call, this.#sources.nodeId);
  }

  /** Restarts of the engine's process within the window; null where it has none of its own. */
  #countRestarts(pid: number | undefined, elapsed: number, window: number): number | null {
    const known = this.#pid;
    if (pid !== undefined && pid !== known) {
      const renewals = this.#sources.renewals();
      if (known !== undefined && renewals === this.#renewals) this.#restarts.push(elapsed);
      this.#renewals = renewals;
      this.#pid = pid;
    }
    this.#restarts = this.#restarts.filter((time) => time > elapsed - window);
    return this.#pid === undefined ? null : this.#restarts.length;
  }
}

/** Samples that a window is made of, and at most where rounds are more frequent than that. */
const samplesPerWindow = 60;
const mostSamplesPerWindow = 240;

/** Milliseconds between two samples: a sixtieth of the window, fewer where rounds come more often; at least 1 s. */
export function samplingInterval(times: { windowMilliseconds: number; predictionMilliseconds: number }): number {
  const { windowMilliseconds: window, predictionMilliseconds: prediction } = times;
  return Math.max(1_000, window / mostSamplesPerWindow, Math.min(window / samplesPerWindow, prediction));
}

interface CollectorSettings {
  enabled: boolean;
  /** predictive_detection.window_size. */
  windowMilliseconds: number;
  /** predictive_detection.prediction_interval. */
  predictionMilliseconds: number;
}

export class SignalCollector {
  readonly #sources: SignalSources;
  readonly #listeners = new Set<(sample: TimedSample) => void>();
  #reader: SignalReader | undefined;
  #samples: Ring<TimedSample> | undefined;
  #latest: TimedSample | null = null;
  #window = 0;
  #interval = 0;
  #timer: NodeJS.Timeout | undefined;
  #reading: Promise<void> | undefined;

  /** Does nothing before {@link update} turns it on. */
  constructor(sources: SignalSources) {
    this.#sources = sources;
  }

  /** Between two samples; 0 while it is off. */
  get intervalMilliseconds(): number {
    return this.#interval;
  }

  /** Null before the first one, and while it is off. */
  get latest(): TimedSample | null {
    return this.#latest;
  }

  /** Those of the window, oldest first. */
  samples(): readonly TimedSample[] {
    return this.#samples?.items() ?? [];
  }

  /** Told of every sample. @returns takes the listener away */
  onSample(listener: (sample: TimedSample) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Puts settings into effect. Off: no timer runs and nothing is kept. On: what was kept of a former window stays. */
  update({ enabled, ...times }: CollectorSettings): void {
    const interval = enabled ? samplingInterval(times) : 0;
    if (interval === this.#interval && times.windowMilliseconds === this.#window) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#interval = interval;
    this.#window = times.windowMilliseconds;
    if (!enabled) {
      this.#reader = undefined;
      this.#samples = undefined;
      this.#latest = null;
      return;
    }
    const kept = this.samples();
    this.#samples = new Ring(Math.ceil(times.windowMilliseconds / interval) + 1);
    for (const sample of kept) this.#samples.push(sample);
    this.#reader ??= new SignalReader(this.#sources);
    this.#timer = setInterval(() => {
      void this.sample();
    }, interval).unref();
  }

  /** Takes one now; callers that come meanwhile share it. Never rejects; does nothing while it is off. */
  sample(): Promise<void> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  close(): void {
    this.update({ enabled: false, windowMilliseconds: this.#window, predictionMilliseconds: 1_000 });
    this.#listeners.clear();
  }

  async #read(): Promise<void> {
    const reader = this.#reader;
    const sample = await reader?.read(this.#window);
    // It may have been turned off meanwhile.
    if (sample === undefined || reader !== this.#reader) return;
    this.#samples?.push(sample);
    this.#latest = sample;
    for (const listener of this.#listeners) listener(sample);
  }
}
