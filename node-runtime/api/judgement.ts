/** Evaluates the node's health in one place, so that probes, status and metrics always agree. */
import { backupConflict } from "@quorumkit/schema";
import { readLatestBackup } from "../backup/latest.ts";
import { clockCheck } from "../cluster/clock.ts";
import type { ClusterHandle } from "../cluster/cluster.ts";
import { type LiveConfig, refusalForReaders } from "../config/live-config.ts";
import type { WorkloadSlot } from "./deps.ts";
import { StoreClosedError } from "../store/errors.ts";
import type { StoreStatus } from "../store/store.ts";
import type { HealthCheck } from "../common/health-check.ts";
import { stuckMilliseconds, type EventLoopMonitor } from "../common/event-loop.ts";
import type { CertificateSet } from "../tls/certificates.ts";
import type { LateStore } from "../store/late-store.ts";
import { within } from "../common/phases.ts";
import type { NodeState } from "./node-state.ts";

interface HealthSources {
  state: NodeState;
  store: Pick<LateStore, "opened" | "status">;
  slot: WorkloadSlot;
  loop: Pick<EventLoopMonitor, "delay" | "stuck">;
  config: LiveConfig;
  /** Undefined with the embedded engine. */
  cluster?: ClusterHandle | undefined;
  certificates: Pick<CertificateSet, "health">;
}

const checkLimitMilliseconds = 2_000;

type StoreJudgement =
  | { state: "not-open" }
  | { state: "open"; status: StoreStatus }
  | { state: "failed"; reason: string; closed: boolean };

async function lookAtStore({ store, state }: Pick<HealthSources, "store" | "state">): Promise<StoreJudgement> {
  if (store.opened === undefined) return { state: "not-open" };
  // The engine failure is more actionable than the store's connection error. The process restarts automatically.
  if (state.engineFailure !== undefined) return { state: "failed", reason: state.engineFailure, closed: false };
  try {
    return { state: "open", status: await within(store.status(), checkLimitMilliseconds) };
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return { state: "failed", reason, closed: error instanceof StoreClosedError };
  }
}

/** Checks this host's clock offset. A single node has no other clock to compare with. */
function clockOf({ cluster }: Pick<HealthSources, "cluster">): HealthCheck {
  return clockCheck(cluster?.current?.clockLead() ?? 0);
}

/** Health is unauthenticated, so the reason names no location. */
async function backupCheck({ config, store }: Pick<HealthSources, "config" | "store">): Promise<HealthCheck[]> {
  if (!config.current.backup.enabled || store.opened === undefined) return [];
  const latest = await within(readLatestBackup(store.opened), checkLimitMilliseconds).catch(() => undefined);
  return latest?.conflict == null ? [] : [{ name: "backups", status: "degraded", reason: backupConflict }];
}

function reasonsOf(checks: readonly HealthCheck[]): string[] {
  return checks.flatMap(({ reason }) => reason ?? []);
}

/** Failures that affect all nodes: no node would accept the write, and every node still serves reads. */
const sharedFailures: ReadonlySet<string> = new Set(["no_space", "corrupt_alarm"]);

function unhealthyReason(status: StoreStatus): string | undefined {
  if (status.healthy) return undefined;
  return `the store takes no writes: ${status.lastError?.message ?? "the cause is not known"}`;
}

/** Evaluates whether the node should receive requests. For a ready node, `reasons` lists its limitations. */
export async function judge(sources: HealthSources): Promise<{ ready: boolean; reasons: string[] }> {
  const { state, slot } = sources;
  const blocking = [...state.reasons];
  const mild: string[] = [];
  if (state.phase === "ready") {
    const found = await lookAtStore(sources);
    if (found.state === "not-open") blocking.push("the store is not open");
    else if (found.state === "failed") blocking.push(`the store does not answer: ${found.reason}`);
    else {
      const reason = unhealthyReason(found.status);
      const { engine, lastError } = found.status;
      const isShared = engine === "embedded" || sharedFailures.has(lastError?.code ?? "");
      if (reason !== undefined) (isShared ? mild : blocking).push(reason);
      mild.push(...reasonsOf(await backupCheck(sources)));
    }
  }
  if (!slot.available) mild.push(slot.reason);
  return { ready: blocking.length === 0, reasons: [...blocking, ...mild] };
}

