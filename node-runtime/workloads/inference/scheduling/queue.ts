/** The request queue: by priority, FIFO within a priority, and separate per model to avoid head-of-line blocking. */
import type { Priority } from "../types.ts";

const priorities: readonly Priority[] = ["high", "normal", "low"];

export interface QueueItem {
  readonly model: string;
  readonly priority: Priority;
  /** Whether it can use fewer backends than other requests for its model, so that they may fit even if it does not. */
  readonly picky: boolean;
}

/** `left`: the item was placed or rejected, and has left the queue. `no-room`: it keeps waiting. */
export type ServeResult = "left" | "no-room";

interface QueueEntry<Item> {
  readonly item: Item;
  readonly order: number;
}

export class RequestQueue<Item extends QueueItem> {
  /** By priority, then by model. A Set keeps insertion order and removes any item in constant time. */
  readonly #lanes: ReadonlyMap<Priority, Map<string, Set<QueueEntry<Item>>>> = new Map(
    priorities.map((priority) => [priority, new Map<string, Set<QueueEntry<Item>>>()]),
  );
  readonly #entries = new Map<Item, QueueEntry<Item>>();
  #order = 0;

  get length(): number {
    return this.#entries.size;
  }

  hasModel(model: string): boolean {
    if (this.#entries.size === 0) return false;
    for (const lane of this.#lanes.values()) if (lane.has(model)) return true;
    return false;
  }

  add(item: Item): void {
    const entry = { item, order: (this.#order += 1) };
    this.#entries.set(item, entry);
    const lane = this.#getLane(item);
    const line = lane.get(item.model);
    if (line === undefined) lane.set(item.model, new Set([entry]));
    else line.add(entry);
  }

  /** @returns whether the item was queued */
  remove(item: Item): boolean {
    const entry = this.#entries.get(item);
    if (entry === undefined) return false;
    this.#entries.delete(item);
    const lane = this.#getLane(item);
    const line = lane.get(item.model);
    line?.delete(entry);
    if (line?.size === 0) lane.delete(item.model);
    return true;
  }

  items(): Item[] {
    return [...this.#entries.keys()];
  }

  /**
   * Tries to place queued items in order until none fits. One failure per model is enough, except for `picky` items.
   * @param attempt must remove the item if it returns `left`
   * @param isAffected whether anything has changed for a model; other models are skipped
   */
  serve(attempt: (item: Item) => ServeResult, isAffected: (model: string) => boolean = () => true): void {
    const settled = new Set<string>();
    for (const lane of this.#lanes.values()) {
      const lines = new Map<string, Iterator<QueueEntry<Item>>>();
      const heads = new Map<string, QueueEntry<Item>>();
      const advance = (model: string) => {
        const next = lines.get(model)?.next();
        if (next === undefined || next.done === true) heads.delete(model);
        else heads.set(model, next.value);
      };
      for (const [model, line] of lane) {
        if (settled.has(model) || !isAffected(model)) continue;
        lines.set(model, line.values());
        advance(model);
      }
      for (let first = earliest(heads); first !== undefined; first = earliest(heads)) {
        const { item } = first;
        if (attempt(item) === "no-room" && !item.picky) {
          settled.add(item.model);
          heads.delete(item.model);
        } else advance(item.model);
      }
    }
  }

  #getLane({ priority }: Item): Map<string, Set<QueueEntry<Item>>> {
    const lane = this.#lanes.get(priority);
    if (lane === undefined) throw new RangeError(`unknown priority ${priority}`);
    return lane;
  }
}

function earliest<Item>(heads: ReadonlyMap<string, QueueEntry<Item>>): QueueEntry<Item> | undefined {
  let first: QueueEntry<Item> | undefined;
  for (const entry of heads.values()) if (first === undefined || entry.order < first.order) first = entry;
  return first;
}
