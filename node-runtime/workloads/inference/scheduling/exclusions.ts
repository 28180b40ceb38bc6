/** Reasons why a backend does not get a request. The strings appear in `explain`. */
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { InferenceSettings } from "../settings.ts";
import type { PlacementRequest, Runner } from "../types.ts";

export type Question = Pick<PlacementRequest, "model" | "loadOptions" | "prefix" | "exclude">;

export type Exclusion = ReturnType<typeof refusalOf | typeof delayOf | typeof reservationOf>;

/** Returns why the backend is ruled out, or null. @param build digest of the served build; undefined for any */
export function refusalOf(backend: LiveBackend, question: Question, build: string | undefined, now: number) {
  if (question.exclude.size > 0 && question.exclude.has(backend.id)) return "failed already";
  if (!backend.healthy) return "unhealthy";
  if (backend.draining) return "draining";
  if (!backend.admits(now) && !backend.isProbed(now)) return "breaker open";
  if (build !== undefined && backend.copyOf(question.model)?.digest !== build) return "another build";
  return backend.refusedUntil(question) > now ? "model fails there" : null;
}

/** Returns why the backend is unavailable but worth waiting for, or null. */
export function delayOf(backend: LiveBackend, runner: Runner, now: number) {
  if (backend.isProbed(now)) return "being probed";
  if (backend.busyUntil > now) return "busy";
  if (backend.full) return "full";
  return backend.memory.mustWait(runner, now) ? "loading another model" : null;
}

/** Returns why the backend is a last resort, or null. A request prefers to wait for a backend without such a reason. */
export function reservationOf(backend: LiveBackend, runner: Runner, settings: InferenceSettings, now: number) {
  // Ollama admits no requests while it evicts one model for another.
  if (backend.isLoading(now)) return "loading";
  const { breaker, scheduling } = settings;
  if (breaker.enabled && backend.silence.keepsAway(now, breaker.silence)) return "silent";
  if (breaker.enabled && backend.failures.isAvoided(runner, now)) return "failed lately";
  return scheduling === "model_affinity" && backend.memory.displaces(runner, now) ? "in use with other options" : null;
}
