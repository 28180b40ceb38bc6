/** Errors for requests that cannot be scheduled. The messages are meant for clients. */
import { nearest } from "@quorumkit/schema";
import type { problemCodes } from "../problems.ts";
import type { BackendId, Fleet } from "../types.ts";

/** The request could not be scheduled, and nothing was sent to a backend. */
export abstract class SchedulingError extends Error {
  abstract readonly code: keyof typeof problemCodes;
  /** When a retry is worthwhile; null if a retry cannot help. */
  readonly retryAfterSeconds: number | null;

  constructor(message: string, retryAfterSeconds: number | null) {
    super(message);
    this.retryAfterSeconds = retryAfterSeconds;
  }
}

interface SimilarModel {
  name: string;
  backends: readonly BackendId[];
}

/** No backend of the cluster has the model. The API adds suggestions, because they depend on the key. */
export class UnknownModelError extends SchedulingError {
  override readonly name = "UnknownModelError";
  readonly code = "unknown-model";

  constructor(model: string) {
    super(`no model server has the model "${model}"`, null);
  }
}

/** The request uses Ollama's own API, and no Ollama has the model. */
export class OllamaRouteError extends SchedulingError {
  override readonly name = "OllamaRouteError";
  readonly code = "route-not-supported";

  constructor(model: string) {
    super(
      `only OpenAI-compatible servers have the model '${model.replace(/:latest$/, "")}', and they lack Ollama's routes; ` +
        "use the routes under /v1, such as /v1/chat/completions or /v1/embeddings",
      null,
    );
  }
}

/** Some backends have the model, but none of them is available. */
export class NoBackendError extends SchedulingError {
  override readonly name = "NoBackendError";
  readonly code = "no-backend";
  readonly model: string;
  /** The reason for each backend. */
  readonly reasons: Readonly<Record<BackendId, string>>;

  constructor(model: string, reasons: Readonly<Record<BackendId, string>>, retryAfterSeconds: number) {
    const why = Object.entries(reasons)
      .map(([backend, reason]) => `${backend}: ${reason}`)
      .join("; ");
    super(`no model server that has "${model}" is available${why === "" ? "" : ` (${why})`}`, retryAfterSeconds);
    this.model = model;
    this.reasons = reasons;
  }
}

export class QueueFullError extends SchedulingError {
  override readonly name = "QueueFullError";
  readonly code = "model-queue-full";
  readonly limit: number;

  constructor(limit: number, retryAfterSeconds: number) {
    super(
      limit === 0
        ? "all model servers that have the model are busy, and queueing is off (inference.queue.max_length is 0)"
        : `the queue is full: ${limit} requests are already waiting for a model server`,
      retryAfterSeconds,
    );
    this.limit = limit;
  }
}

export class QueueTimeoutError extends SchedulingError {
  override readonly name = "QueueTimeoutError";
  readonly code = "queue-timeout";
  readonly waitedMilliseconds: number;

  constructor(waitedMilliseconds: number, retryAfterSeconds: number, loading = false) {
    const why = loading ? "; a model is being loaded" : "";
    super(`no model server became free within ${(waitedMilliseconds / 1_000).toFixed(1)} s${why}`, retryAfterSeconds);
    this.waitedMilliseconds = waitedMilliseconds;
  }
}

const maxSuggestions = 3;

/** Suggests models: first the same name with another tag, then similar names. */
export function nearestModels(model: string, fleet: Pick<Fleet, "models" | "holders">): SimilarModel[] {
  const known = fleet.models();
  const base = withoutTag(model);
  const found = known.filter((name) => withoutTag(name) === base);
  const rest = new Set(known.filter((name) => !found.includes(name)));
  const names = [...found];
  while (names.length < maxSuggestions) {
    // A mistyped name matches regardless of the tag.
    const near = nearest(model, [...rest]) ?? [...rest].find((name) => nearest(base, [withoutTag(name)]) !== undefined);
    if (near === undefined) break;
    rest.delete(near);
    names.push(near);
  }
  return names.slice(0, maxSuggestions).map((name) => ({ name, backends: fleet.holders(name).map(({ id }) => id) }));
}

function withoutTag(name: string): string {
  return name.slice(0, name.lastIndexOf(":")).toLowerCase();
}
