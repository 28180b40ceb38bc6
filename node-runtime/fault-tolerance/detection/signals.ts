/** Samples all signals while predictive detection is enabled, and keeps one window of samples. */
import type { MemberStatusPoll } from "../../cluster/membership/member-status-poll.ts";
import type { LoopDelay } from "../../common/event-loop.ts";
import { Loop } from "../../common/loop.ts";
import { RingBuffer } from "../../common/series.ts";
import type { LoadSample } from "../../load/sampler.ts";
import type { Store, StoreStatus } from "../../store/store.ts";
import type { SignalName, SignalSample, FaultToleranceContext } from "../types.ts";
import { weightedErrorRatio, mean } from "./statistics.ts";
import { allowedMemory, cores, readCpuTime, residentMemory, readDiskUsage } from "./usage.ts";
import type { DetectionSettings } from "./detection.ts";

/**
 * Returns how far a member's applied index is behind the longest log in the same poll. On the leader, which can act on it,
 * this is the largest lag of any responding member.
 * @returns null if the member did not respond or there is no poll
 */
export function followerLag(poll: Pick<MemberStatusPoll, "reports"> | undefined, nodeId: string): number | null {
  if (poll === undefined) return null;
  const own = poll.reports.find(({ member }) => member.nodeId === nodeId);
  if (own === undefined || own.appliedIndex === null) return null;
  const longest = Math.max(...poll.reports.map(({ raftIndex }) => raftIndex ?? 0));
  const leads = own.leaderId !== null && own.leaderId === own.member.id;
  const relevant = leads ? poll.reports : [own];
  return Math.max(
    0,
    ...relevant.flatMap(({ appliedIndex }) => (appliedIndex === null ? [] : [longest - appliedIndex])),
  );
}

/** The sources of the signals. Each is either in memory or a cheap system call. */
export interface SignalSources extends Pick<
  FaultToleranceContext,
  "nodeId" | "load" | "loop" | "dataDirectory" | "now" | "elapsed"
> {
  /** Undefined until the store is open. */
  store: () => Pick<Store, "status"> | undefined;
  /** The latest existing poll; undefined on a single node and before the first poll. */
  latestPoll: () => Pick<MemberStatusPoll, "reports" | "at"> | undefined;
  /** Undefined while the engine is not running. */
  enginePid: () => number | undefined;
  /** Number of times that the engine was restarted while healthy. */
  plannedRestarts: () => number;
  /** Size at which the node's own etcd rejects writes; null if the node has no etcd. */
  quotaBytes: () => number | null;
  /** Memory limit for the node and its engine. Default: the cgroup limit, or else the host's memory. */
  memoryLimitBytes?: () => Promise<number>;
}

/** A sample with its monotonic timestamp, which is the one that detection uses. */
export interface TimedSample extends SignalSample {
  /** Milliseconds. */
  readonly elapsed: number;
}

/** A running container's memory limit can change, but rarely does. */
const memoryLimitLifetimeMilliseconds = 60_000;

/** Reads all signals. A signal without new data is null, so that it is not mistaken for a steady one. */
export class SignalReader {
  readonly #sources: SignalSources;
  #load: LoadSample | undefined;
  #delay: LoopDelay | undefined;
  #commits: number | null = null;
  #lastPollAt: Date | undefined;
  #cpu: { pid: number | undefined; milliseconds: number; elapsed: number } | undefined;
  #memoryLimit: { bytes: number; at: number } | undefined;
  #pid: number | undefined;
  #restarts: number[] = [];
  #plannedRestarts = 0;

  constructor(sources: SignalSources) {
    this.#sources = sources;
    this.#delay = sources.loop.delay;
  }

  /** @param windowMilliseconds how long an engine restart counts */
  async read(windowMilliseconds: number): Promise<TimedSample> {
    const { now, elapsed, enginePid, dataDirectory, store } = this.#sources;
    const at = now();
    const time = elapsed();
    const pid = enginePid();
    const [status, disk, cpuMilliseconds, memory] = await Promise.all([
      store()
        ?.status()
        .catch(() => undefined),
      readDiskUsage(dataDirectory),
      readCpuTime(pid),
      this.#memoryRatio(pid, time),
    ]);
    const load = this.#newLoad();
    const values: Record<SignalName, number | null> = {
      latency_p95_ms: mean(load.map((sample) => sample.latencyP95Milliseconds)),
      error_share: weightedErrorRatio(load),
      event_loop_delay_ms: this.#loopDelay(),
      commit_p99_ms: this.#commitTime(status),
      cpu_share: this.#cpuRatio(pid, cpuMilliseconds, time),
      memory_used_share: memory,
      disk_used_share: disk,
      quota_used_share: this.#quotaRatio(status),
      follower_lag: this.#lag(),
      restarts: this.#countRestarts(pid, time, windowMilliseconds),
    };
    return { at, elapsed: time, values };
  }

