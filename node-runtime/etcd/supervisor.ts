/** Supervises the node's own etcd. */
import { countDiskReads } from "../common/progress.ts";
import type { ChildProcess, ProcessExit } from "../process/child-process.ts";
import { type ProcessState, ProcessSupervisor, RestartRequested } from "../process/supervisor.ts";
import type { ManagedEtcdOptions } from "./managed-etcd.ts";
import { spawnEtcd, waitUntilServing, waitUntilInRaft } from "./child.ts";
import { diagnose, describeForeignMember, foreignMemberPattern, LogRelay } from "./diagnose.ts";
import { EtcdError } from "./errors.ts";
import { requireIntactLog } from "./log/check.ts";
import { removePidFile, moveAside, recordProcess } from "./leftover.ts";
import { etcdMetricsText, fetchEtcdMetrics, parseMemberId } from "./metrics.ts";
import type { EtcdPlan } from "./plan.ts";

/** etcd is `running` once it participates in Raft, and `serving` once it has had a quorum. */
export type EtcdState = ProcessState<EtcdError>;

/** The caller of `stop` must transfer leadership first. */
export type ManagedEtcd = Omit<EtcdSupervisor, "start">;

interface EtcdSupervisorOptions extends Required<Omit<ManagedEtcdOptions, "signal">> {
  /** Writes the config file. Called before each start. */
  configure: () => Promise<void>;
  /** Called once, at the end of `stop`. */
  release: () => void;
}

/** This many consecutive failures are reported as a crash loop. */
const crashLoop = 3;
/**
 * Enough for requests in flight. With a longer limit, etcd would wait for watches, which never finish, and serve nothing
 * in the meantime. Acknowledged writes are already on disk.
 */
const restartLimitMilliseconds = 1_000;

export class EtcdSupervisor extends ProcessSupervisor<EtcdError> {
  readonly plan: EtcdPlan;
  readonly #options: EtcdSupervisorOptions;
  #relay: LogRelay | undefined;
  #memberId: string | undefined;
  #stopping: Promise<void> | undefined;

  constructor(options: EtcdSupervisorOptions) {
    super({ ...options, name: "etcd", log: options.log.child({ component: "etcd" }), restartLimitMilliseconds });
    this.#options = options;
    this.plan = options.plan;
  }

  /** The member ID in hexadecimal; undefined until the member has run once. */
  get memberId(): string | undefined {
    return this.#memberId;
  }

  /**
   * Resolves at the first `running` or `removed`.
   * @throws EtcdError if the first start fails; etcd is then stopped
   */
  async start(signal?: AbortSignal): Promise<void> {
    const first = this.waitFor(({ phase, reason }) => {
      // Unreachable peers are a transient failure.
      if (phase === "backing-off" && reason?.code !== "etcd-peers-unreachable") return reason ?? false;
      if (phase === "stopped") return new EtcdError("etcd-failed", "the start was aborted");
      return phase === "running" || phase === "removed";
    }, signal);
    if (signal?.aborted !== true) this.supervise();
    try {
      await first;
    } catch (error) {
      await super.stop();
      throw error;
    }
  }

  override stop(): Promise<void> {
    this.#stopping ??= super.stop().finally(this.#options.release);
    return this.#stopping;
  }

  /** For the node's /metrics. Never rejects. */
  etcdMetricsText(): Promise<string> {
    const { serving, pid } = this.state;
    return etcdMetricsText(this.plan, { serving, pid, restarts: this.restarts });
  }

  protected async spawn(): Promise<ChildProcess> {
    const relay = new LogRelay(this.log);
    this.#relay = relay;
    await this.#options.configure();
    await requireIntactLog(this.plan);
    return spawnEtcd(this.plan, this.#options.binary, (line, ending) => {
      const kept = relay.take(line, ending);
      if (kept !== undefined && foreignMemberPattern.test(kept)) this.#reportForeignMember();
      return kept;
    });
  }

  protected async probe({ pid }: ChildProcess, exited: AbortSignal): Promise<void> {
    await recordProcess(this.plan, pid);
    // etcd reads its whole database when it starts or has received one, which can take minutes from a cold disk.
    const countReads = (wait: Promise<void>): Promise<void> => countDiskReads("bytes read by etcd", pid, wait);
    try {
      await countReads(waitUntilInRaft(this.plan, pid, exited));
      this.#memberId = parseMemberId(await fetchEtcdMetrics(this.plan, pid).catch(() => "")) ?? this.#memberId;
      this.setState({ phase: "running", serving: false, pid });
      await countReads(waitUntilServing(this.plan, this.log, exited));
      this.setState({ ...this.state, phase: "running", serving: true, pid });
      this.log.info({ pid, restarts: this.restarts }, "etcd is serving");
    } catch (error) {
      if (!exited.aborted) this.log.warn({ reason: (error as Error).message }, "cannot monitor etcd");
    }
  }

  protected async diagnose(end: ProcessExit): Promise<EtcdError> {
    this.#memberId ??= this.#relay?.memberId;
    await removePidFile(this.plan).catch(() => undefined);
    return diagnose(end, this.plan);
  }

  protected toFailure(error: Error): EtcdError {
    if (error instanceof EtcdError) return error;
    if (error instanceof RestartRequested) return new EtcdError("etcd-restarted", error.message);
    return new EtcdError("etcd-failed", error.message, { cause: error });
  }

  protected logFailure({ code, message, lastLines }: EtcdError, retry: { failures: number }): void {
    const details = { code, ...retry, last_lines: lastLines };
    if (retry.failures < crashLoop) this.log.warn(details, message);
    else this.log.error(details, `etcd exited ${retry.failures} times in a row: ${message}`);
  }

  protected override async retire(failure: EtcdError): Promise<EtcdError | undefined> {
    if (failure.code !== "etcd-member-removed") return undefined;
    try {
      const moved = await moveAside(this.plan, this.#memberId);
      this.log.warn({ code: failure.code, moved_to: moved }, failure.message);
      return failure;
    } catch (error) {
      const reason = this.toFailure(error as Error);
      this.log.error({ code: reason.code }, reason.message);
      return reason;
    }
  }

  /** etcd only logs a warning about a member of a different cluster, once per message. */
  #reportForeignMember(): void {
    if (this.state.reason?.code === "foreign-data") return;
    const reason = new EtcdError("foreign-data", describeForeignMember(this.plan));
    this.log.error({ code: reason.code }, reason.message);
    this.setState({ ...this.state, reason });
  }
}
