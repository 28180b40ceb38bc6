/**
 * gRPC calls on Node.js's HTTP/2. @grpc/grpc-js is not used, because its resolvers, balancers and filters are not needed
 * here and cost a member a sixth of its CPU time under load, plus 6 MB.
 */
import { type ClientHttp2Session, type ClientHttp2Stream, constants, type IncomingHttpHeaders } from "node:http2";
import { unescape } from "node:querystring";
import { Readable } from "node:stream";
import type { InFlightEntry } from "../common/in-flight.ts";
import { activeSpan, runInSpan, serverAttributes, traceCall } from "../common/spans.ts";
import type { Connection, ConnectionCall } from "./connection.ts";
import { GrpcError, status } from "./status.ts";
import { type Method, noBytes, Reader, Writer } from "./wire.ts";

/** Each message is prefixed by a compression flag (servers compress only on request) and its length. */
const prefixBytes = 5;

export interface CallTarget<Request, Response> {
  readonly connection: Connection;
  readonly method: Method<Request, Response>;
  /** Sent as headers. */
  readonly metadata: Readonly<Record<string, string>>;
}

interface Listener<Response> {
  message(response: Response): void;
  /** Called exactly once, as the last callback. */
  ended(error: GrpcError | undefined): void;
}

class Call<Request, Response> implements ConnectionCall {
  listEntry: InFlightEntry<ConnectionCall> | undefined;
  readonly #target: CallTarget<Request, Response>;
  /** Cleared at the end: a stream survives until a full GC and would otherwise retain all requests and responses. */
  #listener: Listener<Response> | undefined;
  #stream: ClientHttp2Stream | undefined;
  /** Data waiting for the connection. */
  readonly #unsent: [bytes: Buffer, last: boolean][] = [];
  /** The received parts of the next message. `#needed` is the number of bytes required to continue parsing. */
  #parts: Buffer[] = [];
  #length = 0;
  #needed = prefixBytes;
  #statusHeaders: IncomingHttpHeaders = {};

  constructor(target: CallTarget<Request, Response>, listener: Listener<Response>) {
    this.#target = target;
    this.#listener = listener;
  }

