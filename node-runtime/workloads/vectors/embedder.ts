/** The client of the OpenAI-compatible embedding endpoint. */
import { setTimeout as delay } from "node:timers/promises";
import type { Agent } from "undici";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { createAgent, type NetworkSettings, request } from "../../common/connections.ts";
import { ApiProblem } from "../../http/problem.ts";
import { checkVector, parseVector } from "./input/vector.ts";
import type { VectorMetrics } from "./metrics.ts";
import { vectorProblem } from "./problems.ts";
import type { EmbeddingSettings, VectorSettings } from "./settings.ts";
import type { Collection } from "./types.ts";

const embeddingResponse = z.object({ data: z.array(z.object({ index: z.int().optional(), embedding: z.unknown() })) });
const errorResponse = z.object({ error: z.union([z.string(), z.object({ message: z.string() })]) });

const maxResponseSize = 256 * 1024 * 1024;

const maxRetries = 4;
const firstRetryMilliseconds = 200;

/** If `Retry-After` is longer, the request fails and passes it on. */
const maxRetryMilliseconds = 30_000;

/** The statuses with which endpoints reject a text. llama.cpp responds with 500 to one that is too long. */
const textStatuses: ReadonlySet<number> = new Set([400, 413, 422, 500]);

const probeText = "dimension";

class StatusError extends Error {
  readonly status: number;
  /** In milliseconds. */
  readonly retryAfter: number | undefined;

  constructor(message: string, status: number, retryAfter: number | undefined) {
    super(message);
    this.status = status;
    this.retryAfter = retryAfter;
  }
}

interface Call {
  readonly settings: EmbeddingSettings;
  readonly signal?: AbortSignal;
  /** Its dimension is checked. */
  readonly collection?: Collection;
  /** No retry starts later. In milliseconds since the epoch. */
  readonly deadline?: number;
  /** A status that a text is known to cause, so that a retry is useless. */
  readonly finalStatus?: number;
}

/** The position of a text, and its vector or the reason why it has none. */
type Outcome = [at: number, result: Float32Array | ApiProblem];

export class Embedder {
  /** The reason why the latest request failed. Null if it succeeded. */
  lastFailure: string | null = null;
  readonly #settings: () => VectorSettings;
  readonly #metrics: VectorMetrics;
  readonly #network: NetworkSettings;
  #connection: { ca: string | undefined; agent: Agent } | undefined;

  constructor(settings: () => VectorSettings, metrics: VectorMetrics, network: NetworkSettings) {
    this.#settings = settings;
    this.#metrics = metrics;
    this.#network = network;
  }

