/** Decides whose X-Forwarded-For is trusted: the configured networks, and the current addresses of configured hostnames. */
import { lookup } from "node:dns/promises";
import type { IncomingHttpHeaders } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import type { FastifyInstance } from "fastify";
import { createNetworkCheck, type NetworkCheck } from "../common/networks.ts";

/** Container addresses are reused, so an address that no longer resolves loses trust within seconds. */
const refreshMilliseconds = 5_000;
/** If DNS fails, a name's last addresses stay trusted for this long. */
const keptMilliseconds = 10_000;
const lookUpMilliseconds = 2_000;
/** The pause between two lookups that unknown addresses trigger. */
const pauseMilliseconds = 100;
/** Untrusted addresses are cached, so that they wait for a lookup once and not on every request. */
const strangersLimit = 1_000;

/** Returns all addresses of a name. @throws if it has none or the lookup fails */
export type LookUp = (name: string) => Promise<readonly string[]>;

const systemLookUp: LookUp = async (name) =>
  (await lookup(name, { all: true })).map(({ address }) => address.replace(/%.*$/, ""));

interface ForwardedRequest {
  headers: IncomingHttpHeaders;
  socket: { remoteAddress?: string | undefined };
}

export class TrustedProxies {
  readonly #networks: readonly string[];
  readonly #found: Map<string, { addresses: readonly string[]; at: number }>;
  readonly #lookUp: LookUp;
  readonly #now: () => number;
  /** Lookups that are still pending after their timeout. A second one for the same name would also hang. */
  readonly #asked = new Map<string, Promise<readonly string[]>>();
  readonly #strangers = new Map<string, number>();
  readonly #timer: NodeJS.Timeout;
  #trusted: NetworkCheck;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(entries: readonly string[], now: () => number, lookUp = systemLookUp) {
    this.#networks = entries.filter((entry) => entry.includes("/"));
    this.#found = new Map(
      entries.filter((entry) => !entry.includes("/")).map((name) => [name, { addresses: [], at: 0 }]),
    );
    this.#trusted = createNetworkCheck(this.#networks);
    this.#now = now;
    this.#lookUp = lookUp;
    this.#timer = setInterval(() => void this.refresh(), refreshMilliseconds);
    this.#timer.unref();
    void this.refresh();
  }

  /** Whether an address currently belongs to a trusted proxy. */
  trusts(address: string): boolean {
    return this.#trusted(address);
  }

  /**
   * Resolves once it is known whether a forwarded request comes from a proxy, or returns undefined if that is already known.
   * A new address waits for a lookup that starts after its request, because one in progress may miss it.
   */
  settle({ headers, socket }: ForwardedRequest): Promise<void> | undefined {
    const { remoteAddress: address } = socket;
    if (headers["x-forwarded-for"] === undefined || address === undefined || this.trusts(address)) return undefined;
    if ((this.#strangers.get(address) ?? 0) > this.#now()) return undefined;
    return this.refresh().then(() => {
      if (this.trusts(address)) return;
      if (this.#strangers.size >= strangersLimit) this.#strangers.clear();
      this.#strangers.set(address, this.#now() + refreshMilliseconds);
    });
  }

  /** Starts a fresh lookup of all names. Calls made during a lookup share the next one. Never rejects. */
  refresh(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    if (this.#running === undefined) return this.#start();
    this.#next = this.#running
      .then(() => delay(pauseMilliseconds))
      .then(() => {
        this.#next = undefined;
        return this.#start();
      });
    return this.#next;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #start(): Promise<void> {
    const running = this.#lookAllUp().finally(() => {
      if (this.#running === running) this.#running = undefined;
    });
    this.#running = running;
    return running;
  }

  #ask(name: string): Promise<readonly string[]> {
    const known = this.#asked.get(name);
    if (known !== undefined) return known;
    const asked = this.#lookUp(name).finally(() => this.#asked.delete(name));
    this.#asked.set(name, asked);
    return asked;
  }

  async #lookAllUp(): Promise<void> {
    const limit = new AbortController();
    const late = delay(lookUpMilliseconds, undefined, { signal: limit.signal, ref: false }).then(() => {
      throw new Error("the look-up takes too long");
    });
    late.catch(() => undefined);
    await Promise.all(
      [...this.#found].map(async ([name, before]) => {
        try {
          this.#found.set(name, { addresses: await Promise.race([this.#ask(name), late]), at: this.#now() });
        } catch {
          if (before.at + keptMilliseconds <= this.#now()) this.#found.set(name, { addresses: [], at: before.at });
        }
      }),
    );
    limit.abort();
    this.#trusted = createNetworkCheck([
      ...this.#networks,
      ...[...this.#found.values()].flatMap(({ addresses }) => addresses),
    ]);
  }
}

/** Pins the client address of each request before anything reads it, so that later lookups cannot change it. */
export function followProxies(app: FastifyInstance, proxies: TrustedProxies): void {
  app.addHook("onRequest", (request, _reply, done) => {
    const settle = (): void => {
      Object.defineProperty(request, "ip", { value: request.ip });
      done();
    };
    const settling = proxies.settle(request.raw);
    if (settling === undefined) settle();
    else void settling.then(settle);
  });
  app.addHook("onClose", (_app, done) => {
    proxies.close();
    done();
  });
}
