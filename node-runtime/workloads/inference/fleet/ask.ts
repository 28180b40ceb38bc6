/** The questions about its health and models that a model server is asked. */
import { z } from "zod";
import { connectionReason, readLimited } from "../../../common/calls.ts";
import { modelKey, withTag } from "../model-name.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { ModelCopy } from "../types.ts";
import type { LiveBackend } from "./live-backend.ts";

/** An answer is small; a larger one comes from something else. */
const maximumAnswerBytes = 16 * 1024 * 1024;

/** GET of a path of the backend at `url`. @throws where there is no answer with status 200 and JSON in it */
export type FetchJson = (url: string, path: string, signal: AbortSignal) => Promise<unknown>;

/** What a model server says of itself. */
interface BackendAnswer {
  version: string;
  /** By name. */
  models: ModelCopy[];
}

/** It answered, and not as an Ollama does. */
class WrongAnswerError extends Error {
  override readonly name = "WrongAnswerError";
}

const versionAnswer = z.object({ version: z.string() });
const tagsAnswer = z.object({
  models: z
    .array(
      z.object({
        name: z.string().min(1),
        digest: z.string().default(""),
        size: z.number().default(0),
        modified_at: z.string().default(""),
        details: z.record(z.string(), z.unknown()).nullish(),
      }),
    )
    .nullable(),
});
const processesAnswer = z.object({
  models: z
    .array(
      z.object({
        name: z.string(),
        size: z.number().default(0),
        size_vram: z.number().default(0),
        expires_at: z.string().default(""),
      }),
    )
    .nullable(),
});

/** Asks for version, models, and which of them are loaded. @throws WrongAnswerError; what `fetchJson` throws */
export async function askBackend(fetchJson: FetchJson, url: string, signal: AbortSignal): Promise<BackendAnswer> {
  const ask = async <Schema extends z.ZodType>(path: string, schema: Schema): Promise<z.output<Schema>> => {
    const answer = schema.safeParse(await fetchJson(url, path, signal));
    if (!answer.success) throw new WrongAnswerError(`${path} is not answered as Ollama does`);
    return answer.data;
  };
  const [{ version }, tags, processes] = await Promise.all([
    ask("/api/version", versionAnswer),
    ask("/api/tags", tagsAnswer),
    ask("/api/ps", processesAnswer),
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
          : { sizeVramBytes: process.size_vram, sizeBytes: process.size, expiresAt: process.expires_at },
    };
  });
  return { version, models: models.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0)) };
}

/** Asks only whether it is there. @throws as {@link askBackend} */
export async function askVersion(fetchJson: FetchJson, url: string, signal: AbortSignal): Promise<void> {
  const answer = versionAnswer.safeParse(await fetchJson(url, "/api/version", signal));
  if (!answer.success) throw new WrongAnswerError("/api/version is not answered as Ollama does");
}

/** Sends health checks through the backend client. */
export function jsonFetcher(client: BackendClient): FetchJson {
  return async (url, path, signal) => {
    const { statusCode, body } = await client.request(url, { method: "GET", path, signal });
    const text = await readLimited(
      body as AsyncIterable<Buffer>,
      maximumAnswerBytes,
      () => new WrongAnswerError("its answer is larger than any Ollama's"),
    );
    if (statusCode !== 200) throw new WrongAnswerError(`${path} is answered with ${statusCode}`);
    try {
      return JSON.parse(text) as unknown;
    } catch {
      throw new WrongAnswerError(`${path} is answered with something else than JSON`);
    }
  };
}

/** Why a question wasn't answered, in one sentence. */
export function reasonOf(error: unknown, timedOut: boolean): string {
  if (timedOut) return "it did not answer in time";
  if (error instanceof WrongAnswerError) return error.message;
  return connectionReason(error) ?? "it can't be reached";
}

// Asks backends whose breakers are open whether they are back, as soon as the breakers let them.

interface ProbesOptions {
  /** @returns whether it answered */
  ask: (backend: LiveBackend, signal: AbortSignal) => Promise<boolean>;
  now: () => number;
}

export class Probes {
  readonly #options: ProbesOptions;
  readonly #timers = new Map<LiveBackend, NodeJS.Timeout>();
  readonly #stop = new AbortController();

  constructor(options: ProbesOptions) {
    this.#options = options;
  }

  /** Follows the breaker of a backend: told after each change of it. */
  follow(backend: LiveBackend): void {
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

  /** No longer follows any backend but these. */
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
    // The clock may be a little behind the timer. Asked first: between two looks it can catch up, and no probe would ever come.
    if (backend.breaker === "open") {
      this.follow(backend);
      return;
    }
    if (!backend.beginProbe()) return;
    let answered: boolean;
    try {
      answered = await this.#options.ask(backend, this.#stop.signal);
    } catch {
      answered = false;
    }
    backend.endProbe(answered);
  }
}
