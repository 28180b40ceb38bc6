/** Tracks waiting claim requests by type, and which of them must look for tasks. No operation gets slower with more waiters. */

interface TypeWaiter {
  /** Sequence number of the request. */
  readonly arrival: number;
  /** Empty means all types. */
  readonly types: readonly string[];
}

/** Not a valid type. */
const anyType = "";

export class WaiterRegistry<Waiter extends TypeWaiter> {
  /** Each set is in arrival order. */
  readonly #all = new Set<Waiter>();
  readonly #byType = new Map<string, Set<Waiter>>();
  readonly #woken = new Set<Waiter>();
  readonly #wokenTypes = new Set<string>();

  get all(): ReadonlySet<Waiter> {
    return this.#all;
  }

  get hasWoken(): boolean {
    return this.#woken.size + this.#wokenTypes.size > 0;
  }

  /** Returns the most waiters that one of these types has. */
  countLike(request: Pick<TypeWaiter, "types">): number {
    return Math.max(...listTypes(request).map((type) => this.#byType.get(type)?.size ?? 0));
  }

  /** A new waiter starts out woken. */
  add(waiter: Waiter): void {
    this.#all.add(waiter);
    this.#woken.add(waiter);
    for (const type of listTypes(waiter)) this.#byType.set(type, (this.#byType.get(type) ?? new Set()).add(waiter));
  }

  /** @returns whether the waiter was registered */
  remove(waiter: Waiter): boolean {
    if (!this.#all.delete(waiter)) return false;
    this.#woken.delete(waiter);
    for (const type of listTypes(waiter)) {
      const waiters = this.#byType.get(type);
      waiters?.delete(waiter);
      if (waiters?.size === 0) this.#byType.delete(type);
    }
    return true;
  }

  wake(waiter: Waiter): void {
    if (this.#all.has(waiter)) this.#woken.add(waiter);
  }

  /** @param type default: all types */
  wakeType(type?: string): void {
    for (const each of type === undefined ? this.#byType.keys() : [type, anyType])
      if (this.#byType.has(each)) this.#wokenTypes.add(each);
  }

  /**
   * Visits the waiters of each woken type, longest-waiting first, until one finds nothing, and then the woken waiters.
   * @param visit returns whether the waiter has found tasks
   * @param hasRoom once it is false, the others stay woken
   */
  visitWoken(visit: (waiter: Waiter) => boolean, hasRoom: () => boolean): void {
    const found = new Map<Waiter, boolean>();
    const visitOnce = (waiter: Waiter): boolean => {
      this.#woken.delete(waiter);
      if (!found.has(waiter)) found.set(waiter, visit(waiter));
      return found.get(waiter) === true;
    };
    const getFirstArrival = (type: string): number => this.#byType.get(type)?.values().next().value?.arrival ?? 0;
    for (const type of [...this.#wokenTypes].sort((a, b) => getFirstArrival(a) - getFirstArrival(b))) {
      for (const waiter of this.#byType.get(type) ?? []) {
        if (!hasRoom()) return;
        if (!visitOnce(waiter)) break;
      }
      this.#wokenTypes.delete(type);
    }
    for (const waiter of this.#woken) {
      if (!hasRoom()) return;
      visitOnce(waiter);
    }
  }
}

function listTypes({ types }: Pick<TypeWaiter, "types">): readonly string[] {
  return types.length === 0 ? [anyType] : types;
}
