/**
 * A linked list for many short-lived in-flight items, in start order. A Map or Set is unsuitable: V8 links a replaced hash
 * table to its successor, so once one table is promoted to the old generation, everything that later tables ever held is
 * promoted too (measured on reads: 4 KB per request instead of 0.2, and 60 % of a core for GC marking).
 */

/** A node of the linked list. */
export interface Place<Item> {
  readonly item: Item;
  /** @internal Both links are cleared on removal, so that a removed entry retains no other entries. */
  previous: Place<Item> | undefined;
  /** @internal */
  next: Place<Item> | undefined;
  /** @internal */
  isIn: boolean;
}

export class InFlight<Item> {
  #first: Place<Item> | undefined;
  #last: Place<Item> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Undefined if the list is empty. */
  get oldest(): Place<Item> | undefined {
    return this.#first;
  }

  /** A snapshot of all items, oldest first. */
  get items(): Item[] {
    const items: Item[] = [];
    for (let place = this.#first; place !== undefined; place = place.next) items.push(place.item);
    return items;
  }

  add(item: Item): Place<Item> {
    const place: Place<Item> = { item, previous: this.#last, next: undefined, isIn: true };
    if (this.#last === undefined) this.#first = place;
    else this.#last.next = place;
    this.#last = place;
    this.#size += 1;
    return place;
  }

  /** Idempotent. */
  remove(place: Place<Item>): void {
    if (!place.isIn) return;
    const { previous, next } = place;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    place.previous = undefined;
    place.next = undefined;
    place.isIn = false;
    this.#size -= 1;
  }
}
