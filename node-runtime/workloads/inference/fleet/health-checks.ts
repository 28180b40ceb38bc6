/** Queries a model server for its health and its models. */
import { z } from "zod";
import { describeConnectionError, readLimited } from "../../../common/http-client-helpers.ts";
import { modelKey, withTag } from "../model-name.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { ModelCopy } from "../types.ts";
import type { LiveBackend } from "./live-backend.ts";

/** Ollama's responses are small. A larger one comes from some other service. */
const maxResponseBytes = 16 * 1024 * 1024;

/** Sends a GET to the backend at `url`. @throws unless the response has status 200 and a JSON body */
export type FetchJson = (url: string, path: string, signal: AbortSignal) => Promise<unknown>;

interface BackendStatus {
  version: string;
  /** Sorted by name. */
  models: ModelCopy[];
}

/** The server responded, but not like Ollama. */
class UnexpectedResponseError extends Error {
  override readonly name = "UnexpectedResponseError";
}

const versionResponse = z.object({ version: z.string() });
const tagsResponse = z.object({
  models: z
    .array(
      z.looseObject({
        name: z.string().min(1),
        digest: z.string().default(""),
        size: z.number().default(0),
        modified_at: z.string().default(""),
        details: z.record(z.string(), z.unknown()).nullish(),
      }),
    )
    .nullable(),
});
const processesResponse = z.object({
  models: z
    .array(
      z.looseObject({
        name: z.string(),
        size: z.number().default(0),
        size_vram: z.number().default(0),
        expires_at: z.string().default(""),
      }),
    )
    .nullable(),
});

const knownFields = new Set(["name", "model", "digest", "size", "details", "modified_at", "size_vram", "expires_at"]);

function getExtraFields(entry: Record<string, unknown>): Pick<ModelCopy, "extra"> {
  const extra = Object.entries(entry).filter(([name]) => !knownFields.has(name));
  return extra.length === 0 ? {} : { extra: Object.fromEntries(extra) };
}

/** Fetches the version, the models and which of them are loaded. @throws UnexpectedResponseError, or the error of `fetchJson` */
export async function fetchBackendStatus(
  fetchJson: FetchJson,
  url: string,
  signal: AbortSignal,
): Promise<BackendStatus> {
  const get = async <Schema extends z.ZodType>(path: string, schema: Schema): Promise<z.output<Schema>> => {
    const response = schema.safeParse(await fetchJson(url, path, signal));
    if (!response.success) throw new UnexpectedResponseError(`the response to ${path} is not in Ollama's format`);
    return response.data;
  };
  const [{ version }, tags, processes] = await Promise.all([
    get("/api/version", versionResponse),
    get("/api/tags", tagsResponse),
    get("/api/ps", processesResponse),
  ]);
  const loaded = new Map((processes.models ?? []).map((model) => [modelKey(model.name), model]));
  const models = (tags.models ?? []).map((model): ModelCopy => {
    const name = withTag(model.name);
    const process = loaded.get(modelKey(name));
    return {
      name,
      digest: model.digest.replace(/^sha256:/, ""),
      sizeBytes: model.size,
      modifiedAt: model.modified_at,
      details: model.details ?? {},
      loaded:
        process === undefined
          ? null
          : {
              sizeVramBytes: process.size_vram,
              sizeBytes: process.size,
              expiresAt: process.expires_at,
              ...getExtraFields(process),
            },
      ...getExtraFields(model),
    };
  });
  return { version, models: models.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0)) };
}

/** Checks only that the backend is up. @throws the same errors as {@link fetchBackendStatus} */
export async function checkVersion(fetchJson: FetchJson, url: string, signal: AbortSignal): Promise<void> {
  const response = versionResponse.safeParse(await fetchJson(url, "/api/version", signal));
  if (!response.success) throw new UnexpectedResponseError("the response to /api/version is not in Ollama's format");
}

export function jsonFetcher(client: BackendClient): FetchJson {
  return async (url, path, signal) => {
    const { statusCode, body } = await client.request(url, { method: "GET", path, signal });
    const text = await readLimited(
      body as AsyncIterable<Buffer>,
      maxResponseBytes,
      () => new UnexpectedResponseError("its response is too large to be from Ollama"),
    );
    if (statusCode !== 200) throw new UnexpectedResponseError(`${path} responded with ${statusCode}`);
    try {
      return JSON.parse(text) as unknown;
    } catch {
      throw new UnexpectedResponseError(`the response to ${path} is not JSON`);
    }
  };
}

export function describeFailure(error: unknown, timedOut: boolean): string {
  if (timedOut) return "it did not respond in time";
  if (error instanceof UnexpectedResponseError) return error.message;
  return describeConnectionError(error) ?? "it is unreachable";
}

// Probes backends with an open circuit breaker as soon as the breaker allows it.

interface BreakerProberOptions {
  /** @returns whether the backend responded */
  probe: (backend: LiveBackend, signal: AbortSignal) => Promise<boolean>;
  now: () => number;
}

export class BreakerProber {
  readonly #options: BreakerProberOptions;
  readonly #timers = new Map<LiveBackend, NodeJS.Timeout>();
  readonly #stop = new AbortController();

  constructor(options: BreakerProberOptions) {
    this.#options = options;
  }

  /** Schedules the next probe of a backend. Called after each change of its breaker. */
  schedule(backend: LiveBackend): void {
    clearTimeout(this.#timers.get(backend));
    this.#timers.delete(backend);
    if (this.#stop.signal.aborted || backend.breaker === "closed" || !backend.askedForProbes) return;
    const wait = Math.max(0, backend.probeAt - this.#options.now());
    const timer = setTimeout(() => {
      this.#timers.delete(backend);
      void this.#probe(backend);
    }, wait);
    timer.unref();
    this.#timers.set(backend, timer);
  }

  /** Cancels the probes of all other backends. */
  retain(backends: ReadonlySet<LiveBackend>): void {
    for (const [backend, timer] of this.#timers) {
      if (backends.has(backend)) continue;
      clearTimeout(timer);
      this.#timers.delete(backend);
    }
  }

  stop(): void {
    this.#stop.abort();
    this.retain(new Set());
  }

  async #probe(backend: LiveBackend): Promise<void> {
    // The clock may lag the timer slightly. Check this first: if the clock caught up between two reads, no probe would run.
    if (backend.breaker === "open") {
      this.schedule(backend);
      return;
    }
    if (!backend.beginProbe()) return;
    let succeeded: boolean;
    try {
      succeeded = await this.#options.probe(backend, this.#stop.signal);
    } catch {
      succeeded = false;
    }
    backend.endProbe(succeeded);
  }
}
