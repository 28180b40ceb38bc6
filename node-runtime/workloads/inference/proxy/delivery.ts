/** Delivers one attempt's response to the client: a stream record by record, any other response buffered. */
import type { ServerResponse } from "node:http";
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { ApiProblem } from "../../../http/problem.ts";
import { writeChunk } from "./response.ts";
import { type Attempt, ResponseBuffer } from "./attempt.ts";
import { parseError } from "./backend-errors.ts";
import { Base64VectorEncoder } from "./embeddings.ts";
import { responseFailure, type Failure, nodeFailure, recordFailure, requestFailure } from "./failure.ts";
import { RecordReader, type StreamRecord } from "./records.ts";
import type { ModelRequest } from "./request.ts";
import { hasType, isError, type JsonObject, StreamState, withoutUsage } from "./stream-state.ts";
import type { TokenMeter } from "./tokens.ts";

export interface Delivery {
  /** Handles a chunk of the backend's response. */
  push(chunk: Buffer): Failure | undefined;
  /**
   * Handles the end of the backend's response.
   * @returns undefined if it was delivered to the client
   */
  end(): Failure | undefined;
  /** Ends a response that has started, so that no client mistakes it for a complete one. */
  interrupt(error: ApiProblem | string): void;
  /** When a stream last wrote to the client. */
  readonly lastWriteAt?: number;
}

export interface DeliveryContext {
  modelRequest: ModelRequest;
  attempt: Pick<Attempt<never>, "pause" | "resume">;
  meter: TokenMeter;
  /** Whether heartbeats have started the response, with status 200. */
  hasHeartbeat: () => boolean;
  /**
   * Writes the headers, which commits the response to this attempt.
   * @param length undefined if the response is streamed
   */
  begin: (length?: number) => ServerResponse;
}

const done = "[DONE]";
const maxRecordBytes = 64 * 1024 * 1024;
const byteOrderMark = /^\u00ef\u00bb\u00bf/;

export class StreamDelivery implements Delivery {
  lastWriteAt = 0;
  readonly #context: DeliveryContext;
  readonly #hidesUsage: boolean;
  readonly #reader: RecordReader;
  readonly #state: StreamState;
  #raw: ServerResponse | undefined;
  /** Accepted records. Comments wait here for the first event, so that the response can still fail with a status. */
  #unsent = "";
  #hasEvent = false;
  /** Whether the backend's own error record was passed on. */
  #sentError = false;

  /** @param hidesUsage whether the gateway requested `usage` and the client did not */
  constructor(context: DeliveryContext, hidesUsage: boolean) {
    const { framing, isLast } = context.modelRequest.style;
    this.#context = context;
    this.#hidesUsage = hidesUsage;
    this.#reader = new RecordReader(framing);
    this.#state = new StreamState(isLast);
  }