  #newLoad(): LoadSample[] {
    const samples = this.#sources.load.samples();
    // Compare by identity, because timestamps can jump with the clock.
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
    // A lower count means that the store was reopened.
    if (status === undefined || count === null || before === null || count <= before) return null;
    return status.commitLatency.p99Milliseconds;
  }

  #cpuRatio(pid: number | undefined, milliseconds: number, elapsed: number): number | null {
    const before = this.#cpu;
    this.#cpu = { pid, milliseconds, elapsed };
    if (before === undefined || before.pid !== pid || elapsed <= before.elapsed || milliseconds < before.milliseconds) {
      return null;
    }
    return (milliseconds - before.milliseconds) / (elapsed - before.elapsed) / cores;
  }

  async #memoryRatio(pid: number | undefined, elapsed: number): Promise<number | null> {
    if (this.#memoryLimit === undefined || elapsed - this.#memoryLimit.at > memoryLimitLifetimeMilliseconds) {
      const bytes = await (this.#sources.memoryLimitBytes ?? allowedMemory)();
      this.#memoryLimit = { bytes, at: elapsed };
    }
    return (await residentMemory(pid)) / this.#memoryLimit.bytes;
  }

  #quotaRatio(status: StoreStatus | undefined): number | null {
    if (status?.usedShare !== undefined) return status.usedShare;
    const quota = this.#sources.quotaBytes();
    const size = status?.sizeBytes ?? null;
    return quota === null || size === null ? null : size / quota;
  }

  #lag(): number | null {
    const poll = this.#sources.latestPoll();
    if (poll === undefined || poll.at === this.#lastPollAt) return null;
    this.#lastPollAt = poll.at;
    return followerLag(poll, this.#sources.nodeId);
  }

  /** Counts engine restarts within the window. Returns null if the engine has no separate process. */
  #countRestarts(pid: number | undefined, elapsed: number, window: number): number | null {
    const known = this.#pid;
    if (pid !== undefined && pid !== known) {
      const plannedRestarts = this.#sources.plannedRestarts();
      if (known !== undefined && plannedRestarts === this.#plannedRestarts) this.#restarts.push(elapsed);
      this.#plannedRestarts = plannedRestarts;
      this.#pid = pid;
    }
    this.#restarts = this.#restarts.filter((time) => time > elapsed - window);
    return this.#pid === undefined ? null : this.#restarts.length;
  }
}

/** The default number of samples per window, and the maximum if rounds are more frequent. */
const samplesPerWindow = 60;
const maxSamplesPerWindow = 240;

/** Returns the sampling interval in ms: 1/60 of the window, less if rounds are more frequent, and at least 1 s. */
export function samplingInterval(times: { windowMilliseconds: number; predictionMilliseconds: number }): number {
  const { windowMilliseconds: window, predictionMilliseconds: prediction } = times;
  return Math.max(1_000, window / maxSamplesPerWindow, Math.min(window / samplesPerWindow, prediction));
}

type CollectorSettings = Pick<DetectionSettings, "enabled" | "windowMilliseconds" | "predictionMilliseconds">;

export class SignalCollector {
  readonly #sources: SignalSources;
  readonly #onSample: (sample: TimedSample) => void;
  #reader: SignalReader | undefined;
  #samples: RingBuffer<TimedSample> | undefined;
  #window = 0;
  #interval = 0;
  #loop: Loop | undefined;
  #reading: Promise<void> | undefined;

  /** Inactive until {@link update} enables it. */
  constructor(sources: SignalSources, onSample: (sample: TimedSample) => void) {
    this.#sources = sources;
    this.#onSample = onSample;
  }

  /** The sampling interval; 0 while disabled. */
  get intervalMilliseconds(): number {
    return this.#interval;
  }

  /** Null before the first sample and while disabled. */
  get latest(): TimedSample | null {
    return this.samples().at(-1) ?? null;
  }

  /** Returns the samples in the window, oldest first. */
  samples(): readonly TimedSample[] {
    return this.#samples?.items() ?? [];
  }

  /** Applies the settings. Disabling stops the loop and drops all samples; resizing the window keeps them. */
  update({ enabled, ...times }: CollectorSettings): void {
    const interval = enabled ? samplingInterval(times) : 0;
    if (interval === this.#interval && times.windowMilliseconds === this.#window) return;
    void this.#loop?.close();
    this.#loop = undefined;
    this.#interval = interval;
    this.#window = times.windowMilliseconds;
    if (!enabled) {
      this.#reader = undefined;
      this.#samples = undefined;
      return;
    }
    const kept = this.samples();
    this.#samples = new RingBuffer(Math.ceil(times.windowMilliseconds / interval) + 1);
    for (const sample of kept) this.#samples.push(sample);
    this.#reader ??= new SignalReader(this.#sources);
    this.#loop = Loop.every(interval, () => this.sample());
  }

  /** Takes a sample now. Concurrent callers share it. Never rejects, and does nothing while disabled. */
  sample(): Promise<void> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  close(): void {
    this.update({ enabled: false, windowMilliseconds: this.#window, predictionMilliseconds: 1_000 });
  }

  async #read(): Promise<void> {
    const reader = this.#reader;
    const sample = await reader?.read(this.#window);
    // The collector may have been disabled in the meantime.
    if (sample === undefined || reader !== this.#reader) return;
    this.#samples?.push(sample);
    this.#onSample(sample);
  }
}
