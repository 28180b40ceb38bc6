/** Per-key rate limits, such as per client address, in bounded memory. */
import { isIPv6 } from "node:net";
import { ApiProblem } from "../problem.ts";

/** Allows a burst of `burst` requests and a sustained rate of `perSecond`. */
export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  #tokens: number;
  #at: number;

  constructor(perSecond: number, burst: number, now: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
    this.#at = now;
  }

  /**
   * Takes one token.
   * @returns 0 if the request may proceed, otherwise the milliseconds until one may
   */
  take(now: number): number {
    const wait = this.wait(now);
    if (wait === 0) this.#tokens -= 1;
    return wait;
  }

  /** Returns the same as {@link take} without taking a token. */
  wait(now: number): number {
    this.#tokens = Math.min(this.#burst, this.#tokens + ((now - this.#at) / 1000) * this.#perSecond);
    this.#at = now;
    return this.#tokens >= 1 ? 0 : Math.ceil(((1 - this.#tokens) / this.#perSecond) * 1000);
  }

  refund(): void {
    this.#tokens += 1;
  }
}

export interface BucketLimits {
  perSecond: number;
  burst: number;
}

/** The table retains between this many names and twice as many. */
const defaultSize = 16_384;

/**
 * Keeps two generations. A name that is used moves to the young one; when that is full, the old one is dropped. An evicted
 * name restarts with a full burst, so a client with more than `size` addresses can evade the limit.
 */
export class BucketTable {
  readonly #limits: BucketLimits;
  readonly #size: number;
  #young = new Map<string, TokenBucket>();
  #old = new Map<string, TokenBucket>();

  constructor(limits: BucketLimits, size = defaultSize) {
    this.#limits = limits;
    this.#size = size;
  }

  get size(): number {
    return this.#young.size + this.#old.size;
  }

  /**
   * Takes one token.
   * @returns 0 if the request may proceed, otherwise the milliseconds until one may
   */
  take(name: string, now: number): number {
    return this.getBucket(name, now).take(now);
  }

  getBucket(name: string, now: number): TokenBucket {
    const existing = this.#young.get(name);
    if (existing !== undefined) return existing;
    const bucket = this.#old.get(name) ?? new TokenBucket(this.#limits.perSecond, this.#limits.burst, now);
    this.#old.delete(name);
    if (this.#young.size >= this.#size) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(name, bucket);
    return bucket;
  }
}

/** Returns the rate limit key of an address. For IPv6 that is the /64, in which a client can use any address. */
export function toRateLimitKey(address: string): string {
  if (!address.includes(":") || address.startsWith("::ffff:") || !isIPv6(address)) return address;
  const [head = "", tail] = (address.split("%")[0] ?? "").split("::");
  const groups = head === "" ? [] : head.split(":");
  if (tail !== undefined) {
    const last = tail === "" ? [] : tail.split(":");
    while (groups.length + last.length < 8) groups.push("0");
    groups.push(...last);
  }
  return `${groups
    .slice(0, 4)
    .map((group) => Number.parseInt(group, 16).toString(16))
    .join(":")}::/64`;
}

export function tooManyRequests(detail: string, waitMilliseconds: number): ApiProblem {
  const headers = { "retry-after": String(Math.max(1, Math.ceil(waitMilliseconds / 1000))) };
  return new ApiProblem("too-many-requests", detail, { headers });
}
