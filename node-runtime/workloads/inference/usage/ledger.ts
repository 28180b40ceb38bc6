/**
 * Requests and tokens of each API key per UTC day. A node counts in memory and periodically adds its counts to the cluster's
 * totals. The quota counters cannot serve as totals, because they include unused leases and stop at the limit.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import * as z from "zod";
import { Mutex } from "../../../common/mutex.ts";
import { logFirstFailure, Loop } from "../../../common/loop.ts";
import { dayMilliseconds, SharedCounter, toUtcDay } from "../../../http/access/shared-counter.ts";
import { getPrefixEnd } from "../../../store/keys.ts";
import { pagesBetween } from "../../../store/pages.ts";
import type { Store } from "../../../store/store.ts";
import type { InferenceContext } from "../types.ts";

/** Keys of the totals: `inference/usage/<day>/<API key>`. */
const prefix = "inference/usage/";
export const retentionDays = 90;
export const flushMilliseconds = 5_000;
/** How long shutdown waits for the store, which may have no quorum. */
const stopMilliseconds = 3_000;

export const usageSchema = z.object({ requests: z.number(), input_tokens: z.number(), output_tokens: z.number() });

export type Usage = z.output<typeof usageSchema>;

export const noUsage: Readonly<Usage> = { requests: 0, input_tokens: 0, output_tokens: 0 };

export function addUsage(left: Usage, right: Usage): Usage {
  return {
    requests: left.requests + right.requests,
    input_tokens: left.input_tokens + right.input_tokens,
    output_tokens: left.output_tokens + right.output_tokens,
  };
}

/** `batches` has the ID of each node's last batch. A write can time out and still be applied, so a retry checks it. */
const totalsSchema = usageSchema.extend({ batches: z.record(z.string(), z.string()) });

/** This node's share of one key's usage on one day. */
interface Account {
  readonly totals: SharedCounter<z.output<typeof totalsSchema>>;
  unwritten: Usage;
  /** Kept until its write is acknowledged. */
  batch: { id: string; usage: Usage } | undefined;
}

interface UsageLedgerOptions extends Pick<InferenceContext, "nodeId" | "quotas" | "log" | "now"> {
  store: Pick<Store, "txn" | "range">;
}

export class UsageLedger {
  readonly #options: UsageLedgerOptions;
  /** By days since the epoch, then by the name of the API key. */
  readonly #accounts = new Map<number, Map<string, Account>>();
  readonly #flushMutex = new Mutex();
  #loop: Loop | undefined;

  constructor(options: UsageLedgerOptions) {
    this.#options = options;
  }

  start(): void {
    this.#loop ??= new Loop({
      round: () => this.flush().then(() => flushMilliseconds),
      onError: logFirstFailure(this.#options.log, "cannot save the usage of API keys; it is kept in memory until then"),
      backoffMilliseconds: { initial: 1_000, max: flushMilliseconds },
    });
  }

  /** Saves the remaining counts, and returns unused quota leases so that quotas and totals still agree after a restart. */
  async stop(): Promise<void> {
    const { quotas, log } = this.#options;
    const saved = Promise.all([this.#loop?.close(), this.flush(), quotas.releaseLeases()]).then(() => undefined);
    const timeout = delay(stopMilliseconds, new Error("the store did not respond"), { ref: false });
    const error = await Promise.race([saved.catch((cause: unknown) => cause), timeout]);
    if (error !== undefined) log.warn({ err: error }, "cannot save the latest usage of API keys; it is lost");
  }

  /** Counts one request. It runs on the request path, so it only updates memory. */
  record(key: string, inputTokens: number, outputTokens: number): void {
    const { unwritten } = this.#getAccount(Math.floor(this.#options.now() / dayMilliseconds), key);
    unwritten.requests += 1;
    unwritten.input_tokens += inputTokens;
    unwritten.output_tokens += outputTokens;
  }

  /**
   * Adds everything that was recorded before the call to the totals.
   * @throws store errors; the counts are then kept
   */
  flush(): Promise<void> {
    return this.#flushMutex.runExclusive(() => this.#flushAll());
  }

  /**
   * Returns the totals of the last `days` days including today, oldest first.
   * @throws store errors
   */
  async read(days: number): Promise<{ key: string; date: string; usage: Usage }[]> {
    const { store, now } = this.#options;
    const start = prefix + toUtcDay(now() - (days - 1) * dayMilliseconds);
    const rows = [];
    for await (const { entries } of pagesBetween(store, start, getPrefixEnd(prefix) ?? prefix)) {
      for (const { key, value } of entries) {
        const [date = "", ...name] = key.slice(prefix.length).split("/");
        rows.push({ key: name.join("/"), date, usage: usageSchema.parse(JSON.parse(value)) });
      }
    }
    return rows;
  }

  #getAccount(day: number, key: string): Account {
    const known = this.#accounts.get(day)?.get(key);
    if (known !== undefined) return known;
    const oldestKept = toUtcDay((day - retentionDays + 1) * dayMilliseconds);
    const totals = new SharedCounter({
      store: this.#options.store,
      key: `${prefix}${toUtcDay(day * dayMilliseconds)}/${key}`,
      schema: totalsSchema,
      initial: { ...noUsage, batches: {} },
      prune: { operation: "deleteRange", start: prefix, end: prefix + oldestKept },
    });
    const account = { totals, unwritten: { ...noUsage }, batch: undefined };
    this.#accounts.set(day, (this.#accounts.get(day) ?? new Map<string, Account>()).set(key, account));
    return account;
  }

  async #flushAll(): Promise<void> {
    const today = Math.floor(this.#options.now() / dayMilliseconds);
    for (const [day, accounts] of this.#accounts) {
      // All writes must have ended before the next flush starts, even if one of them fails.
      const results = await Promise.allSettled(Array.from(accounts.values(), (account) => this.#flushAccount(account)));
      for (const result of results) if (result.status === "rejected") throw result.reason;
      if (day < today) this.#accounts.delete(day);
    }
  }

  async #flushAccount(account: Account): Promise<void> {
    await this.#writeBatch(account);
    if (account.unwritten.requests === 0) return;
    account.batch = { id: randomUUID(), usage: account.unwritten };
    account.unwritten = { ...noUsage };
    await this.#writeBatch(account);
  }

  async #writeBatch(account: Account): Promise<void> {
    if (account.batch === undefined) return;
    const { nodeId } = this.#options;
    const { id, usage } = account.batch;
    await account.totals.update(({ batches, ...totals }) =>
      batches[nodeId] === id ? undefined : { ...addUsage(totals, usage), batches: { ...batches, [nodeId]: id } },
    );
    account.batch = undefined;
  }
}
