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
import { ApiProblem } from "../problem.ts";
import { type BucketLimits, BucketTable, limitedAddress, type TokenBucket } from "./rate-limits.ts";

const failuresPerHour = 100;
const partForKnownAddresses = 0.2;
const addressLimits: BucketLimits = { perSecond: 1 / 6, burst: 50 };

/** Half as a burst, half over the hour. Each node allows at least one attempt, so over ten nodes allow slightly more. */
function inAnHour(failures: number): BucketLimits {
  return { perSecond: failures / 2 / 3600, burst: Math.max(1, failures / 2) };
}

interface Accounts {
  /** Separate from unknown usernames, which are evicted if there are many. */
  users: BucketTable;
  others: BucketTable;
  atKnownAddresses: BucketTable;
  byAddress: BucketTable;
}

function accountsOf(nodes: number): Accounts {
  const share = failuresPerHour / nodes;
  const strangers = inAnHour(share * (1 - partForKnownAddresses));
  return {
    users: new BucketTable(strangers),
    others: new BucketTable(strangers),
    atKnownAddresses: new BucketTable(inAnHour(share * partForKnownAddresses)),
    byAddress: new BucketTable(inAnHour((share * (1 - partForKnownAddresses)) / 2)),
  };
}

interface Attempt {
  username: string;
  /** The client's address. */
  address: string;
  isUser: boolean;
  /** Whether the user has logged in from this address before. Called only if needed. */
  isKnownThere: () => Promise<boolean>;
}

export class LoginLimits {
  readonly #nodes: () => number;
  readonly #addresses = new BucketTable(addressLimits);
  #sharedBy = 0;
  #accounts = accountsOf(1);

  /** @param nodes returns the number of nodes in the cluster */
  constructor(nodes: () => number) {
    this.#nodes = nodes;
  }

  /**
   * Counts an attempt as a failure in advance, so concurrent attempts cannot exceed the limits. @returns a function that
   * refunds the attempt @throws ApiProblem `too-many-requests` (as a rejection)
   */
  async count({ username, address, isUser, isKnownThere }: Attempt, now: number): Promise<() => void> {
    const { users, others, atKnownAddresses, byAddress } = this.#accountsNow();
    const place = limitedAddress(address);
    let account = (isUser ? users : others).bucketOf(username, now);
    if (account.wait(now) > 0 && (await isKnownThere())) account = atKnownAddresses.bucketOf(username, now);
    const buckets: TokenBucket[] = [
      account,
      byAddress.bucketOf(`${place} ${username}`, now),
      this.#addresses.bucketOf(place, now),
    ];
    const wait = Math.max(...buckets.map((bucket) => bucket.wait(now)));
    if (wait > 0) throw tooManyLogins(wait);
    for (const bucket of buckets) bucket.take(now);
    return () => {
      for (const bucket of buckets) bucket.giveBack();
    };
  }

  /** The counts reset when the number of nodes changes, which a client cannot cause. */
  #accountsNow(): Accounts {
    const nodes = Math.max(1, this.#nodes());
    if (nodes !== this.#sharedBy) {
      this.#sharedBy = nodes;
      this.#accounts = accountsOf(nodes);
    }
    return this.#accounts;
  }
}

export function tooManyLogins(waitMilliseconds: number): ApiProblem {
  const headers = { "retry-after": String(Math.max(1, Math.ceil(waitMilliseconds / 1000))) };
  return new ApiProblem("too-many-requests", "too many attempts to log in; wait and try again", { headers });
}
