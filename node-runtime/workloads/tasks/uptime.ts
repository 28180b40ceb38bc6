/**
 * Tracks when the cluster accepted writes, so that its downtime is not charged to workers. Each node keeps its own record
 * in memory, as etcd does for its leases. Time that a node did not observe counts as an outage: a claim may expire late,
 * but not early.
 */
import { Loop } from "../../common/loop.ts";
import type { TaskContext } from "./context.ts";
import { maintenanceKey } from "./layout.ts";

/** The end of an outage, and the value of the uptime counter at that moment. */
interface Recovery {
  readonly at: number;
  readonly uptime: number;
}

const maximumProbeInterval = 1_000;
const probesPerTimeout = 8;

export class UptimeTracker {
  readonly #deps: TaskContext;
  #loop: Loop | undefined;
  /** Milliseconds for which the cluster was seen to accept writes. */
  #uptime = 0;
  /** Oldest first. */
  readonly #recoveries: Recovery[] = [];
  /** Undefined until tracking starts. */
  #lastProbe: { readonly at: number; readonly epoch: string } | "failed" | undefined;

  constructor(deps: TaskContext) {
    this.#deps = deps;
  }

  start(): void {
    this.#lastProbe = "failed";
    const round = async (): Promise<number> => {
      await this.probe();
      return this.#probeInterval;
    };
    this.#loop = new Loop({ round, onError: () => undefined });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  /** Checks once whether the cluster accepts writes, and records the result. Never rejects. */
  async probe(): Promise<void> {
    // The sweeper and the store report the cause of a failure.
    if (!(await this.#acceptsWrites().catch(() => false))) {
      this.#lastProbe = "failed";
      return;
    }
    const { now, settings } = this.#deps;
    const at = now();
    const isRecovery = this.#isInterrupted(at);
    this.#uptime = this.#uptimeAt(at);
    this.#lastProbe = { at, epoch: this.#epoch };
    if (isRecovery) this.#recoveries.push({ at, uptime: this.#uptime });
    // The newest recovery whose grace period is over subsumes all earlier ones.
    const spent = this.#recoveries.findLastIndex(({ uptime }) => this.#uptime - uptime >= settings().heartbeatTimeout);
    this.#recoveries.splice(0, Math.max(spent, 0));
  }

  /**
   * Milliseconds that a worker has left to renew its claim because of outages; 0 if there are none left. The first outage
   * after a heartbeat grants one full heartbeat timeout. Later outages only pause that period, so a dead worker loses its
   * claim even if they repeat.
   * @param lease of the claim. A shorter one than the heartbeat timeout is the period. A longer one gets it only for outages
   * near its end.
   */
  remainingGrace(heartbeatAt: number, lease = this.#deps.settings().heartbeatTimeout): number {
    if (this.#lastProbe === undefined) return 0;
    const now = this.#deps.now();
    const period = Math.min(lease, this.#deps.settings().heartbeatTimeout);
    const recovery = this.#recoveries.find(({ at }) => at >= heartbeatAt + lease - period);
    if (recovery === undefined) return this.#isInterrupted(now) ? period : 0;
    return Math.max(0, period - (this.#uptimeAt(now) - recovery.uptime));
  }

  async #acceptsWrites(): Promise<boolean> {
    const {
      store,
      engine: { inFlight },
      isPassive,
    } = this.#deps;
    if (isPassive()) return false;
    // A linearizable read needs a quorum. A stalled disk still serves reads, so the probe also waits for the current write.
    const [{ healthy, engine, lastError }] = await Promise.all([store.status(), store.get(maintenanceKey), inFlight]);
    // A store at its size limit rejects only new data, and still accepts heartbeats. With the NOSPACE alarm, etcd does not.
    return healthy || lastError?.code === (engine === "embedded" ? "no_space" : "size_limit");
  }

  /** Whether there was an outage, an election or a new owner since the last successful probe. */
  #isInterrupted(now: number): boolean {
    const last = this.#lastProbe;
    return typeof last !== "object" || now - last.at > this.#maximumGap || last.epoch !== this.#epoch;
  }

  /** A late probe still adds uptime, or claims would never expire on a cluster that is merely slow. */
  #uptimeAt(now: number): number {
    const last = this.#lastProbe;
    return this.#uptime + (typeof last === "object" ? Math.min(Math.max(now - last.at, 0), this.#maximumGap) : 0);
  }

  get #epoch(): string {
    const { term, ownership } = this.#deps;
    return `${term()} ${ownership.remote?.nodeId ?? ""}`;
  }

  get #probeInterval(): number {
    return Math.min(maximumProbeInterval, this.#deps.settings().heartbeatTimeout / probesPerTimeout);
  }

  /** A longer gap between two probes means that the process was paused or the store stalled. */
  get #maximumGap(): number {
    return 2 * this.#probeInterval;
  }
}
