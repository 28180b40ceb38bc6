/** Model operations that a node runs on its own backends: pull, delete and load. */
import { createInterface } from "node:readline";
import type { Dispatcher } from "undici";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { BackendClient, ControlRequest } from "../proxy/backend-client.ts";
import { isDenied } from "../proxy/failure.ts";

/** An operation failed. The message is Ollama's own. */
class OllamaError extends Error {
  override readonly name = "OllamaError";
  /** 0 if the error arrived after the response had started. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** How long a model stays loaded: a number of seconds, or indefinitely. */
export type KeepAlive = number | "forever";

/** All methods throw OllamaError, or undici's error if the connection fails. */
export class ModelOperations {
  readonly #client: BackendClient;

  constructor(client: BackendClient) {
    this.#client = client;
  }

  /** Pulls a model from its registry. Resolves only if the backend reports success. */
  async pull(url: string, model: string, signal: AbortSignal): Promise<void> {
    const body = await this.#send(url, { method: "POST", path: "/api/pull", json: { model }, signal });
    let succeeded = false;
    try {
      for await (const line of createInterface({ input: body })) {
        const { status, error } = parseRecord(line);
        if (error !== undefined) throw new OllamaError(0, error);
        succeeded ||= status === "success";
      }
    } finally {
      body.on("error", () => undefined).destroy();
    }
    if (!succeeded) throw new OllamaError(0, "the pull ended without a success record");
  }

  /** Deletes a model. Idempotent. */
  async delete(url: string, model: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#call(url, { method: "DELETE", path: "/api/delete", json: { model }, signal });
    } catch (error) {
      if (!(error instanceof OllamaError && error.status === 404)) throw error;
    }
  }

  /** Loads a model, or sets how long it stays loaded. Embedding models reject an empty prompt but accept an empty input. */
  async load(url: string, model: string, keepAlive: KeepAlive, signal: AbortSignal): Promise<void> {
    const json = { model, keep_alive: keepAlive === "forever" ? -1 : `${Math.round(keepAlive)}s`, stream: false };
    try {
      await this.#call(url, { method: "POST", path: "/api/generate", json, signal });
    } catch (error) {
      if (!(error instanceof OllamaError && error.status === 400)) throw error;
      await this.#call(url, { method: "POST", path: "/api/embed", json: { ...json, input: "" }, signal });
    }
  }

  async #call(url: string, request: ControlRequest): Promise<void> {
    await (await this.#send(url, request)).arrayBuffer();
  }

  async #send(url: string, request: ControlRequest): Promise<Dispatcher.ResponseData["body"]> {
    const { statusCode, body } = await this.#client.request(url, request);
    if (statusCode < 300) return body;
    const { error } = parseRecord(await body.text());
    // The body of a denial may quote the key.
    throw new OllamaError(statusCode, (isDenied(statusCode) ? undefined : error) ?? `it responded with ${statusCode}`);
  }
}

function parseRecord(text: string): { status: unknown; error: string | undefined } {
  const { status, error } = (parseJson(text) ?? {}) as { status?: unknown; error?: unknown };
  return { status, error: typeof error === "string" ? error.slice(0, 500) : undefined };
}
