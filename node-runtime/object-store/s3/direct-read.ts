/**
 * Reads an object of a known size from the socket straight into its buffer. An HTTP client would allocate and copy each chunk,
 * which is most of the CPU time of a download. This reader accepts only the ordinary response, and the caller must leave all
 * other cases to the SDK. The caller must also verify the content.
 */
import { connect, isIP, type OnReadOpts, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { sharedLookup } from "../../common/shared-lookup.ts";

/** A GET request as the SDK has signed it. */
export interface SignedRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number | undefined;
  /** The path and the query. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
}

interface Read {
  readonly body: Buffer;
  readonly resolve: (isComplete: boolean) => void;
  /** Undefined until the response headers are complete. */
  received?: number;
  keepsAlive?: boolean;
}

const maxHeadBytes = 16 * 1024;
/** Limits both a stalled read and an unused connection. Many servers close one after 5 s. */
const silenceMilliseconds = 4_000;

/** By origin. */
const idleConnections = new Map<string, Set<Connection>>();

/**
 * Fills `body` with the response. After a failure, the socket may still write to it, so it must not be reused.
 * @returns whether the response had the status 200 and exactly that size
 */
export function readDirectly(request: SignedRequest, body: Buffer): Promise<boolean> {
  const origin = `${request.protocol}//${request.hostname}:${request.port ?? ""}`;
  const idle = idleConnections.get(origin) ?? new Set();
  idleConnections.set(origin, idle);
  const connection = [...idle].at(-1) ?? new Connection(request, idle);
  return connection.read(request, body);
}

class Connection {
  readonly #socket: Socket;
  readonly #idle: Set<Connection>;
  readonly #head = Buffer.allocUnsafeSlow(maxHeadBytes);
  #headLength = 0;
  #read: Read | undefined;

  /** @param idle the pool that contains this connection between its reads */
  constructor({ protocol, hostname, port }: SignedRequest, idle: Set<Connection>) {
    const onread: OnReadOpts = {
      buffer: () => this.#getFreeSpace(),
      callback: (length) => {
        if (!this.#receive(length)) this.#close();
        return true;
      },
    };
    const host = hostname.replace(/^\[|\]$/g, "");
    const options = { host, lookup: sharedLookup, onread };
    const close = (): void => {
      this.#close();
    };
    this.#idle = idle;
    this.#socket =
      protocol === "https:"
        ? connectTls({ ...options, port: port ?? 443, ...(isIP(host) === 0 && { servername: host }) })
        : connect({ ...options, port: port ?? 80 });
    this.#socket.setNoDelay().setTimeout(silenceMilliseconds);
    for (const event of ["error", "end", "close", "timeout"]) this.#socket.on(event, close);
  }

  read({ target, headers }: SignedRequest, body: Buffer): Promise<boolean> {
    const lines = [`GET ${target} HTTP/1.1`, ...Object.entries(headers).map(([name, value]) => `${name}: ${value}`)];
    return new Promise((resolve) => {
      this.#idle.delete(this);
      this.#read = { body, resolve };
      if (lines.some((line) => /[^ -~]/.test(line))) this.#close();
      else this.#socket.write(`${lines.join("\r\n")}\r\n\r\n`);
    });
  }

  /** The socket calls this after each read, so the start of a response always arrives in `#head`. */
  #getFreeSpace(): Buffer {
    const read = this.#read;
    return read?.received === undefined ? this.#head.subarray(this.#headLength) : read.body.subarray(read.received);
  }

  /** @returns whether the connection is still usable */
  #receive(length: number): boolean {
    const read = this.#read;
    if (read === undefined) return false;
    if (read.received !== undefined) read.received += length;
    else if (!this.#receiveHead(read, length)) return false;
    if (read.received !== read.body.length) return true;
    this.#read = undefined;
    this.#idle.add(this);
    read.resolve(true);
    return read.keepsAlive === true;
  }

  /** @returns whether the response is acceptable so far */
  #receiveHead(read: Read, length: number): boolean {
    this.#headLength += length;
    const bytes = this.#head.subarray(0, this.#headLength);
    const end = bytes.indexOf("\r\n\r\n");
    if (end === -1) return bytes.length < maxHeadBytes;
    const [status = "", ...fields] = bytes.toString("latin1", 0, end).toLowerCase().split("\r\n");
    const getField = (name: string): string =>
      fields.flatMap((field) => (field.startsWith(`${name}:`) ? field.slice(name.length + 1).trim() : [])).join();
    const start = bytes.subarray(end + 4);
    const hasSize = getField("content-length") === String(read.body.length) && getField("transfer-encoding") === "";
    if (!/^http\/1\.1 200\b/.test(status) || !hasSize || start.length > read.body.length) return false;
    read.received = start.copy(read.body);
    read.keepsAlive = !getField("connection").includes("close");
    this.#headLength = 0;
    return true;
  }

  #close(): void {
    this.#read?.resolve(false);
    this.#read = undefined;
    this.#headLength = 0;
    this.#idle.delete(this);
    this.#socket.destroy();
  }
}
