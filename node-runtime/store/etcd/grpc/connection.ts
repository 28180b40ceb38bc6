/** One HTTP/2 connection to an endpoint: made, watched by pings, and ended when it is needed no more. */
import { type ClientHttp2Session, connect } from "node:http2";
import { InFlight, type Place } from "../../../common/in-flight.ts";

/** Certificates in PEM. Without a key and a certificate the client shows none. */
export interface EtcdTls {
  ca?: Buffer;
  key?: Buffer;
  cert?: Buffer;
}

/** A call, as its connection sees it. */
export interface Passenger {
  /** Set by the connection. */
  place: Place<Passenger> | undefined;
  /** The connection stands; before this nothing of the call has left. */
  board(session: ClientHttp2Session): void;
  lose(why: string): void;
}

/** A new attempt asks for the address again, and doesn't inherit the growing pauses of TCP. */
const connectMilliseconds = 5_000;
/** etcd ends connections that ping more often, or without a call. */
const pingMilliseconds = 5_000;
const pongMilliseconds = 3_000;
/** Bytes of an answer that may be on their way; HTTP/2's usual 64 KB make large ones wait for each round trip. */
const windowBytes = 1024 * 1024;
/** HTTP/2 has 2^30 numbers for calls: a busy member would use them up within weeks. */
const mostCalls = 2 ** 29;

export class Connection {
  readonly #session: ClientHttp2Session;
  readonly #calls = new InFlight<Passenger>();
  #timer: NodeJS.Timeout;
  #made = 0;
  #ready = false;
  #retired = false;

  constructor(endpoint: string, tls: EtcdTls | undefined, onEnd: (connection: Connection) => void) {
    const session = connect(endpoint, {
      ...tls,
      settings: { enablePush: false, initialWindowSize: windowBytes },
      // In MB. Calls are bounded by those who make them.
      maxSessionMemory: 1024,
    });
    this.#session = session;
    this.#timer = this.#dropAfter(connectMilliseconds, "it was not made in time");
    session.on("error", (error: NodeJS.ErrnoException) => {
      // Where a name has several addresses, the error of them all has no message.
      this.drop(error.message === "" ? String(error.code) : error.message);
    });
    session.on("close", () => {
      this.drop("the other side has closed it");
      onEnd(this);
    });
    // Not "connect": a certificate is refused only after that.
    session.once("remoteSettings", () => {
      if (session.destroyed) return;
      this.#ready = true;
      session.setLocalWindowSize(4 * windowBytes);
      this.#pingLater();
      for (const call of this.#calls.items) call.board(session);
    });
  }

  /** Whether it takes new calls. */
  get usable(): boolean {
    return !this.#retired && !this.#session.closed && !this.#session.destroyed;
  }

  add(call: Passenger): void {
    if (this.#session.destroyed) {
      call.lose("it was closed");
      return;
    }
    call.place = this.#calls.add(call);
    if (this.#calls.size === 1) this.#session.ref();
    this.#made += 1;
    if (this.#made >= mostCalls) this.#retired = true;
    if (this.#ready) call.board(this.#session);
  }

  /** Without calls it doesn't keep the process alive. */
  remove({ place }: Passenger): void {
    if (place === undefined) return;
    this.#calls.remove(place);
    if (this.#calls.size > 0) return;
    if (this.#retired) this.drop("it is not needed");
    else this.#session.unref();
  }

  /** Ends with the last of the calls that are under way. */
  retire(): void {
    this.#retired = true;
    if (this.#calls.size === 0 || !this.#ready) this.drop("another one takes its place");
  }

  /** Ends now, and its calls fail. */
  drop(why: string): void {
    this.#retired = true;
    clearTimeout(this.#timer);
    for (const call of this.#calls.items) call.lose(why);
    this.#session.destroy();
  }

  #pingLater(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (this.#session.destroyed) return;
      if (this.#calls.size === 0) {
        this.#pingLater();
        return;
      }
      this.#timer = this.#dropAfter(pongMilliseconds, "a ping was not answered");
      this.#session.ping((error) => {
        if (error === null) this.#pingLater();
      });
    }, pingMilliseconds).unref();
  }

  #dropAfter(milliseconds: number, why: string): NodeJS.Timeout {
    return setTimeout(() => {
      this.drop(why);
    }, milliseconds).unref();
  }
}
