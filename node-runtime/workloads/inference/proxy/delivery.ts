/** Delivers one attempt's response to the client: a stream record by record, any other response buffered. */
import type { ServerResponse } from "node:http";
import { writeChunk } from "./response.ts";
import { type Attempt, ResponseBuffer } from "./attempt.ts";
import { Base64VectorEncoder } from "./embeddings.ts";
import { responseFailure, type Failure, nodeFailure, classifyOllamaError } from "./failure.ts";
import { findErrorRecord, RecordSplitter, withoutUsage } from "./records.ts";
import type { ModelRequest } from "./request.ts";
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
  interrupt(message: string): void;
}

export interface DeliveryContext {
  modelRequest: ModelRequest;
  attempt: Pick<Attempt<never>, "pause" | "resume">;
  meter: TokenMeter;
  /**
   * Writes the headers, which commits the response to this attempt.
   * @param length undefined if the response is streamed
   */
  begin: (length?: number) => ServerResponse;
}

export class StreamDelivery implements Delivery {
  readonly #context: DeliveryContext;
  readonly #records: RecordSplitter;
  #raw: ServerResponse | undefined;
  #complete = false;

  constructor(context: DeliveryContext) {
    this.#context = context;
    this.#records = new RecordSplitter(context.modelRequest.style);
  }

  push(chunk: Buffer): Failure | undefined {
    const data = this.#records.push(chunk);
    if (data === undefined) return undefined;
    const error = findErrorRecord(data, this.#context.modelRequest.style.errorStarts);
    if (error !== 0) this.#forward(error === -1 ? data : data.subarray(0, error));
    return error === -1
      ? undefined
      : classifyOllamaError(`sent an error in its stream: ${data.toString("utf8", error, error + 2_000)}`);
  }

  end(): Failure | undefined {
    // A request that only loads or unloads a model returns one record without a trailing newline.
    const rest = this.#records.flush();
    if (rest !== undefined && (this.#context.modelRequest.style.endsStream(rest) ?? this.#complete))
      this.#forward(rest);
    // Ollama ends a stream like this if a model repeats itself, and under /v1 also after a failure.
    if (!this.#complete)
      return { outcome: { kind: "inconclusive" }, cause: "its stream ended without the final record" };
    this.#raw?.end();
    return undefined;
  }

  interrupt(message: string): void {
    this.#raw?.end(this.#records.errorRecord(message));
  }

  #forward(data: Buffer): void {
    const { modelRequest, attempt, meter, begin } = this.#context;
    this.#raw ??= begin();
    this.#complete = modelRequest.style.endsStream(data) ?? this.#complete;
    meter.push(data);
    writeChunk(this.#raw, modelRequest.hidesUsage ? withoutUsage(data) : data, attempt);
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
  readonly #begin: DeliveryContext["begin"];
  readonly #status: number;
  readonly #fromNode: boolean;
  readonly #buffer = new ResponseBuffer();

  /** @param fromNode whether the backend's node generated the response, rather than the backend */
  constructor({ begin }: DeliveryContext, status: number, fromNode: boolean) {
    this.#begin = begin;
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
    const failure = (this.#fromNode ? nodeFailure : responseFailure)(this.#status, body.toString());
    if (failure === undefined) this.#begin(body.length).end(body);
    return failure;
  }

  interrupt(): void {
    // The response is sent in one piece or not at all.
  }
}