  push(chunk: Buffer): Failure | undefined {
    let failure: Failure | undefined;
    for (const record of this.#reader.push(chunk)) failure ??= this.#accept(record);
    this.#send();
    const isTooLarge = this.#reader.pendingBytes + this.#unsent.length > maxRecordBytes;
    return isTooLarge ? { outcome: { kind: "inconclusive" }, cause: "a record of its stream is too large" } : failure;
  }

  end(): Failure | undefined {
    // A request that only loads or unloads a model returns one record without a trailing newline.
    const rest = this.#reader.flush();
    const isTruncated = rest.data !== undefined && rest.data !== done && parseJson(rest.data) === undefined;
    const failure = isTruncated ? undefined : this.#accept(rest);
    if (this.#sentError) this.#send();
    if (failure !== undefined) return failure;
    // Ollama ends a stream like this if a model repeats itself, and under /v1 also after a failure.
    if (isTruncated || !this.#state.isComplete)
      return { outcome: { kind: "inconclusive" }, cause: "its stream ended without the final record" };
    this.#send();
    this.#raw?.end();
    return undefined;
  }

  interrupt(error: ApiProblem | string): void {
    this.#raw?.end(this.#sentError ? "" : this.#context.modelRequest.style.errorRecord(error));
  }

  #accept(record: StreamRecord): Failure | undefined {
    if (record.data === undefined) {
      this.#unsent += record.text;
      return undefined;
    }
    // A failed parse is slow, and every OpenAI stream has this record.
    const parsed = record.data === done ? undefined : parseJson(record.data);
    const value = isMap(parsed) ? parsed : {};
    if (isError(record, value)) return this.#reject(record, value);
    this.#hasEvent = true;
    this.#state.add(record, value);
    if (value === parsed) this.#context.meter.addRecord(value);
    this.#unsent += this.#hidesUsage ? withoutUsage(record, value) : record.text;
    return undefined;
  }

  #reject(record: StreamRecord, value: JsonObject): Failure {
    const data = Buffer.from(record.data ?? "", "latin1").toString();
    const failure = recordFailure(data);
    // Agents read the code from this event, so it stays as it is unless its message must be hidden.
    const isShown = failure.problem?.message === parseError(data).message;
    this.#sentError = this.#hasEvent && isShown && hasType(record, value, "response.failed");
    if (this.#sentError) this.#unsent += record.text;
    return failure;
  }

  #send(): void {
    if (!this.#hasEvent || this.#unsent === "") return;
    const { attempt, begin, hasHeartbeat } = this.#context;
    // A byte order mark is valid only at the very start.
    const text = this.#raw === undefined && hasHeartbeat() ? this.#unsent.replace(byteOrderMark, "") : this.#unsent;
    this.#unsent = "";
    this.#raw ??= begin();
    this.lastWriteAt = performance.now();
    writeChunk(this.#raw, Buffer.from(text, "latin1"), attempt);
  }
}

/** Buffers the response, so that an interrupted one can be retried elsewhere. A large response is streamed instead. */
export class BufferedDelivery implements Delivery {
  readonly #context: DeliveryContext;
  readonly #buffer = new ResponseBuffer();
  readonly #vectors: Base64VectorEncoder | undefined;
  #raw: ServerResponse | undefined;

  constructor(context: DeliveryContext) {
    this.#context = context;
    this.#vectors = context.modelRequest.base64 ? new Base64VectorEncoder() : undefined;
  }

  push(chunk: Buffer): undefined {
    this.#write(this.#vectors?.push(chunk) ?? chunk);
  }

  end(): undefined {
    if (this.#vectors !== undefined) this.#write(this.#vectors.flush());
    if (this.#raw !== undefined) {
      this.#raw.end();
      return;
    }
    const body = this.#buffer.bytes();
    this.#context.meter.push(body);
    this.#context.begin(body.length).end(body);
  }

  interrupt(): void {
    this.#raw?.destroy();
  }

  #write(chunk: Buffer): void {
    if (this.#raw === undefined && this.#buffer.push(chunk)) return;
    const data = this.#raw === undefined ? this.#buffer.bytes() : chunk;
    this.#raw ??= this.#context.begin();
    this.#context.meter.push(data);
    writeChunk(this.#raw, data, this.#context.attempt);
  }
}

/** An error response. The client receives it only if it concerns the request. */
export class ErrorDelivery implements Delivery {
  readonly #context: DeliveryContext;
  readonly #status: number;
  readonly #fromNode: boolean;
  readonly #buffer = new ResponseBuffer();

  /** @param fromNode whether the backend's node generated the response, rather than the backend */
  constructor(context: DeliveryContext, status: number, fromNode: boolean) {
    this.#context = context;
    this.#status = status;
    this.#fromNode = fromNode;
  }

  push(chunk: Buffer): Failure | undefined {
    return this.#buffer.push(chunk)
      ? undefined
      : { outcome: { kind: "inconclusive" }, cause: "its error response is too large" };
  }

  end(): Failure | undefined {
    const body = this.#buffer.bytes();
    const text = body.toString();
    const failure = (this.#fromNode ? nodeFailure : responseFailure)(this.#status, text);
    if (failure !== undefined) return failure;
    if (this.#context.hasHeartbeat())
      return requestFailure(parseError(text), `responded with ${this.#status}: ${text.slice(0, 2_000)}`);
    this.#context.begin(body.length).end(body);
    return undefined;
  }

  interrupt(): void {
    // The response is sent in one piece or not at all.
  }
}
