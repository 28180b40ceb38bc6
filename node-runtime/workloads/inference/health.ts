/** Health checks and activity report of the inference workload. */
import type { HealthCheck } from "../../common/health-check.ts";
import type { ProcessState } from "../../process/supervisor.ts";
import { listCpuFallbacks } from "./fleet/gpu.ts";
import type { RequestStats } from "./stats.ts";
import type { Backend, InferenceContext, Scheduler } from "./types.ts";

interface InferenceHealthDeps extends InferenceContext {
  scheduler: Scheduler;
  stats: RequestStats;
}

/** Fraction of the queue limit at which the queue is reported as degraded. */
const queueWarningRatio = 0.9;

/** The node can serve while any model server in the cluster is up, even if its own is down. */
export function checkInference({ nodeId, fleet, scheduler, settings }: InferenceHealthDeps): HealthCheck[] {
  const backends = fleet.list();
  const healthy = backends.filter((backend) => backend.healthy && backend.breaker === "closed");
  const localBackends = backends.filter((backend) => backend.local);
  const down = localBackends.filter((backend) => !backend.healthy);
  const details = { backends: backends.length, healthy: healthy.length, models: fleet.models().length };
  return [
    healthy.length > 0
      ? { name: "model_servers", status: "healthy", details }
      : { name: "model_servers", status: "degraded", reason: describeOutage(backends), details },
    down.length === 0
      ? { name: "own_model_servers", status: "healthy", details: { backends: localBackends.length } }
      : {
          name: "own_model_servers",
          status: "degraded",
          reason: `model servers of ${nodeId} do not respond: ${down.map(describeBackend).join("; ")}`,
          details: { backends: localBackends.length, down: down.length },
        },
    ...checkGpus(localBackends.filter(({ gpu }) => gpu === true)),
    checkQueue(scheduler.queued, settings().queue.maxLength),
  ];
}

function describeOutage(backends: readonly Backend[]): string {
  if (backends.length === 0) return "the cluster has no model server: set inference.backends";
  return `none of the ${backends.length} model servers responds: ${backends.map(describeBackend).join("; ")}`;
}

function describeBackend({ id, reason, breaker }: Backend): string {
  return `${id}: ${reason ?? (breaker === "closed" ? "unknown reason" : "its circuit breaker is open")}`;
}

/** Names no models, because the caller's key may not be allowed to see them. */
function checkGpus(backends: readonly Backend[]): HealthCheck[] {
  if (backends.length === 0) return [];
  const onCpu = backends.filter((backend) => listCpuFallbacks(backend).length > 0).map(({ id }) => id);
  const check = { name: "model_server_gpus", details: { backends: backends.length, on_cpu: onCpu.length } };
  if (onCpu.length === 0) return [{ ...check, status: "healthy" }];
  return [{ ...check, status: "degraded", reason: `models have fallen back from GPU to CPU on ${onCpu.join(", ")}` }];
}

function checkQueue(queued: number, limit: number): HealthCheck {
  const details = { queued, limit };
  if (queued < queueWarningRatio * limit || queued === 0)
    return { name: "inference_queue", status: "healthy", details };
  const reason = `the queue is ${queued >= limit ? "full" : "nearly full"}: ${queued} of ${limit} requests are waiting for a model server`;
  return { name: "inference_queue", status: "degraded", reason, details };
}

export function describeInference({ fleet, scheduler, stats, engine }: InferenceHealthDeps): Record<string, unknown> {
  const recent = stats.read();
  return {
    inference: {
      queued: scheduler.queued,
      in_flight: fleet.list().reduce((sum, { inFlight }) => sum + inFlight, 0),
      requests_per_second: recent.requests_per_second,
      tokens_per_second: recent.tokens_per_second,
      models: fleet.models().length,
      ...(engine === undefined ? {} : { model_server: describeProcess(engine.state) }),
    },
  };
}

function describeProcess({ phase, pid, reason }: ProcessState): Record<string, unknown> {
  return { phase, pid: pid ?? null, reason: phase === "backing-off" ? (reason?.message ?? null) : null };
}
