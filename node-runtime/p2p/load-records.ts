/** The load and health records that nodes gossip. They are routing hints, never a basis for membership or ownership. */
import * as z from "zod";

/** Maximum record size. A full record is about 300 bytes. */
export const recordLimitBytes = 1024;

export const gossipIntervalMilliseconds = 3_000;

const rate = z.number().nonnegative();

/** The wire format of a record. */
export const loadRecord = z.strictObject({
  node_id: z.string().min(1).max(63),
  at: z.int().nonnegative().describe("Milliseconds since the Unix epoch, by that node's clock"),
  ready: z.boolean(),
  leader: z.boolean(),
  requests_per_second: rate,
  in_flight: z.int().nonnegative(),
  p99_ms: rate.nullable().describe("Null if the node served no requests, or the value is unknown"),
  cpu: rate.describe("CPU usage in cores; 1 is one fully used core"),
  rss: z.int().nonnegative().describe("Bytes"),
  workload: z.string().max(63),
});

export type LoadRecord = z.infer<typeof loadRecord>;

export type DropReason = "size" | "form" | "stale" | "unknown-peer";

/**
 * Parses a record from the wire.
 * @param now milliseconds since the epoch
 * @param staleMilliseconds maximum difference between its timestamp and the local clock, in either direction
 */
export function readLoadRecord(
  data: Uint8Array,
  now: number,
  staleMilliseconds: number,
): LoadRecord | Exclude<DropReason, "unknown-peer"> {
  if (data.byteLength > recordLimitBytes) return "size";
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(data));
  } catch {
    return "form";
  }
  const parsed = loadRecord.safeParse(value);
  if (!parsed.success) return "form";
  return Math.abs(now - parsed.data.at) > staleMilliseconds ? "stale" : parsed.data;
}

/** The latest record of each node. Records expire, so that a silent node does not appear idle. */
export class LoadTable {
  readonly #records = new Map<string, { record: LoadRecord; receivedAt: number }>();
  readonly #ttl: number;
  readonly #elapsed: () => number;

  /**
   * @param lifetimeMilliseconds the TTL of a record
   * @param elapsed monotonic time in milliseconds
   */
  constructor(lifetimeMilliseconds: number, elapsed: () => number = () => performance.now()) {
    this.#ttl = lifetimeMilliseconds;
    this.#elapsed = elapsed;
  }

  /** Stores a record unless the node has a newer one. Gossip delivers records in any order. */
  put(record: LoadRecord): void {
    const present = this.#records.get(record.node_id);
    const expired = present === undefined || this.#elapsed() - present.receivedAt > this.#ttl;
    if (!expired && present.record.at >= record.at) return;
    this.#records.set(record.node_id, { record, receivedAt: this.#elapsed() });
  }

  /** Returns the unexpired records by node ID. */
  latest(): ReadonlyMap<string, LoadRecord> {
    const now = this.#elapsed();
    for (const [nodeId, { receivedAt }] of this.#records) {
      if (now - receivedAt > this.#ttl) this.#records.delete(nodeId);
    }
    return new Map([...this.#records].map(([nodeId, { record }]) => [nodeId, record]));
  }
}
