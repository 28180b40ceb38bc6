/** HTTP client for witnesses and other regions. Responses are JSON or newline-delimited JSON. */
import { rootCertificates } from "node:tls";
import { appendPath, parseProblem } from "@quorumkit/schema/internal/node-api/transport.ts";
import type { z } from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { Agent } from "undici";
import { createAgent, getDefaultNetwork, type NetworkSettings, request } from "../common/connections.ts";
import { describeConnectionError } from "../common/http-client-helpers.ts";
import { raceAbort } from "../common/race-abort.ts";

/** `status` is undefined if there was no response. */
export class CallError extends Error {
  override readonly name = "CallError";
  readonly status: number | undefined;
  /** The code from the problem document. */
  readonly code: unknown;

  constructor(message: string, response?: { status: number; code?: unknown }) {
    super(message);
    this.status = response?.status;
    this.code = response?.code;
  }
}

export interface Call<Body> {
  readonly url: string;
  readonly path: string;
  readonly token: string | undefined;
  readonly method?: "GET" | "POST" | "PUT" | "DELETE";
  readonly body?: unknown;
  readonly schema: z.ZodType<Body>;
  /** Total timeout for a JSON response; idle timeout for a streamed one. */
  readonly timeoutMilliseconds: number;
  readonly signal?: AbortSignal | undefined;
}

export class RegionHttpClient {
  readonly #agent: Agent;

  /** @param ca a CA certificate in PEM, trusted in addition to the default CAs */
  constructor(ca: string | undefined, network: NetworkSettings = getDefaultNetwork()) {
    const tls = ca === undefined ? {} : { ca: [...rootCertificates, ca] };
    // Probes and lease renewals must not wait behind a replication stream, and their callers retry.
    this.#agent = createAgent(network, { tls, connections: null, failoverMilliseconds: 10_000 });
  }

  /** @throws CallError */
  async json<Body>(call: Call<Body>): Promise<Body> {
    const timeout = AbortSignal.timeout(call.timeoutMilliseconds);
    try {
      const body = await this.#send(call, AbortSignal.any([timeout, call.signal ?? timeout]));
      return parseResponse(call, await body.text());
    } catch (error) {
      throw toCallError(call, error);
    }
  }

  /**
   * The timeout is an idle timeout.
   * @throws CallError
   */
  async bytes(call: Omit<Call<unknown>, "schema">): Promise<Buffer> {
    try {
      return Buffer.from(await (await this.#send(call, call.signal)).arrayBuffer());
    } catch (error) {
      throw toCallError(call, error);
    }
  }

  /**
   * Yields the lines that arrive together.
   * @throws CallError
   */
  async *lines<Body>(call: Call<Body>): AsyncGenerator<Body[], void> {
    try {
      const body = await this.#send(call, call.signal);
      const decoder = new TextDecoder();
      let rest = "";
      for await (const chunk of body as AsyncIterable<Buffer>) {
        const lines = decoder.decode(chunk, { stream: true }).split("\n");
        lines[0] = rest + (lines[0] ?? "");
        rest = lines.pop() ?? "";
        if (lines.length > 0) yield lines.map((line) => parseResponse(call, line));
      }
    } catch (error) {
      throw toCallError(call, error);
    }
  }

  close(): Promise<void> {
    return this.#agent.destroy();
  }

  async #send(
    { url, path, token, method = "GET", ...call }: Omit<Call<unknown>, "schema">,
    signal: AbortSignal | undefined,
  ) {
    const sent = request(appendPath(url, path), {
      method,
      dispatcher: this.#agent,
      signal: signal ?? null,
      highWaterMark: 1024 * 1024,
      headersTimeout: call.timeoutMilliseconds,
      bodyTimeout: call.timeoutMilliseconds,
      headers: {
        ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
        ...(call.body === undefined ? {} : { "content-type": "application/json" }),
      },
      body: call.body === undefined ? null : JSON.stringify(call.body),
    });
    // undici checks the signal only once it is connected, and connecting to a partitioned region hangs for seconds.
    const { statusCode: status, body } = await raceAbort(sent, signal);
    if (status === 200) return body;
    const { code, detail = `it responded with ${status}` } = parseProblem(parseJson(await body.text()));
    throw new CallError(`${url}: ${detail}`, { status, code });
  }
}

function parseResponse<Body>({ url, schema }: Call<Body>, text: string): Body {
  const { data, success } = schema.safeParse(parseJson(text));
  if (success) return data;
  throw new CallError(`${url}: its response is not in the format that this version expects`, { status: 200 });
}

function toCallError({ url }: { url: string }, error: unknown): CallError {
  if (error instanceof CallError) return error;
  const { name, message } = error as Error;
  const reason = name.endsWith("TimeoutError")
    ? "it did not respond in time"
    : (describeConnectionError(error) ?? message);
  return new CallError(`${url}: ${reason}`);
}
