/** Remembers the tasks that this node has just written, which saves a read for the next step. Writes are fenced anyway. */
import type { LocatedTask } from "./layout.ts";
import { isFinal } from "./task.ts";

const maxTasks = 4_096;
const maxPayloadLength = 2_048;

/** After this time, a heartbeat on another node may have changed a claim, and a failed guard costs more than a read. */
const maxAgeMilliseconds = 2_000;

export class RecentTasks {
  readonly #now: () => number;
  /** Two generations, because deleting the oldest entry of a large Map is slow. */
  #newer = new Map<string, LocatedTask>();
  #older = new Map<string, LocatedTask>();

  constructor(now: () => number) {
    this.#now = now;
  }

  put(located: LocatedTask): void {
    const { id, status, payload, error } = located.task;
    this.#take(id);
    if (isFinal(status) || status === "scheduled" || payload.length > maxPayloadLength || error !== null) return;
    if (this.#newer.size >= maxTasks) {
      this.#older = this.#newer;
      this.#newer = new Map<string, LocatedTask>();
    }
    // A substring would keep its whole request body in memory.
    this.#newer.set(id, {
      ...located,
      task: { ...located.task, payload: Buffer.from(payload).toString() as typeof payload },
    });
  }

  /** Returns a pending task if it was written at the revision of its queue key. */
  takePending(id: string, revision: number): LocatedTask | undefined {
    const located = this.#take(id);
    return located?.taskRevision === revision ? located : undefined;
  }

  /** Returns a running task, which is probably still current. */
  takeRunning(id: string): LocatedTask | undefined {
    const located = this.#take(id);
    return located?.claim && this.#now() - located.claim.heartbeatAt < maxAgeMilliseconds ? located : undefined;
  }

  #take(id: string): LocatedTask | undefined {
    const located = this.#newer.get(id) ?? this.#older.get(id);
    if (located !== undefined && !this.#newer.delete(id)) this.#older.delete(id);
    return located;
  }
}
