/** Reads the first pending tasks of every type, without reading a long queue to its end. */
import type { Store } from "../../store/store.ts";
import { followUpRead } from "./follow-up-reads.ts";
import { getPrefixEnd, parseQueueKey, queuePrefix, typeQueuePrefix } from "./layout.ts";

export interface QueueHead {
  /** The first tasks, by `getClaimOrder`. */
  readonly orders: string[];
  /** False if the type may have more. */
  isComplete: boolean;
}

const keysPerPage = 256;

/** @returns the types that have pending tasks */
export async function readQueueHeads(store: Store): Promise<Map<string, QueueHead>> {
  const heads = new Map<string, QueueHead>();
  const page = { end: getPrefixEnd(queuePrefix), limit: keysPerPage, keysOnly: true };
  for (let start = queuePrefix; ;) {
    const { entries, more } = await store.range({ ...page, start, ...(heads.size > 0 && followUpRead) });
    for (const [index, { key }] of entries.entries()) {
      const { type, order } = parseQueueKey(key);
      const head = heads.get(type) ?? { orders: [], isComplete: true };
      heads.set(type, head);
      head.orders.push(order);
      if (!more || index < entries.length - 1) continue;
      head.isComplete = false;
      start = getPrefixEnd(typeQueuePrefix(type));
    }
    if (!more) return heads;
  }
}
