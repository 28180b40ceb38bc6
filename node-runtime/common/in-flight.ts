/**
 * A linked list for many short-lived in-flight items, in start order. A Map or Set is unsuitable: V8 links a replaced hash
 * table to its successor, so once one table is promoted to the old generation, everything that later tables ever held is
 * promoted too (measured on reads: 4 KB per request instead of 0.2, and 60 % of a core for GC marking).
 */

export interface InFlightEntry<Item> {
  readonly item: Item;
  /** @internal Both links are cleared on removal, so that a removed entry retains no other entries. */
  previous: InFlightEntry<Item> | undefined;
  /** @internal */
  next: InFlightEntry<Item> | undefined;
  /** @internal */
  isIn: boolean;
}

export class InFlightList<Item> {
  #first: InFlightEntry<Item> | undefined;
  #last: InFlightEntry<Item> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Undefined if the list is empty. */
  get oldest(): InFlightEntry<Item> | undefined {
    return this.#first;
  }

  /** A snapshot of all items, oldest first. */
  get items(): Item[] {
    const items: Item[] = [];
    for (let entry = this.#first; entry !== undefined; entry = entry.next) items.push(entry.item);
    return items;
  }

  add(item: Item): InFlightEntry<Item> {
    const entry: InFlightEntry<Item> = { item, previous: this.#last, next: undefined, isIn: true };
    if (this.#last === undefined) this.#first = entry;
    else this.#last.next = entry;
    this.#last = entry;
    this.#size += 1;
    return entry;
  }

  /** Idempotent. */
  remove(entry: InFlightEntry<Item>): void {
    if (!entry.isIn) return;
    const { previous, next } = entry;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    entry.previous = undefined;
    entry.next = undefined;
    entry.isIn = false;
    this.#size -= 1;
  }
}
