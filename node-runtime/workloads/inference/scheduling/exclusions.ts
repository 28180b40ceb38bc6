/** Reasons why a backend does not get a request. The strings appear in `explain`. */
import { getBuild } from "../fleet/catalog.ts";
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Runner, SchedulingQuery } from "../types.ts";

export type Exclusion = ReturnType<typeof rejectionReason | typeof waitReason | typeof lastResortReason> | "lower tier";

/**
 * Returns why the backend is ruled out, or null.
 * @param build the served build; undefined for any
 */
export function rejectionReason(backend: LiveBackend, query: SchedulingQuery, build: string | undefined, now: number) {
  if (query.ollamaOnly && backend.api !== "ollama") return "lacks the route";
  if (query.exclude.size > 0 && query.exclude.has(backend.id)) return "failed already";
  if (!backend.healthy) return "unhealthy";
  if (backend.draining) return "draining";
  if (!backend.admits(now) && !backend.awaitsProbe(now)) return "breaker open";
  // The build on an OpenAI-compatible backend is unknown, so it is never outdated, and never equal to an Ollama's.
  const comparesBuild = build !== undefined && (backend.api === "ollama" || query.oneBuild);
  const copy = comparesBuild ? backend.findCopy(query.model) : undefined;
  if (comparesBuild && (copy === undefined || getBuild(copy) !== build)) return "another build";
  return backend.blockedUntil(query) > now ? "model fails there" : null;
}

/** Returns why the backend is unavailable but worth waiting for, or null. */
export function waitReason(backend: LiveBackend, runner: Runner, now: number) {
  if (backend.awaitsProbe(now)) return "being probed";
  if (backend.busyUntil > now) return "busy";
  if (backend.full) return "full";
  return backend.memory.mustWait(runner, now) ? "loading another model" : null;
}

/** Returns why the backend is a last resort, or null. A request prefers to wait for a backend without such a reason. */
export function lastResortReason(backend: LiveBackend, runner: Runner, settings: InferenceSettings, now: number) {
  // Ollama admits no requests while it evicts one model for another.
  if (backend.isLoading(now)) return "loading";
  const { breaker, scheduling } = settings;
  if (breaker.enabled && backend.stallDetector.shouldAvoid(now, breaker.silence)) return "silent";
  if (breaker.enabled && backend.failures.isAvoided(runner, now)) return "failed lately";
  return scheduling === "model_affinity" && backend.memory.displaces(runner, now) ? "in use with other options" : null;
}
