/** Evaluates the node's health in one place, so that probes, status and metrics always agree. */
import { backupConflict } from "@quorumkit/schema";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { getPeerProblems, isShared, slow } from "../fault-tolerance/reconciler/plan/peers.ts";
import type { BackupService } from "../backup/service.ts";
import { type BackupStatus, readBackupStatus } from "../backup/status.ts";
import { clockCheck } from "../cluster/clock-skew.ts";
import type { ClusterHandle } from "../cluster/cluster.ts";
import type { DeletionPause } from "../cluster/deletion-pause.ts";
import { redundancyCheck } from "../cluster/membership/member-views.ts";
import type { ReadOnlyMode } from "../cluster/read-only-mode.ts";
import { type LiveConfig, getRedactedReloadError } from "../config/live-config.ts";
import { StoreClosedError } from "../store/errors.ts";
import type { StoreStatus } from "../store/store.ts";
import type { HealthCheck } from "../common/health-check.ts";
import { stuckMilliseconds, type EventLoopMonitor } from "../common/event-loop.ts";
import type { CertificateSet } from "../tls/certificates.ts";
import type { DeferredStore } from "../store/deferred-store.ts";
import { withTimeout } from "../common/phases.ts";
import type { WorkloadSlot } from "./deps.ts";
import type { NodeState } from "./node-state.ts";

interface HealthSources {
  state: NodeState;
  store: Pick<DeferredStore, "opened" | "status">;
  slot: WorkloadSlot;
  loop: Pick<EventLoopMonitor, "delay" | "stuck">;
  config: LiveConfig;
  backups: Pick<BackupService, "describeLag">;
  readOnly: Pick<ReadOnlyMode, "health">;
  deletionPause: Pick<DeletionPause, "health">;
  /** Undefined with the embedded engine. */
  cluster?: ClusterHandle | undefined;
  certificates: Pick<CertificateSet, "health">;
}

const checkTimeoutMs = 2_000;

type StoreProbe =
  | { state: "not-open" }
  | { state: "open"; status: StoreStatus }
  | { state: "failed"; reason: string; closed: boolean };

async function probeStore({ store, state }: Pick<HealthSources, "store" | "state">): Promise<StoreProbe> {
  if (store.opened === undefined) return { state: "not-open" };
  // The engine failure is more actionable than the store's connection error. The process restarts automatically.
  if (state.engineFailure !== undefined) return { state: "failed", reason: state.engineFailure, closed: false };
  try {
    return { state: "open", status: await withTimeout(store.status(), checkTimeoutMs) };
  } catch (error) {
    const reason = getErrorMessage(error);
    return { state: "failed", reason, closed: error instanceof StoreClosedError };
  }
}

/** Checks this host's clock offset. A single node has no other clock to compare with. */
function checkClock({ cluster }: Pick<HealthSources, "cluster">): HealthCheck {
  return clockCheck(cluster?.current?.clockOffset() ?? 0);
}

/** Health is unauthenticated, so the reason names no location. */
async function backupCheck({ config, store, backups }: HealthSources): Promise<HealthCheck[]> {
  if (!config.current.backup.enabled || store.opened === undefined) return [];
  const latest = await withTimeout(readBackupStatus(store.opened), checkTimeoutMs).catch(() => undefined);
  const reason = latest && describeBackupProblem(latest, backups);
  return reason === undefined ? [] : [{ name: "backups", status: "degraded", reason }];
}

function describeBackupProblem(status: BackupStatus, backups: HealthSources["backups"]): string | undefined {
  if (status.conflict !== null) return backupConflict;
  if (status.missing === null) return backups.describeLag(status);
  return "earlier backups are missing from the backup location (see quorumkit-node backups)";
}

/** Limitations of the whole cluster, which are no reason to avoid or restart this node. */
async function runClusterChecks(sources: HealthSources): Promise<HealthCheck[]> {
  return [...sources.readOnly.health(), ...(await backupCheck(sources))];
}

/** The store's own check reports a failure to read it. */
async function checkDeletionPause({ store, deletionPause }: HealthSources): Promise<HealthCheck[]> {
  if (store.opened === undefined) return [];
  return withTimeout(deletionPause.health(), checkTimeoutMs).catch(() => []);
}

export function checkLimitation({ slot, state }: Pick<HealthSources, "slot" | "state">): HealthCheck[] {
  const reason = state.serving ? slot.workload.limitation?.()?.reason : undefined;
  return reason === undefined ? [] : [{ name: slot.workload.name, status: "degraded", reason }];
}

function collectReasons(checks: readonly HealthCheck[]): string[] {
  return checks.flatMap(({ reason }) => reason ?? []);
}

/** Failures that affect all nodes: no node would accept the write, and every node still serves reads. */
const sharedFailures: ReadonlySet<string> = new Set(["no_space", "size_limit", "corrupt_alarm"]);

function unhealthyReason(status: StoreStatus): string | undefined {
  if (status.healthy) return undefined;
  return `the store is not accepting writes: ${status.lastError?.message ?? "unknown cause"}`;
}

