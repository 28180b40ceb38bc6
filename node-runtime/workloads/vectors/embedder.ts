/** The client of the OpenAI-compatible embedding endpoint. */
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
    return embedding === null ? undefined : (await this.#request(embedding, ["dimension"], undefined))[0]?.length;
  }

  /**
   * Returns one vector per text.
   * @throws ApiProblem `embedding-failed`, or `conflict` if the model has changed
   */
  async embed(collection: Collection, texts: readonly string[], signal: AbortSignal): Promise<Float32Array[]> {
    const { embedding } = this.#settings();
    if (embedding?.model !== collection.embeddingModel) {
      // Vectors of different models are not comparable, even if they have the same dimension.
      const change = `collection ${collection.name} was embedded with ${collection.embeddingModel}, but vectors.embedding.model is ${embedding?.model ?? "unset"}`;
      throw new ApiProblem("conflict", `${change}; restore the option, supply vectors, or use a new collection`);
    }
    const vectors: Float32Array[] = [];
    for (let at = 0; at < texts.length; at += embedding.batchSize) {
      vectors.push(...(await this.#request(embedding, texts.slice(at, at + embedding.batchSize), signal, collection)));
    }
    return vectors;
  }

  async close(): Promise<void> {
    await this.#connection?.agent.destroy();
  }

  async #request(
    settings: EmbeddingSettings,
    texts: readonly string[],
    signal: AbortSignal | undefined,
    collection?: Collection,
  ): Promise<Float32Array[]> {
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
      throw vectorProblem("embedding-failed", `cannot embed text with model ${settings.model}: ${this.lastFailure}`);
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
    const { statusCode, body } = await request(url, {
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
    throw new Error(`the endpoint responded with ${statusCode}${message}`);
  }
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
