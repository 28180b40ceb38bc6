/** A cheap HTTP/1.1 keep-alive connection: one request at a time, and only the parsing that the load generator needs. */
import { connect, type Socket } from "node:net";

export interface ExchangeResult {
  /** 0 if no response arrived. */
  status: number;
  /** `cut`: the connection closed during the response. `broken`: it closed before the response. */
  how: "whole" | "cut" | "broken";
  hasRetryAfter: boolean;
}

export interface ResponseListener {
  /** Receives part of the response body, including any chunked framing. */
  part?: (bytes: Buffer) => void;
  ended: (ended: ExchangeResult) => void;
}

const emptyBuffer = Buffer.alloc(0);
const lastChunk = Buffer.from("0\r\n\r\n");

export class Connection {
  readonly #socket: Socket;
  readonly #onClosed: (connection: Connection) => void;
  #listener: ResponseListener | undefined;
  #head = "";
  #inBody = false;
  #status = 0;
  /** Body bytes still expected. Undefined if the body is chunked or ends with the connection. */
  #remaining: number | undefined;
  #chunked = false;
  #closes = false;
  #hasRetryAfter = false;
  /** The last bytes of a chunked body. */
  #tail: Buffer = emptyBuffer;

  /** @param onClosed called once, when the connection can no longer be reused */
  constructor(port: number, onClosed: (connection: Connection) => void) {
    this.#onClosed = onClosed;
    this.#socket = connect({ port, host: "127.0.0.1", noDelay: true });
    this.#socket.on("data", (bytes: Buffer) => {
      this.#receive(bytes);
    });
    this.#socket.on("error", () => undefined);
    this.#socket.on("close", () => {
      this.#onClosed(this);
      const endsBody = this.#inBody && !this.#chunked && this.#remaining === undefined;
      this.#end(endsBody ? "whole" : this.#inBody ? "cut" : "broken");
    });
  }

  send(request: Buffer | string, listener: ResponseListener): void {
    this.#listener = listener;
    this.#head = "";
    this.#inBody = false;
    this.#status = 0;
    this.#socket.write(request);
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #receive(bytes: Buffer): void {
    if (this.#inBody) {
      this.#body(bytes);
      return;
    }
    this.#head += bytes.toString("latin1");
    const end = this.#head.indexOf("\r\n\r\n");
    if (end < 0) return;
    const head = this.#head.slice(0, end).toLowerCase();
    const rest = bytes.subarray(bytes.length - (this.#head.length - end - 4));
    this.#head = "";
    this.#status = Number(head.slice(9, 12));
    const length = /\r\ncontent-length: *(\d+)/.exec(head)?.[1];
    this.#remaining = length === undefined ? undefined : Number(length);
    this.#chunked = head.includes("\r\ntransfer-encoding: chunked");
    this.#closes = head.includes("\r\nconnection: close");
    this.#hasRetryAfter = head.includes("\r\nretry-after:");
    this.#tail = emptyBuffer;
    this.#inBody = true;
    this.#body(rest);
  }

  #body(bytes: Buffer): void {
    if (bytes.length > 0) this.#listener?.part?.(bytes);
    if (this.#remaining !== undefined) {
      this.#remaining -= bytes.length;
      if (this.#remaining <= 0) this.#end("whole");
    } else if (this.#chunked) {
      // Only one response is ever in flight, so the last chunk is at the end.
      this.#tail =
        bytes.length >= lastChunk.length ? bytes.subarray(-5) : Buffer.concat([this.#tail, bytes]).subarray(-5);
      if (this.#tail.equals(lastChunk)) this.#end("whole");
    }
  }

  #end(how: ExchangeResult["how"]): void {
    const listener = this.#listener;
    if (listener === undefined) return;
    this.#listener = undefined;
    this.#inBody = false;
    if (this.#closes) {
      this.#onClosed(this);
      this.#socket.destroy();
    }
    listener.ended({ status: this.#status, how, hasRetryAfter: this.#hasRetryAfter });
  }
}
