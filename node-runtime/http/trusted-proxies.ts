/** Decides whose X-Forwarded-For is trusted: the configured networks, and the current addresses of configured hostnames. */
import { lookup } from "node:dns/promises";
import type { IncomingHttpHeaders } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import type { FastifyInstance } from "fastify";
import { Loop } from "../common/loop.ts";
import { withTimeout } from "../common/phases.ts";
import { createNetworkCheck, type NetworkCheck } from "../common/networks.ts";
import { retryLater } from "./problem.ts";

/** Container addresses are reused, so an address that no longer resolves loses trust within seconds. */
const refreshMilliseconds = 5_000;
/** If a name no longer exists, its last addresses stay trusted for this long. If DNS fails, they stay until it responds. */
const maxStaleMs = 10_000;
const lookupTimeoutMs = 2_000;
/** The pause between two lookups that unknown addresses trigger. */
const lookupIntervalMs = 100;
/** Untrusted addresses are cached, so that they wait for a lookup once and not on every request. */
const maxUntrusted = 1_000;

/**
 * Returns all addresses of a name.
 * @throws if it has none or the lookup fails
 */
export type DnsLookup = (name: string) => Promise<readonly string[]>;

const systemLookup: DnsLookup = async (name) =>
  (await lookup(name, { all: true })).map(({ address }) => address.replace(/%.*$/, ""));

interface ForwardedRequest {
  headers: IncomingHttpHeaders;
  socket: { remoteAddress?: string | undefined };
}

export class TrustedProxies {
  #networks: readonly string[] = [];
  readonly #resolved = new Map<string, { addresses: readonly string[]; at: number }>();
  readonly #dnsLookup: DnsLookup;
  readonly #now: () => number;
  /** Lookups that are still pending after their timeout. A second one for the same name would also hang. */
  readonly #pending = new Map<string, Promise<readonly string[]>>();
  readonly #untrusted = new Map<string, number>();
  readonly #loop: Loop;
  #trusted: NetworkCheck = () => false;
  /** Whether the latest lookup of some name ended without a result. */
  #isIncomplete = false;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(entries: readonly string[], now: () => number, dnsLookup = systemLookup) {
    this.#now = now;
    this.#dnsLookup = dnsLookup;
    this.#loop = Loop.every(refreshMilliseconds, () => this.refresh());
    this.configure(entries);
  }

  /** Whether the trusted addresses can change between two reloads. */
  get hasNames(): boolean {
    return this.#resolved.size > 0;
  }

  /** Replaces the entries. A name that stays keeps its addresses. */
  configure(entries: readonly string[]): void {
    this.#networks = entries.filter((entry) => entry.includes("/"));
    const names = entries.filter((entry) => !entry.includes("/"));
    for (const name of this.#resolved.keys()) if (!names.includes(name)) this.#resolved.delete(name);
    for (const name of names) this.#resolved.set(name, this.#resolved.get(name) ?? { addresses: [], at: 0 });
    this.#untrusted.clear();
    this.#updateTrusted();
    void this.refresh();
  }

  trusts(address: string): boolean {
    return this.#trusted(address);
  }

  /**
   * Resolves once it is known whether a forwarded request comes from a proxy, or returns undefined if that is already known.
   * A new address waits for a lookup that starts after its request, because one in progress may miss it.
   * @throws ApiProblem (as a rejection) if DNS fails, because a proxy must not be mistaken for a client
   */
  verify({ headers, socket }: ForwardedRequest): Promise<void> | undefined {
    const { remoteAddress: address } = socket;
    if (headers["x-forwarded-for"] === undefined || address === undefined || this.trusts(address)) return undefined;
    if ((this.#untrusted.get(address) ?? 0) > this.#now()) return undefined;
    return this.refresh().then(() => {
      if (this.trusts(address)) return;
      if (this.#isIncomplete) {
        const detail = `cannot tell whether ${address} is in api.trusted_proxies, because a DNS lookup failed`;
        throw retryLater("not-ready", detail);
      }
      if (this.#untrusted.size >= maxUntrusted) this.#untrusted.clear();
      this.#untrusted.set(address, this.#now() + refreshMilliseconds);
    });
  }

  /** Starts a fresh lookup of all names. Calls made during a lookup share the next one. Never rejects. */
  refresh(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    if (this.#running === undefined) return this.#start();
    this.#next = this.#running
      .then(() => delay(lookupIntervalMs))
      .then(() => {
        this.#next = undefined;
        return this.#start();
      });
    return this.#next;
  }

  close(): void {
    void this.#loop.close();
  }

  #start(): Promise<void> {
    const running = this.#resolveAll().finally(() => {
      if (this.#running === running) this.#running = undefined;
    });
    this.#running = running;
    return running;
  }

  #resolve(name: string): Promise<readonly string[]> {
    const existing = this.#pending.get(name);
    if (existing !== undefined) return existing;
    const pending = this.#dnsLookup(name).finally(() => this.#pending.delete(name));
    this.#pending.set(name, pending);
    return pending;
  }

  async #resolveAll(): Promise<void> {
    let isIncomplete = false;
    await Promise.all(
      // Entries are updated in place, so that a lookup does not bring back a name that a reload has removed.
      [...this.#resolved].map(async ([name, entry]) => {
        try {
          entry.addresses = await withTimeout(this.#resolve(name), lookupTimeoutMs);
          entry.at = this.#now();
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== "ENOTFOUND") isIncomplete = true;
          else if (entry.at + maxStaleMs <= this.#now()) entry.addresses = [];
        }
      }),
    );
    this.#isIncomplete = isIncomplete;
    this.#updateTrusted();
  }

  #updateTrusted(): void {
    const all = [...this.#networks, ...[...this.#resolved.values()].flatMap(({ addresses }) => addresses)];
    this.#trusted = all.length === 0 ? () => false : createNetworkCheck(all);
  }
}

/** Pins the client address of each request before anything reads it, so that later lookups cannot change it. */
export function registerTrustedProxies(app: FastifyInstance, proxies: TrustedProxies): void {
  app.addHook("onRequest", (request, _reply, done) => {
    if (!proxies.hasNames) {
      done();
      return;
    }
    const pinAddress = (): void => {
      Object.defineProperty(request, "ip", { value: request.ip, configurable: true });
      done();
    };
    const verifying = proxies.verify(request.raw);
    if (verifying === undefined) pinAddress();
    else verifying.then(pinAddress, request.routeOptions.config.always === true ? pinAddress : done);
  });
  app.addHook("onClose", (_app, done) => {
    proxies.close();
    done();
  });
}