/**
 * Evaluates liveness, which fails only if a restart would help. A full queue, a full disk or a drain does not fail it.
 * Neither does corruption: the node would not start again, and the readable data would become unavailable.
 */
export async function livenessOf(
  sources: HealthSources,
): Promise<{ alive: boolean; status: HealthCheck["status"]; reasons: string[] }> {
  const { state, loop } = sources;
  const fatal: string[] = [];
  if (loop.stuck) {
    fatal.push(
      `the event loop is stuck: ${Math.round(loop.delay.meanMilliseconds)} ms late on average, ${stuckMilliseconds} ms is the limit`,
    );
  }
  const mild: string[] = [];
  if (state.phase === "ready") {
    const found = await lookAtStore(sources);
    if (found.state === "failed") (found.closed ? fatal : mild).push(`the store does not answer: ${found.reason}`);
    if (found.state === "open") {
      const reason = unhealthyReason(found.status);
      const closed = found.status.lastError?.code === "store_closed";
      if (reason !== undefined) (closed ? fatal : mild).push(reason);
      mild.push(...reasonsOf(await backupCheck(sources)));
    }
    const { reason: clock } = clockOf(sources);
    if (clock !== undefined) mild.push(clock);
  } else {
    mild.push(...state.reasons);
  }
  const alive = fatal.length === 0;
  return {
    alive,
    status: alive ? (mild.length === 0 ? "healthy" : "degraded") : "unhealthy",
    reasons: [...fatal, ...mild],
  };
}

export async function allChecks(sources: HealthSources): Promise<HealthCheck[]> {
  const { loop, slot, config } = sources;
  const checks: HealthCheck[] = [
    await storeCheck(sources),
    {
      name: "event_loop",
      status: loop.stuck ? "unhealthy" : loop.delay.meanMilliseconds > 200 ? "degraded" : "healthy",
      details: { mean_delay_ms: loop.delay.meanMilliseconds, maximum_delay_ms: loop.delay.maximumMilliseconds },
    },
  ];
  const refusal = refusalForReaders(config);
  if (refusal !== undefined) {
    checks.push({ name: "config", status: "degraded", reason: `the latest reload was refused: ${refusal}` });
  } else {
    checks.push({ name: "config", status: "healthy", details: { generation: config.generation } });
  }
  checks.push(...(await backupCheck(sources)));
  const certificates = sources.certificates.health();
  if (certificates !== undefined) checks.push(certificates);
  const quorum = sources.cluster?.current?.quorumCheck();
  if (quorum !== undefined) checks.push(quorum, clockOf(sources));
  if (!slot.available) return [...checks, { name: slot.name, status: "degraded", reason: slot.reason }];
  if (sources.state.phase === "starting") return checks;
  try {
    return [...checks, ...(await within(slot.workload.health(), checkLimitMilliseconds))];
  } catch (error) {
    const reason = `its check failed: ${error instanceof Error ? error.message : String(error)}`;
    return [...checks, { name: slot.workload.name, status: "unhealthy", reason }];
  }
}

async function storeCheck(sources: HealthSources): Promise<HealthCheck> {
  const found = await lookAtStore(sources);
  if (found.state === "not-open") return { name: "store", status: "unhealthy", reason: "it is not open yet" };
  if (found.state === "failed") return { name: "store", status: "unhealthy", reason: found.reason };
  const { engine, revision, keys, commitLatency } = found.status;
  const details = { engine, revision, keys, commit_p99_ms: commitLatency.p99Milliseconds };
  const reason = unhealthyReason(found.status);
  return {
    name: "store",
    status: reason === undefined ? "healthy" : "unhealthy",
    details,
    ...(reason === undefined ? {} : { reason }),
  };
}

export function worst(checks: readonly HealthCheck[]): HealthCheck["status"] {
  if (checks.some(({ status }) => status === "unhealthy")) return "unhealthy";
  return checks.some(({ status }) => status === "degraded") ? "degraded" : "healthy";
}
