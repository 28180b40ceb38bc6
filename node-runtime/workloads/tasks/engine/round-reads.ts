/** What one round has read or written. A read that outlasts its round cannot reach a later one, which has its own object. */
import type { Store } from "../../../store/store.ts";
import { claimKey, getGroupKey, getUniqueKey, stateKey, taskKey } from "../layout.ts";
import { decodeTask, type StoredTask } from "../task-codec.ts";
import type { Task } from "../task.ts";
import type { ClaimLimits } from "./claim-limits.ts";
import type { TaskCache } from "./task-cache.ts";

export type TaskKeys = Pick<Task, "type" | "uniqueKey" | "orderKey">;

export class RoundReads {
  /** Null means that it does not exist. */
  readonly tasks = new Map<string, StoredTask | null>();
  readonly values = new Map<string, string | null>();
  readonly #store: Store;
  readonly #limits: ClaimLimits;
  readonly #cache: TaskCache;

  constructor(store: Store, limits: ClaimLimits, cache: TaskCache) {
    this.#store = store;
    this.#limits = limits;
    this.#cache = cache;
  }

  /**
   * Loads a task with all that a change of it can affect.
   * @param destination the type that it may move to; default: the source of a dead letter
   */
  async loadTask(id: string, destination?: string): Promise<void> {
    const task = (await this.#loadOne(id))?.task;
    if (task === undefined || (task.uniqueKey ?? task.orderKey) === undefined) return;
    await Promise.all([
      ...[task.previous, task.next].flatMap((neighbor) => (neighbor === undefined ? [] : this.#loadOne(neighbor))),
      this.loadKeys({ ...task, type: destination ?? task.deadLetter?.source ?? task.type }),
    ]);
  }

  /** Loads what a task with these keys needs to become active. */
  async loadKeys(keys: TaskKeys): Promise<void> {
    const [, last] = await Promise.all(
      [getUniqueKey(keys), getGroupKey(keys)].map(async (key) => (key === undefined ? null : this.loadValue(key))),
    );
    if (typeof last === "string") await this.#loadOne(last);
  }

  async loadValue(key: string): Promise<string | null> {
    const entry = this.values.has(key) ? null : await this.#store.get(key);
    if (!this.values.has(key)) this.values.set(key, entry?.value ?? null);
    return this.values.get(key) ?? null;
  }

  async #loadOne(id: string): Promise<StoredTask | null> {
    const stored = this.tasks.has(id) ? null : (this.#cache.take(id) ?? (await this.#read(id)));
    if (!this.tasks.has(id)) this.tasks.set(id, stored);
    return this.tasks.get(id) ?? null;
  }

  async #read(id: string): Promise<StoredTask | null> {
    const store = this.#store;
    const [claim, state, task] = await Promise.all([
      this.#limits.isRunning(id) ? store.get(claimKey(id)) : null,
      store.get(stateKey(id)),
      store.get(taskKey(id)),
    ]);
    return task && decodeTask(id, { claim, state, task });
  }
}
