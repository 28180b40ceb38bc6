/** The request queue: by priority, FIFO within a priority, and separate per model to avoid head-of-line blocking. */
import type { Priority } from "../types.ts";

const priorities: readonly Priority[] = ["high", "normal", "low"];

export interface Waiting {
  readonly model: string;
  readonly priority: Priority;
  /** Whether it can use fewer backends than other requests for its model, so that they may fit even if it does not. */
  readonly picky: boolean;
}

/** `left`: the item was placed or rejected, and has left the queue. `no-room`: it keeps waiting. */
export type Attempt = "left" | "no-room";

interface Place<Item> {
  readonly item: Item;
  readonly order: number;
}

export class WaitingLine<Item extends Waiting> {
  /** By priority, then by model. A Set keeps insertion order and removes any item in constant time. */
  readonly #lanes: ReadonlyMap<Priority, Map<string, Set<Place<Item>>>> = new Map(
    priorities.map((priority) => [priority, new Map<string, Set<Place<Item>>>()]),
  );
  readonly #places = new Map<Item, Place<Item>>();
  #order = 0;

  get length(): number {
    return this.#places.size;
  }

  /** Returns whether any request is queued for this model. */
  waitsFor(model: string): boolean {
    if (this.#places.size === 0) return false;
    for (const lane of this.#lanes.values()) if (lane.has(model)) return true;
    return false;
  }

  add(item: Item): void {
    const place = { item, order: (this.#order += 1) };
    this.#places.set(item, place);
    const lane = this.#laneOf(item);
    const line = lane.get(item.model);
    if (line === undefined) lane.set(item.model, new Set([place]));
    else line.add(place);
  }

  /** @returns whether the item was queued */
  remove(item: Item): boolean {
    const place = this.#places.get(item);
    if (place === undefined) return false;
    this.#places.delete(item);
    const lane = this.#laneOf(item);
    const line = lane.get(item.model);
    line?.delete(place);
    if (line?.size === 0) lane.delete(item.model);
    return true;
  }

  items(): Item[] {
    return [...this.#places.keys()];
  }

  /**
   * Tries to place queued items in order until none fits. One failure per model is enough, except for `picky` items. @param
   * attempt must remove the item if it returns `left` @param concerns whether anything has changed for a model; other models
   * are skipped
   */
  serve(attempt: (item: Item) => Attempt, concerns: (model: string) => boolean = () => true): void {
    const settled = new Set<string>();
    for (const lane of this.#lanes.values()) {
      const lines = new Map<string, Iterator<Place<Item>>>();
      const heads = new Map<string, Place<Item>>();
      const advance = (model: string) => {
        const next = lines.get(model)?.next();
        if (next === undefined || next.done === true) heads.delete(model);
        else heads.set(model, next.value);
      };
      for (const [model, line] of lane) {
        if (settled.has(model) || !concerns(model)) continue;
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

  #laneOf({ priority }: Item): Map<string, Set<Place<Item>>> {
    const lane = this.#lanes.get(priority);
    if (lane === undefined) throw new RangeError(`there is no priority ${priority}`);
    return lane;
  }
}

function earliest<Item>(heads: ReadonlyMap<string, Place<Item>>): Place<Item> | undefined {
  let first: Place<Item> | undefined;
  for (const place of heads.values()) if (first === undefined || place.order < first.order) first = place;
  return first;
}
