/** The owner's index of the pending tasks. It holds only the first ones of each type, so a backlog costs no memory or time. */
import { SortedKeys } from "../../../store/sorted-keys.ts";
import type { Store } from "../../../store/store.ts";
import { isBlocked, parseQueueKey, typeQueuePrefix } from "../layout.ts";
import type { QueueHead } from "../queue-heads.ts";

const maxTasksPerType = 8_192;
const tasksPerRead = 1_024;

interface TypeQueue {
  readonly type: string;
  readonly orders: SortedKeys;
  size: number;
  /** Tasks after this order are only in the store. Undefined if there are none. */
  readThrough: string | undefined;
  /** Its key in the set of heads. */
  head: string | undefined;
}

export interface ReadyTask {
  readonly type: string;
  /** See `getClaimOrder`. */
  readonly order: string;
}

export class ReadyQueue {
  readonly #queues = new Map<string, TypeQueue>();
  /** `<order> <type>` of the first task of each type. */
  readonly #heads = new SortedKeys();
  readonly #exhausted = new Set<string>();

  constructor(heads: ReadonlyMap<string, QueueHead>) {
    for (const [type, { orders, isComplete }] of heads) this.#set(type, orders, isComplete);
  }

  add({ type, order }: ReadyTask): void {
    if (isBlocked(order)) return;
    const queue = this.#queues.get(type);
    if (queue === undefined) {
      this.#set(type, [order], true);
      return;
    }
    if (queue.readThrough !== undefined && order > queue.readThrough) return;
    if (!queue.orders.delete(order)) queue.size += 1;
    queue.orders.add(order);
    if (queue.size > maxTasksPerType) {
      queue.orders.delete(queue.orders.last ?? "");
      queue.size -= 1;
      queue.readThrough = queue.orders.last;
    }
    if (order === queue.orders.first) this.#updateHead(queue);
  }

  delete({ type, order }: ReadyTask): void {
    const queue = this.#queues.get(type);
    if (queue?.orders.delete(order) !== true) return;
    queue.size -= 1;
    this.#updateHead(queue);
  }

  /**
   * Removes the first task of the types that may be claimed.
   * @param types empty means all
   * @returns `unread` if the next one is not known before {@link refill}
   */
  take(types: readonly string[], isClaimable: (type: string) => boolean): ReadyTask | "unread" | undefined {
    const queue = this.#findFirst(types, isClaimable);
    if (queue === undefined) return undefined;
    const order = queue.orders.first;
    if (order === undefined) {
      this.#exhausted.add(queue.type);
      return "unread";
    }
    const task = { type: queue.type, order };
    this.delete(task);
    return task;
  }

  /** Reads more tasks of the types that have run out. All changes must have been committed. */
  async refill(store: Store): Promise<void> {
    for (const type of this.#exhausted) {
      const prefix = typeQueuePrefix(type);
      const { entries, more } = await store.range({ prefix, limit: tasksPerRead, keysOnly: true });
      this.#heads.delete(this.#queues.get(type)?.head ?? "");
      const orders = entries.map(({ key }) => parseQueueKey(key).order);
      this.#set(type, orders, !more);
    }
    this.#exhausted.clear();
  }

  #findFirst(types: readonly string[], isClaimable: (type: string) => boolean): TypeQueue | undefined {
    const heads =
      types.length === 0
        ? this.#heads.ascending({ start: "", end: null })
        : types.flatMap((type) => this.#queues.get(type)?.head ?? []).sort();
    for (const head of heads) {
      const type = head.slice(head.indexOf(" ") + 1);
      if (isClaimable(type)) return this.#queues.get(type);
    }
    return undefined;
  }

  #set(type: string, read: readonly string[], isComplete: boolean): void {
    // Blocked tasks sort last.
    const orders = read.filter((order) => !isBlocked(order));
    const readThrough = isComplete || orders.length < read.length ? undefined : orders.at(-1);
    const queue = { type, orders: new SortedKeys(orders), size: orders.length, readThrough, head: undefined };
    this.#queues.set(type, queue);
    this.#updateHead(queue);
  }

  #updateHead(queue: TypeQueue): void {
    if (queue.head !== undefined) this.#heads.delete(queue.head);
    const order = queue.orders.first ?? queue.readThrough;
    if (order === undefined) this.#queues.delete(queue.type);
    else this.#heads.add((queue.head = `${order} ${queue.type}`));
  }
}
