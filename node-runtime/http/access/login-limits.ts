/**
 * Rate limits for failed logins. Each node enforces its share of the cluster's hourly limit locally, so users can log in
 * without a quorum and attackers cause no writes to the store.
 *
 * - An account may fail 100 times an hour in total. A fifth of that is reserved for addresses that its user has logged in
 *   from, so guessing cannot lock the user out. Only a client at such an address could infer that the user exists.
 * - One address gets half of an account's unreserved share, so it cannot exhaust that alone.
 * - One address may fail 50 times in a burst across all usernames, then once every six seconds.
 *
 * In an office behind one address, a person who keeps failing on one account is throttled before half of the 50 is used.
 * Throttled attempts do not count, so the others can still log in. The whole office is throttled only if many usernames are
 * tried, until six seconds after that stops.
 */
import type { ApiProblem } from "../problem.ts";
import { type BucketLimits, BucketTable, toRateLimitKey, tooManyRequests, type TokenBucket } from "./rate-limits.ts";

const failuresPerHour = 100;
const knownAddressShare = 0.2;
const addressLimits: BucketLimits = { perSecond: 1 / 6, burst: 50 };

/** Half as a burst, half over the hour. Each node allows at least one attempt, so over ten nodes allow slightly more. */
function hourlyLimits(failures: number): BucketLimits {
  return { perSecond: failures / 2 / 3600, burst: Math.max(1, failures / 2) };
}

interface AccountBuckets {
  /** Separate from unknown usernames, which are evicted if there are many. */
  users: BucketTable;
  others: BucketTable;
  atKnownAddresses: BucketTable;
  byAddress: BucketTable;
}

function createAccountBuckets(nodes: number): AccountBuckets {
  const share = failuresPerHour / nodes;
  const unknownAddresses = hourlyLimits(share * (1 - knownAddressShare));
  return {
    users: new BucketTable(unknownAddresses),
    others: new BucketTable(unknownAddresses),
    atKnownAddresses: new BucketTable(hourlyLimits(share * knownAddressShare)),
    byAddress: new BucketTable(hourlyLimits((share * (1 - knownAddressShare)) / 2)),
  };
}

interface Attempt {
  username: string;
  address: string;
  isUser: boolean;
  /** Whether the user has logged in from this address before. Called only if needed. */
  isKnownAddress: () => Promise<boolean>;
}

export class LoginLimits {
  readonly #nodes: () => number;
  readonly #addresses = new BucketTable(addressLimits);
  #nodeCount = 0;
  #accounts = createAccountBuckets(1);

  /** @param nodes returns the number of nodes in the cluster */
  constructor(nodes: () => number) {
    this.#nodes = nodes;
  }

  /**
   * Counts an attempt as a failure in advance, so concurrent attempts cannot exceed the limits.
   * @returns a function that refunds the attempt
   * @throws ApiProblem `too-many-requests` (as a rejection)
   */
  async count({ username, address, isUser, isKnownAddress }: Attempt, now: number): Promise<() => void> {
    const { users, others, atKnownAddresses, byAddress } = this.#currentAccounts();
    const source = toRateLimitKey(address);
    let account = (isUser ? users : others).getBucket(username, now);
    if (account.wait(now) > 0 && (await isKnownAddress())) account = atKnownAddresses.getBucket(username, now);
    const buckets: TokenBucket[] = [
      account,
      byAddress.getBucket(`${source} ${username}`, now),
      this.#addresses.getBucket(source, now),
    ];
    const wait = Math.max(...buckets.map((bucket) => bucket.wait(now)));
    if (wait > 0) throw tooManyLogins(wait);
    for (const bucket of buckets) bucket.take(now);
    return () => {
      for (const bucket of buckets) bucket.refund();
    };
  }

  /** The counts reset when the number of nodes changes, which a client cannot cause. */
  #currentAccounts(): AccountBuckets {
    const nodes = Math.max(1, this.#nodes());
    if (nodes !== this.#nodeCount) {
      this.#nodeCount = nodes;
      this.#accounts = createAccountBuckets(nodes);
    }
    return this.#accounts;
  }
}

export function tooManyLogins(waitMilliseconds: number): ApiProblem {
  return tooManyRequests("too many login attempts; try again later", waitMilliseconds);
}