/** Evaluates whether the node should receive requests. For a ready node, `reasons` lists its limitations. */
export async function evaluateReadiness(sources: HealthSources): Promise<{ ready: boolean; reasons: string[] }> {
  const { state } = sources;
  const blocking = [...state.reasons];
  const warnings: string[] = [];
  if (state.phase === "ready") {
    const probe = await probeStore(sources);
    if (probe.state === "not-open") blocking.push("the store is not open");
    else if (probe.state === "failed") blocking.push(`the store is not responding: ${probe.reason}`);
    else {
      const reason = unhealthyReason(probe.status);
      const { engine, lastError } = probe.status;
      const isShared = engine === "embedded" || sharedFailures.has(lastError?.code ?? "");
      if (reason !== undefined) (isShared ? warnings : blocking).push(reason);
      warnings.push(...collectReasons(await runClusterChecks(sources)));
    }
  }
  return { ready: blocking.length === 0, reasons: [...blocking, ...warnings] };
}

/**
 * Evaluates liveness, which fails only if a restart would help. A full queue, a full disk or a drain does not fail it,
 * nor does an overload of all members. Neither does corruption:
 * the node would not start again, and the readable data would become unavailable.
 */
export async function evaluateLiveness(
  sources: HealthSources,
): Promise<{ alive: boolean; status: HealthCheck["status"]; reasons: string[] }> {
  const { state, loop } = sources;
  const fatal: string[] = [];
  const warnings: string[] = [];
  const notices: string[] = [];
  if (loop.stuck) {
    const peers = getPeerProblems(sources.config.current.node.id, sources.cluster?.current?.nodes() ?? []);
    (isShared([slow], peers) ? warnings : fatal).push(
      `the event loop is stuck: the mean delay is ${Math.round(loop.delay.meanMilliseconds)} ms (limit: ${stuckMilliseconds} ms)`,
    );
  }
  if (state.phase === "ready") {
    const probe = await probeStore(sources);
    if (probe.state === "failed")
      (probe.closed ? fatal : warnings).push(`the store is not responding: ${probe.reason}`);
    if (probe.state === "open") {
      const reason = unhealthyReason(probe.status);
      const closed = probe.status.lastError?.code === "store_closed";
      if (reason !== undefined) (closed ? fatal : warnings).push(reason);
      const [limitations, pause] = await Promise.all([runClusterChecks(sources), checkDeletionPause(sources)]);
      warnings.push(...collectReasons(limitations));
      notices.push(...collectReasons(pause));
    }
    const { reason: clock } = checkClock(sources);
    if (clock !== undefined) warnings.push(clock);
    warnings.push(...collectReasons(checkLimitation(sources)));
  } else {
    warnings.push(...state.reasons);
  }
  const alive = fatal.length === 0;
  return {
    alive,
    status: alive ? (warnings.length === 0 ? "healthy" : "degraded") : "unhealthy",
    reasons: [...fatal, ...warnings, ...notices],
  };
}

export async function runAllChecks(sources: HealthSources): Promise<HealthCheck[]> {
  const { loop, slot, config } = sources;
  const checks: HealthCheck[] = [
    await storeCheck(sources),
    {
      name: "event_loop",
      status: loop.stuck ? "unhealthy" : loop.delay.meanMilliseconds > 200 ? "degraded" : "healthy",
      details: { mean_delay_ms: loop.delay.meanMilliseconds, maximum_delay_ms: loop.delay.maximumMilliseconds },
    },
  ];
  const rejection = getRedactedReloadError(config);
  if (rejection !== undefined) {
    checks.push({ name: "config", status: "degraded", reason: `the latest reload was rejected: ${rejection}` });
  } else {
    checks.push({ name: "config", status: "healthy", details: { generation: config.generation } });
  }
  checks.push(...(await Promise.all([runClusterChecks(sources), checkDeletionPause(sources)])).flat());
  const certificates = sources.certificates.health();
  if (certificates !== undefined) checks.push(certificates);
  const quorum = sources.cluster?.current?.quorumCheck();
  if (quorum !== undefined) checks.push(quorum, checkClock(sources));
  if (sources.state.phase === "starting") return checks;
  const nodes = sources.cluster?.current?.nodesWithRedundancy();
  if (nodes !== undefined && slot.workload.redundancy !== undefined) checks.push(redundancyCheck(nodes));
  try {
    return [...checks, ...(await withTimeout(slot.workload.health(), checkTimeoutMs))];
  } catch (error) {
    const reason = `the health check failed: ${getErrorMessage(error)}`;
    return [...checks, { name: slot.workload.name, status: "unhealthy", reason }];
  }
}

async function storeCheck(sources: HealthSources): Promise<HealthCheck> {
  const probe = await probeStore(sources);
  if (probe.state === "not-open") return { name: "store", status: "unhealthy", reason: "the store is not open yet" };
  if (probe.state === "failed") return { name: "store", status: "unhealthy", reason: probe.reason };
  const { engine, revision, keys, commitLatency } = probe.status;
  const details = { engine, revision, keys, commit_p99_ms: commitLatency.p99Milliseconds };
  const reason = unhealthyReason(probe.status);
  if (reason === undefined) return { name: "store", status: "healthy", details };
  return { name: "store", status: "unhealthy", details, reason };
}

export function worstStatus(checks: readonly HealthCheck[]): HealthCheck["status"] {
  if (checks.some(({ status }) => status === "unhealthy")) return "unhealthy";
  return checks.some(({ status }) => status === "degraded") ? "degraded" : "healthy";
}
