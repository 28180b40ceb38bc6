/** Delivers one attempt's response to the client: a stream record by record, any other response buffered. */
import type { ServerResponse } from "node:http";
import { passOn } from "./answer.ts";
import { type Attempt, Collector } from "./attempt.ts";
import { Base64Vectors } from "./embeddings.ts";
import { answerFailure, type Failure, nodeFailure, saidFailure } from "./failure.ts";
import { errorRecordIn, Records, withoutUsage } from "./records.ts";
import type { ModelRequest } from "./request.ts";
import type { TokenMeter } from "./tokens.ts";

export interface Delivery {
  /** Handles a chunk of the backend's response. */
  push(chunk: Buffer): Failure | undefined;
  /** Handles the end of the backend's response. @returns undefined if it was delivered to the client */
  end(): Failure | undefined;
  /** Ends a response that has started, so that no client mistakes it for a complete one. */
  cut(message: string): void;
}

export interface DeliveryParts {
  asked: ModelRequest;
  attempt: Pick<Attempt<never>, "pause" | "resume">;
  meter: TokenMeter;
  /** Writes the headers, which commits the response to this attempt. @param length undefined if the response is streamed */
  begin: (length?: number) => ServerResponse;
}

export class StreamDelivery implements Delivery {
  readonly #parts: DeliveryParts;
  readonly #records: Records;
  #raw: ServerResponse | undefined;
  #whole = false;

  constructor(parts: DeliveryParts) {
    this.#parts = parts;
    this.#records = new Records(parts.asked.style);
  }

  push(chunk: Buffer): Failure | undefined {
    const data = this.#records.push(chunk);
    if (data === undefined) return undefined;
    const error = errorRecordIn(data, this.#parts.asked.style.errorStart);
    if (error !== 0) this.#pass(error === -1 ? data : data.subarray(0, error));
    return error === -1 ? undefined : saidFailure(`said in its stream: ${data.toString("utf8", error, error + 2_000)}`);
  }

  end(): Failure | undefined {
    // A request that only loads or unloads a model returns one record without a trailing newline.
    const rest = this.#records.rest();
    if (rest !== undefined && (this.#parts.asked.style.endsIn(rest) ?? this.#whole)) this.#pass(rest);
    // Ollama ends a stream like this if a model repeats itself, and under /v1 also after a failure.
    if (!this.#whole) return { outcome: { kind: "doubtful" }, cause: "its stream ended without the last record" };
    this.#raw?.end();
    return undefined;
  }

  cut(message: string): void {
    this.#raw?.end(this.#records.cut(message));
  }

  #pass(data: Buffer): void {
    const { asked, attempt, meter, begin } = this.#parts;
    this.#raw ??= begin();
    this.#whole = asked.style.endsIn(data) ?? this.#whole;
    meter.push(data);
    passOn(this.#raw, asked.hidesUsage ? withoutUsage(data) : data, attempt);
  }
}

/** Buffers the response, so that an interrupted one can be retried elsewhere. A large response is streamed instead. */
export class WholeDelivery implements Delivery {
  readonly #parts: DeliveryParts;
  readonly #collected = new Collector();
  readonly #vectors: Base64Vectors | undefined;
  #raw: ServerResponse | undefined;

  constructor(parts: DeliveryParts) {
    this.#parts = parts;
    this.#vectors = parts.asked.base64 ? new Base64Vectors() : undefined;
  }

  push(chunk: Buffer): undefined {
    this.#take(this.#vectors?.push(chunk) ?? chunk);
  }

  end(): undefined {
    if (this.#vectors !== undefined) this.#take(this.#vectors.rest());
    if (this.#raw !== undefined) {
      this.#raw.end();
      return;
    }
    const body = this.#collected.bytes();
    this.#parts.meter.push(body);
    this.#parts.begin(body.length).end(body);
  }

  cut(): void {
    this.#raw?.destroy();
  }

  #take(chunk: Buffer): void {
    if (this.#raw === undefined && this.#collected.push(chunk)) return;
    const data = this.#raw === undefined ? this.#collected.bytes() : chunk;
    this.#raw ??= this.#parts.begin();
    this.#parts.meter.push(data);
    passOn(this.#raw, data, this.#parts.attempt);
  }
}

/** An error response. The client receives it only if it concerns the request. */
export class ErrorDelivery implements Delivery {
  readonly #begin: DeliveryParts["begin"];
  readonly #status: number;
  readonly #ofNode: boolean;
  readonly #collected = new Collector();

  /** @param ofNode whether the backend's node generated the response, rather than the backend */
  constructor({ begin }: DeliveryParts, status: number, ofNode: boolean) {
    this.#begin = begin;
    this.#status = status;
    this.#ofNode = ofNode;
  }

  push(chunk: Buffer): Failure | undefined {
    return this.#collected.push(chunk) ? undefined : { outcome: { kind: "doubtful" }, cause: "a very long error" };
  }

  end(): Failure | undefined {
    const body = this.#collected.bytes();
    const failure = (this.#ofNode ? nodeFailure : answerFailure)(this.#status, body.toString());
    if (failure === undefined) this.#begin(body.length).end(body);
    return failure;
  }

  cut(): void {
    // The response is sent in one piece or not at all.
  }
}