  get #isEnded(): boolean {
    return this.#listener === undefined;
  }

  start(): void {
    this.#target.connection.add(this);
  }

  send(request: Request, last: boolean): void {
    const writer = new Writer(prefixBytes);
    this.#target.method.write(writer, request);
    const bytes = writer.written;
    bytes[0] = 0;
    bytes.writeUInt32BE(bytes.length - prefixBytes, 1);
    this.#write(bytes, last);
  }

  onConnected(session: ClientHttp2Session): void {
    if (this.#isEnded) return;
    const { method, metadata } = this.#target;
    const headers = { ":method": "POST", ":path": method.path, "content-type": "application/grpc", te: "trailers" };
    // The server sent GOAWAY before the first call.
    if (session.closed || session.destroyed) {
      this.onConnectionLost("closed by the peer");
      return;
    }
    const stream = session.request(Object.assign(headers, metadata));
    this.#stream = stream;
    // A call that is rejected immediately has its status in the headers.
    const recordStatus = (received: IncomingHttpHeaders): void => {
      this.#statusHeaders = received;
    };
    const finish = (): void => {
      this.#finish();
    };
    stream.on("response", recordStatus).on("trailers", recordStatus);
    stream.on("data", (bytes: Buffer) => {
      this.#receive(bytes);
    });
    stream.on("end", finish).on("close", finish).on("error", finish);
    for (const [bytes, last] of this.#unsent.splice(0)) this.#write(bytes, last);
  }

  onConnectionLost(reason: string): void {
    const sent = this.#stream !== undefined;
    this.fail(status.UNAVAILABLE, `${sent ? "the connection was lost" : "there is no connection"}: ${reason}`, sent);
  }

  /** Fails the call locally and cancels it on the server. */
  fail(code: number, details: string, sent = true): void {
    if (this.#isEnded) return;
    this.#stream?.close(constants.NGHTTP2_CANCEL);
    this.#end(new GrpcError(this.#target.method.name, { code, details, sent }));
  }

  pause(): void {
    this.#stream?.pause();
  }

  resume(): void {
    this.#stream?.resume();
  }

  #write(bytes: Buffer, last: boolean): void {
    if (this.#stream === undefined) this.#unsent.push([bytes, last]);
    else if (!this.#stream.writable) return;
    else if (last) this.#stream.end(bytes);
    else this.#stream.write(bytes);
  }

  #receive(part: Buffer): void {
    this.#parts.push(part);
    this.#length += part.length;
    if (this.#length < this.#needed) return;
    let bytes = this.#parts.length === 1 ? part : Buffer.concat(this.#parts);
    for (;;) {
      this.#needed = prefixBytes + (bytes.length < prefixBytes ? 0 : bytes.readUInt32BE(1));
      if (bytes.length < this.#needed) break;
      this.#deliver(bytes.subarray(prefixBytes, this.#needed));
      bytes = bytes.length === this.#needed ? noBytes : bytes.subarray(this.#needed);
    }
    this.#parts = bytes.length === 0 ? [] : [bytes];
    this.#length = bytes.length;
  }

  #deliver(message: Buffer): void {
    if (this.#isEnded) return;
    let response: Response;
    try {
      response = this.#target.method.read(new Reader(message), message.length);
    } catch (error) {
      this.fail(status.INTERNAL, `cannot decode the response: ${(error as Error).message}`);
      return;
    }
    this.#listener?.message(response);
  }

  #finish(): void {
    if (this.#isEnded) return;
    const { "grpc-status": code, "grpc-message": message = "", ":status": httpStatus } = this.#statusHeaders;
    if (code === undefined && httpStatus !== undefined && Number(httpStatus) !== 200) {
      this.fail(status.UNAVAILABLE, `the response is not a gRPC response: its HTTP status is ${String(httpStatus)}`);
    } else if (code === undefined) this.fail(status.UNAVAILABLE, "the call was interrupted");
    else if (Number(code) !== status.OK) this.fail(Number(code), unescape(String(message)));
    else if (this.#length > 0) this.fail(status.INTERNAL, "the response ends in the middle of a message");
    else this.#end(undefined);
  }

  #end(error: GrpcError | undefined): void {
    const listener = this.#listener;
    this.#listener = undefined;
    // A stream is released only when both of its sides have ended.
    this.#stream?.resume();
    if (this.#stream?.writable === true) this.#stream.end();
    this.#target.connection.remove(this);
    listener?.ended(error);
  }
}

/**
 * Performs a unary call.
 * @throws GrpcError
 */
export function callUnary<Request, Response>(
  target: CallTarget<Request, Response>,
  request: Request,
  timeoutMilliseconds: number,
  signal: AbortSignal | undefined,
): Promise<Response> {
  if (activeSpan() === undefined) return sendUnary(target, request, timeoutMilliseconds, signal);
  const name = target.method.path.slice(1);
  return traceCall(
    () => ({
      name,
      attributes: { "rpc.system.name": "grpc", "rpc.method": name, ...serverAttributes(target.connection.endpoint) },
    }),
    (headers) =>
      sendUnary({ ...target, metadata: { ...target.metadata, ...headers } }, request, timeoutMilliseconds, signal),
  );
}

function sendUnary<Request, Response>(
  target: CallTarget<Request, Response>,
  request: Request,
  timeoutMilliseconds: number,
  signal: AbortSignal | undefined,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    let result: Response | undefined;
    const call = new Call(target, {
      message: (response) => {
        result = response;
      },
      ended: (error) => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", cancel);
        if (error === undefined && result !== undefined) resolve(result);
        else reject(error ?? new GrpcError(target.method.name, { code: status.INTERNAL, details: "no response" }));
      },
    });
    call.send(request, true);
    const timer = setTimeout(() => {
      call.fail(status.DEADLINE_EXCEEDED, `no response within ${timeoutMilliseconds} ms`);
    }, timeoutMilliseconds);
    const cancel = (): void => {
      call.fail(status.CANCELLED, "the call was cancelled");
    };
    if (signal?.aborted === true) {
      cancel();
      return;
    }
    signal?.addEventListener("abort", cancel);
    call.start();
  });
}

/** A bidirectional streaming call. Failures are emitted as an `error` event with an {@link GrpcError}. */
export class StreamingCall<Request, Response> extends Readable {
  readonly #call: Call<Request, Response>;

  constructor(target: CallTarget<Request, Response>) {
    super({ objectMode: true });
    this.#call = new Call(target, {
      message: (response) => {
        if (!this.push(response)) this.#call.pause();
      },
      ended: (error) => {
        if (error === undefined) this.push(null);
        else this.destroy(error);
      },
    });
    runInSpan(undefined, () => {
      this.#call.start();
    });
  }

  write(request: Request, last = false): void {
    this.#call.send(request, last);
  }

  /** Fails the call with the code CANCELLED. */
  cancel(): void {
    this.#call.fail(status.CANCELLED, "the call was cancelled");
  }

  override _read(): void {
    this.#call.resume();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.cancel();
    done(error);
  }
}
