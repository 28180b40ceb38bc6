/** The open tasks that the owner has used recently, which saves a read for their next step. */
import type { JsonText } from "../../../common/json-text.ts";
import type { StoredTask } from "../task-codec.ts";

/** For each of the two generations. */
const maxBytes = 8 * 1024 * 1024;
const overheadBytes = 1_024;

export class TaskCache {
  /** Two generations, because deleting the oldest entry of a large Map is slow. */
  #newer = new Map<string, StoredTask>();
  #older = new Map<string, StoredTask>();
  #newerBytes = 0;

  /** The task must not be in the cache. */
  put(stored: StoredTask): void {
    if (this.#newerBytes >= maxBytes) {
      this.#older = this.#newer;
      this.#newer = new Map<string, StoredTask>();
      this.#newerBytes = 0;
    }
    this.#newer.set(stored.task.id, stored);
    this.#newerBytes += estimateBytes(stored);
  }

  take(id: string): StoredTask | undefined {
    const stored = this.#newer.get(id) ?? this.#older.get(id);
    if (stored === undefined) return undefined;
    if (this.#newer.delete(id)) this.#newerBytes -= estimateBytes(stored);
    else this.#older.delete(id);
    return stored;
  }
}

function estimateBytes({ task: { payload, error, labels } }: StoredTask): number {
  const texts = error === null ? 0 : error.message.length + error.details.length;
  return overheadBytes + payload.length + texts + 300 * Object.keys(labels).length;
}

/** A substring keeps its entire source in memory, which may be the body of a large request. */
export function detach(text: JsonText): JsonText {
  return Buffer.from(text).toString() as JsonText;
}