  async probeDimension(): Promise<number | undefined> {
    const { embedding } = this.#settings();
    return embedding === null ? undefined : (await this.#request({ settings: embedding }, [probeText]))[0]?.length;
  }

  /**
   * @param deadline in milliseconds since the epoch
   * @throws ApiProblem `embedding-failed`, or `conflict` if the model has changed
   */
  async embedQuery(collection: Collection, text: string, signal: AbortSignal, deadline: number): Promise<Float32Array> {
    const [vector] = await this.#request({ settings: this.#getSettings(collection), signal, collection, deadline }, [
      text,
    ]);
    return vector as Float32Array;
  }

  /**
   * Yields an outcome for each text, in order. After a failure that no text has caused, the endpoint gets no more requests.
   * @throws ApiProblem `conflict` if the model has changed
   */
  async *embedEach(
    collection: Collection,
    texts: readonly string[],
    signal: AbortSignal,
  ): AsyncGenerator<Outcome, void> {
    const settings = this.#getSettings(collection);
    let next = 0;
    try {
      while (next < texts.length) {
        for await (const result of this.#isolate(
          { settings, signal, collection },
          texts.slice(next, next + settings.batchSize),
        )) {
          yield [next, result];
          next += 1;
        }
      }
    } catch (error) {
      signal.throwIfAborted();
      for (; next < texts.length; next += 1) yield [next, error as ApiProblem];
    }
  }

  async close(): Promise<void> {
    await this.#connection?.agent.destroy();
  }

  /** Bisects a rejected request to find the texts that cause the rejection. */
  async *#isolate(call: Call, texts: readonly string[]): AsyncGenerator<Outcome[1], void> {
    try {
      yield* await this.#request(call, texts);
    } catch (error) {
      if (!(error instanceof ApiProblem && error.cause instanceof StatusError && textStatuses.has(error.cause.status)))
        throw error;
      const narrowed = { ...call, finalStatus: error.cause.status };
      // If the endpoint rejects every text, bisecting would double the requests. A success also clears `lastFailure`.
      if (call.finalStatus === undefined || texts.length === 1) await this.#request(narrowed, [probeText]);
      if (texts.length === 1) {
        yield error;
        return;
      }
      const half = Math.ceil(texts.length / 2);
      yield* this.#isolate(narrowed, texts.slice(0, half));
      yield* this.#isolate(narrowed, texts.slice(half));
    }
  }

  #getSettings(collection: Collection): EmbeddingSettings {
    const { embedding } = this.#settings();
    if (embedding?.model !== collection.embeddingModel) {
      // Vectors of different models are not comparable, even if they have the same dimension.
      const change = `collection ${collection.name} was embedded with ${collection.embeddingModel}, but vectors.embedding.model is ${embedding?.model ?? "unset"}`;
      throw new ApiProblem("conflict", `${change}; restore the option, supply vectors, or use a new collection`);
    }
    return embedding;
  }

  /** Retries after 429 and 5xx, with exponential backoff and jitter. */
  async #request(call: Call, texts: readonly string[]): Promise<Float32Array[]> {
    const { signal, deadline = Infinity, finalStatus } = call;
    for (let retries = 0; ; retries += 1) {
      try {
        return await this.#attempt(call, texts);
      } catch (error) {
        const cause = error instanceof ApiProblem ? error.cause : undefined;
        if (!(cause instanceof StatusError) || (cause.status !== 429 && cause.status < 500)) throw error;
        const wait = cause.retryAfter ?? firstRetryMilliseconds * 2 ** retries * (1 + Math.random());
        const isTooLate = wait > maxRetryMilliseconds || Date.now() + wait >= deadline;
        if (retries === maxRetries || cause.status === finalStatus || isTooLate) throw error;
        await delay(wait, undefined, { signal }).catch(() => signal?.throwIfAborted());
      }
    }
  }

  async #attempt({ settings, signal, collection }: Call, texts: readonly string[]): Promise<Float32Array[]> {
    const startedAt = performance.now();
    const timeout = AbortSignal.timeout(settings.timeout);
    try {
      const body = await this.#post(
        settings,
        texts,
        AbortSignal.any(signal === undefined ? [timeout] : [timeout, signal]),
      );
      const vectors = readVectors(body, texts.length, collection);
      this.#metrics.embeddings.inc({ result: "success" });
      this.#metrics.embeddingDuration.observe((performance.now() - startedAt) / 1000);
      this.lastFailure = null;
      return vectors;
    } catch (error) {
      signal?.throwIfAborted();
      const reason = timeout.aborted ? "no response within vectors.embedding.timeout" : (error as Error).message;
      // Some endpoints repeat a rejected key in their error message.
      const redacted = settings.apiKey === undefined ? reason : reason.replaceAll(settings.apiKey, "(hidden)");
      this.lastFailure = redacted.slice(0, 500);
      this.#metrics.embeddings.inc({ result: "error" });
      // The cause is logged, so it must not have the key either.
      const cause =
        error instanceof StatusError ? new StatusError(this.lastFailure, error.status, error.retryAfter) : undefined;
      const headers =
        cause?.retryAfter === undefined ? {} : { "retry-after": String(Math.ceil(cause.retryAfter / 1_000)) };
      throw vectorProblem("embedding-failed", `cannot embed text with model ${settings.model}: ${this.lastFailure}`, {
        headers,
        cause,
      });
    }
  }

  async #post(settings: EmbeddingSettings, input: readonly string[], signal: AbortSignal): Promise<unknown> {
    const { url, model, apiKey, caCertificate: ca } = settings;
    // Nodes without an embedding endpoint do not load the HTTP client.
    if (this.#connection === undefined || this.#connection.ca !== ca) {
      this.#connection?.agent.close().catch(() => undefined);
      const limits = { maxResponseSize, headersTimeout: 0, bodyTimeout: 0 };
      this.#connection = { ca, agent: createAgent(this.#network, { ...limits, tls: ca === undefined ? {} : { ca } }) };
    }
    const { statusCode, headers, body } = await request(url, {
      method: "POST",
      signal,
      dispatcher: this.#connection.agent,
      body: JSON.stringify({ model, input }),
      headers: {
        "content-type": "application/json",
        ...(apiKey === undefined ? {} : { authorization: `Bearer ${apiKey}` }),
      },
    });
    const parsed = parseJson(await body.text());
    if (statusCode === 200) return parsed;
    const { error } = errorResponse.safeParse(parsed).data ?? {};
    const message = error === undefined ? "" : `: ${typeof error === "string" ? error : error.message}`;
    throw new StatusError(
      `the endpoint responded with ${statusCode}${message}`,
      statusCode,
      parseRetryAfter(headers["retry-after"]),
    );
  }
}

/** The header has seconds or a date. Returns milliseconds. */
function parseRetryAfter(header: string | string[] | undefined): number | undefined {
  if (typeof header !== "string") return undefined;
  const wait = /^\d{1,9}(\.\d+)?$/.test(header) ? 1_000 * Number(header) : Date.parse(header) - Date.now();
  return Number.isNaN(wait) ? undefined : Math.max(0, wait);
}

function readVectors(body: unknown, count: number, collection: Collection | undefined): Float32Array[] {
  const items = embeddingResponse.safeParse(body).data?.data;
  if (items === undefined) throw new Error("the response is not in the format of OpenAI's embeddings API");
  if (items.length !== count) throw new Error(`the response has ${items.length} embeddings for ${count} texts`);
  const byIndex = new Map(items.map(({ index, embedding }, position) => [index ?? position, embedding]));
  return items.map((_, position) => {
    const vector = parseVector(byIndex.get(position));
    const fault = vector instanceof Float32Array ? collection && checkVector(vector, collection) : vector.message;
    if (fault !== undefined) throw new Error(`an embedding in the response is invalid (${fault})`);
    return vector as Float32Array;
  });
}
