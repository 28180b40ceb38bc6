/** One HTTP/2 connection to an endpoint, monitored by pings and closed when it is no longer needed. */
import { type ClientHttp2Session, connect } from "node:http2";
import { sharedLookup } from "../common/shared-lookup.ts";
import { runInSpan } from "../common/spans.ts";
import { InFlightList, type InFlightEntry } from "../common/in-flight.ts";

/** PEM certificates. Without `key` and `cert`, the client presents no certificate. */
export interface EtcdTls {
  ca?: Buffer;
  key?: Buffer;
  cert?: Buffer;
  minVersion?: "TLSv1.2" | "TLSv1.3";
  rejectUnauthorized?: boolean;
}

/** The interface through which a connection drives a call. */
export interface ConnectionCall {
  /** Set by the connection. */
  listEntry: InFlightEntry<ConnectionCall> | undefined;
  /** The connection is established. No data of the call has been sent before this. */
  onConnected(session: ClientHttp2Session): void;
  onConnectionLost(reason: string): void;
}

/** A new attempt resolves the address again and does not inherit TCP's growing backoff. */
const connectMilliseconds = 5_000;
/** etcd closes connections that ping more often, or that ping without an active call. */
const pingMilliseconds = 5_000;
const pongMilliseconds = 3_000;
/** Flow control window for a response. HTTP/2's default of 64 KB would stall large responses on every round trip. */
const windowBytes = 1024 * 1024;
/** HTTP/2 has 2^30 stream IDs for calls. A busy member would exhaust them within weeks. */
const maxCalls = 2 ** 29;

export class Connection {
  readonly endpoint: string;
  readonly #session: ClientHttp2Session;
  readonly #calls = new InFlightList<ConnectionCall>();
  #timer: NodeJS.Timeout;
  #callCount = 0;
  #ready = false;
  #retired = false;

  /** @param pings false for a server that closes connections that ping */
  constructor(endpoint: string, tls: EtcdTls | undefined, onEnd: (connection: Connection) => void, pings = true) {
    this.endpoint = endpoint;
    // The connection outlives the request that opens it.
    const session = runInSpan(undefined, () =>
      connect(endpoint, {
        lookup: sharedLookup,
        ...tls,
        settings: { enablePush: false, initialWindowSize: windowBytes },
        // In MB. The callers bound the number of calls.
        maxSessionMemory: 1024,
      }),
    );
    this.#session = session;
    this.#timer = this.#dropAfter(connectMilliseconds, "connecting timed out");
    session.on("error", (error: NodeJS.ErrnoException) => {
      // If a name has several addresses, the aggregate error has no message.
      this.drop(error.message === "" ? String(error.code) : error.message);
    });
    session.on("close", () => {
      this.drop("closed by the peer");
      onEnd(this);
    });
    // Not "connect", because a certificate can still be rejected after that event.
    session.once("remoteSettings", () => {
      if (session.destroyed) return;
      this.#ready = true;
      session.setLocalWindowSize(4 * windowBytes);
      if (pings) this.#schedulePing();
      else clearTimeout(this.#timer);
      for (const call of this.#calls.items) call.onConnected(session);
    });
  }

  /** Whether the connection accepts new calls. */
  get usable(): boolean {
    return !this.#retired && !this.#session.closed && !this.#session.destroyed;
  }

  add(call: ConnectionCall): void {
    if (this.#session.destroyed) {
      call.onConnectionLost("it was closed");
      return;
    }
    call.listEntry = this.#calls.add(call);
    if (this.#calls.size === 1) this.#session.ref();
    this.#callCount += 1;
    if (this.#callCount >= maxCalls) this.#retired = true;
    if (this.#ready) call.onConnected(this.#session);
  }

  /** A connection without calls does not keep the process alive. */
  remove({ listEntry }: ConnectionCall): void {
    if (listEntry === undefined) return;
    this.#calls.remove(listEntry);
    if (this.#calls.size > 0) return;
    if (this.#retired) this.drop("it is no longer needed");
    else this.#session.unref();
  }

  /** Drains the connection: it closes after its last in-flight call. */
  retire(): void {
    this.#retired = true;
    if (this.#calls.size === 0 || !this.#ready) this.drop("it was replaced by a new connection");
  }

  /** Closes immediately and fails all calls. */
  drop(reason: string): void {
    this.#retired = true;
    clearTimeout(this.#timer);
    for (const call of this.#calls.items) call.onConnectionLost(reason);
    this.#session.destroy();
  }

  #schedulePing(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (this.#session.destroyed) return;
      if (this.#calls.size === 0) {
        this.#schedulePing();
        return;
      }
      this.#timer = this.#dropAfter(pongMilliseconds, "a ping timed out");
      this.#session.ping((error) => {
        if (error === null) this.#schedulePing();
      });
    }, pingMilliseconds).unref();
  }

  #dropAfter(milliseconds: number, reason: string): NodeJS.Timeout {
    return setTimeout(() => {
      this.drop(reason);
    }, milliseconds).unref();
  }
}
