/** The request queue: by priority, FIFO within a priority, and separate per model to avoid head-of-line blocking. */
import type { Priority } from "../types.ts";

const priorities: readonly Priority[] = ["high", "normal", "low"];

export interface QueueItem {
  readonly model: string;
  readonly priority: Priority;
  /** Whether it can use fewer backends than other requests for its model, so that they may fit even if it does not. */
  readonly hasExclusions: boolean;
}

/** `dequeued`: the item was placed or rejected, and has left the queue. `waiting`: it keeps waiting. */
export type ServeResult = "dequeued" | "waiting";

interface QueueEntry<Item> {
  readonly item: Item;
  readonly order: number;
}

/** By model. A Set keeps insertion order and removes any item in constant time. */
type Lane<Item> = Map<string, Set<QueueEntry<Item>>>;

export class RequestQueue<Item extends QueueItem> {
  readonly #lanes: Record<Priority, Lane<Item>> = { high: new Map(), normal: new Map(), low: new Map() };
  readonly #entries = new Map<Item, QueueEntry<Item>>();
  #order = 0;

  get length(): number {
    return this.#entries.size;
  }

  hasModel(model: string): boolean {
    return this.#entries.size > 0 && priorities.some((priority) => this.#lanes[priority].has(model));
  }

  add(item: Item): void {
    const entry = { item, order: (this.#order += 1) };
    this.#entries.set(item, entry);
    const lane = this.#lanes[item.priority];
    const line = lane.get(item.model);
    if (line === undefined) lane.set(item.model, new Set([entry]));
    else line.add(entry);
  }

  /** @returns whether the item was queued */
  remove(item: Item): boolean {
    const entry = this.#entries.get(item);
    if (entry === undefined) return false;
    this.#entries.delete(item);
    const lane = this.#lanes[item.priority];
    const line = lane.get(item.model);
    line?.delete(entry);
    if (line?.size === 0) lane.delete(item.model);
    return true;
  }

  items(): Item[] {
    return [...this.#entries.keys()];
  }

  /**
   * Tries to place queued items in order until none fits. One failure per model is enough, except for `hasExclusions` items.
   * @param attempt must remove the item if it returns `dequeued`
   * @param isAffected whether anything has changed for a model; other models are skipped
   */
  serve(attempt: (item: Item) => ServeResult, isAffected: (model: string) => boolean = () => true): void {
    const settled = new Set<string>();
    for (const priority of priorities) {
      const lines = new Map<string, Iterator<QueueEntry<Item>>>();
      const heads = new Map<string, QueueEntry<Item>>();
      const advance = (model: string) => {
        const next = lines.get(model)?.next();
        if (next === undefined || next.done === true) heads.delete(model);
        else heads.set(model, next.value);
      };
      for (const [model, line] of this.#lanes[priority]) {
        if (settled.has(model) || !isAffected(model)) continue;
        lines.set(model, line.values());
        advance(model);
      }
      for (let first = earliest(heads); first !== undefined; first = earliest(heads)) {
        const { item } = first;
        if (attempt(item) === "waiting" && !item.hasExclusions) {
          settled.add(item.model);
          heads.delete(item.model);
        } else advance(item.model);
      }
    }
  }
}

function earliest<Item>(heads: ReadonlyMap<string, QueueEntry<Item>>): QueueEntry<Item> | undefined {
  let first: QueueEntry<Item> | undefined;
  for (const entry of heads.values()) if (first === undefined || entry.order < first.order) first = entry;
  return first;
}
