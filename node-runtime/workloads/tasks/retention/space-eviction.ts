/** Decides which history gives way while the store fills up. */
import type { TaskContext } from "../context.ts";
import { getHistoryBytes, type Usage } from "../types/usage.ts";

/** Not a valid type. */
export const operationsLog = "(operations log)";

export const logRecordBytes = 150;

/** A type may take this many times the free space before its history goes. Its new tasks are rejected only later. */
const historyFactor = 4;

/** The share of the store that stays free even if many types have a little history each. */
const marginShare = 0.02;

/** etcd frees the space of deleted tasks only when it compacts. Meanwhile, much smaller types keep their history. */
const settleMilliseconds = 10_000;

/** The bytes that one type must free. */
export interface Eviction {
  readonly type: string;
  readonly bytes: number;
}

export class SpaceEviction {
  readonly #deps: Pick<TaskContext, "space" | "log" | "now">;
  #latest: { readonly type: string; readonly size: number; readonly at: number } | undefined;

  constructor(deps: Pick<TaskContext, "space" | "log" | "now">) {
    this.#deps = deps;
  }

  /**
   * Returns the largest type that has history, and how much of it must go, if any.
   * @param logBytes of the records that the log can give up
   */
  find(usage: Usage, logBytes: number): Eviction | undefined {
    const { space, log, now } = this.#deps;
    const free = Math.max(0, space.getFreeBytes(usage) - marginShare * space.capacityBytes);
    let largest = { type: operationsLog, size: logBytes };
    for (const [type, own] of usage.byType) {
      const size = own.openBytes + getHistoryBytes(own);
      if (size > own.openBytes && size > largest.size) largest = { type, size };
    }
    const { type, size } = largest;
    if (!(size > historyFactor * free)) return undefined;
    const latest = this.#latest && now() - this.#latest.at < settleMilliseconds ? this.#latest : undefined;
    if (latest !== undefined && latest.type !== type && size < latest.size / 2) return undefined;
    if (latest?.type !== type)
      log.warn({ type }, "the store is filling up, so history is deleted before its retention ends");
    this.#latest = { type, size: Math.max(size, latest?.type === type ? latest.size : 0), at: now() };
    // Each deleted byte also becomes free.
    return { type, bytes: (size - historyFactor * free) / (historyFactor + 1) };
  }
}
