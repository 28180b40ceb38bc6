/** Finds the earlier tasks that a request's submissions duplicate: by idempotency key, unique key or deduplication ID. */
import { hash } from "node:crypto";
import { ApiProblem } from "../../http/problem.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { dueKey, getUniqueKey, idempotencyKey } from "./layout.ts";
import type { Draft } from "./submission.ts";
import type { KeyChange } from "./task-codec.ts";
import type { Task, TaskState } from "./task.ts";
import { submit, type Submission } from "./transitions.ts";

/** Earlier tasks are read with their payloads and results. */
const draftsPerStep = 32;

/** As in SQS. */
const deduplicationMilliseconds = 300_000;

export class Duplicates {
  readonly #queue: QueueState;
  readonly #now: number;
  /** As of the start of the round, by ID. */
  readonly #earlier = new Map<string, TaskState | null>();

  constructor(queue: QueueState, now: number) {
    this.#queue = queue;
    this.#now = now;
  }

  async load(drafts: readonly Draft[], read: (id: string) => Promise<TaskState | null>): Promise<void> {
    const { reads } = this.#queue;
    const loadHolder = async (key: string): Promise<void> => {
      const id = await reads.loadValue(key);
      if (id !== null) this.#earlier.set(id, await read(id));
    };
    const loadKeys = async ({ submission }: Draft): Promise<void> => {
      await reads.loadKeys(submission);
      const unique = getUniqueKey(submission);
      if (unique !== undefined) await loadHolder(unique);
    };
    const list = (draft: Draft): Promise<unknown>[] => [
      ...listNames(draft.submission).map(idempotencyKey).map(loadHolder),
      ...this.#listDeduplicationKeys(draft).map((key) => reads.loadValue(key)),
      loadKeys(draft),
    ];
    const keyed = drafts.filter(hasKeys);
    for (let first = 0; first < keyed.length; first += draftsPerStep)
      await Promise.all(keyed.slice(first, first + draftsPerStep).flatMap(list));
  }

  /**
   * Returns the drafts that duplicate neither a stored task nor an earlier draft.
   * @throws ApiProblem `conflict`
   */
  selectNew(drafts: readonly Draft[]): Draft[] {
    const seen = new Set<string>();
    return drafts.filter((draft) => {
      if (!hasKeys(draft)) return true;
      const key = getUniqueKey(draft.submission) ?? this.#listDeduplicationKeys(draft)[0];
      if (this.#find(draft) !== null || (key !== undefined && seen.has(key))) return false;
      if (key !== undefined) seen.add(key);
      return true;
    });
  }

  /** Returns the task that a draft duplicates, once the drafts before it have been written. */
  getEarlier(draft: Draft): TaskState {
    const earlier = this.#find(draft);
    if (earlier === null) throw new Error("the submission is not a duplicate");
    return earlier;
  }

  /** Returns the new task with the name of its idempotency key, and the write that remembers its deduplication ID. */
  register(draft: Draft, task: Task): { task: Task; operations: KeyChange[] } {
    const [key] = this.#listDeduplicationKeys(draft);
    const operations: KeyChange[] =
      key === undefined ? [] : [{ operation: "put", key, value: `${this.#now} ${task.id}` }];
    const [name, scoped = ""] = listNames(task);
    if (task.idempotency === null || name === undefined) return { task, operations };
    const { digest } = task.idempotency;
    const isFree = this.#findHolder(idempotencyKey(name)) === null;
    const idempotency = isFree ? { key: name, digest, type: task.type } : { key: scoped, clientKey: name, digest };
    return { task: { ...task, idempotency }, operations };
  }

  #find(draft: Draft): TaskState | null {
    const { submission } = draft;
    for (const key of this.#listDeduplicationKeys(draft)) {
      const [sentAt, id] = this.#queue.getValue(key)?.split(" ") ?? [];
      // The message itself may have been deleted.
      if (id !== undefined && this.#now - Number(sentAt) < deduplicationMilliseconds)
        return submit(id, submission, this.#now).after;
    }
    const unique = getUniqueKey(submission);
    return this.#findByIdempotencyKey(submission) ?? (unique === undefined ? null : this.#findHolder(unique));
  }

  #findByIdempotencyKey(submission: Submission): TaskState | null {
    const { type, idempotency } = submission;
    const [shared = null, scoped = null] = listNames(submission).map((name) => this.#findHolder(idempotencyKey(name)));
    const earlier = scoped ?? (type === (shared?.task.idempotency?.type ?? shared?.task.type) ? shared : null);
    if (earlier === null || earlier.task.idempotency?.digest === idempotency?.digest) return earlier;
    const detail = `idempotency_key ${JSON.stringify(idempotency?.key)} was used for a different submission; use a new key`;
    throw new ApiProblem("conflict", detail, { members: { task_id: earlier.task.id } });
  }

  #findHolder(key: string): TaskState | null {
    const id = this.#queue.getValue(key);
    return id === null ? null : (this.#queue.reads.tasks.get(id) ?? this.#earlier.get(id) ?? null);
  }

  /** Returns the keys for the current period and the previous one. Each is due when the next period ends. */
  #listDeduplicationKeys({ deduplicationId }: Draft): string[] {
    if (deduplicationId === undefined) return [];
    const period = Math.floor(this.#now / deduplicationMilliseconds);
    const digest = hash("sha256", deduplicationId);
    return [period + 2, period + 1].map((end) => dueKey("deduplication", end * deduplicationMilliseconds, digest));
  }
}

function hasKeys({ submission: { idempotency, uniqueKey, orderKey }, deduplicationId }: Draft): boolean {
  return (idempotency ?? uniqueKey ?? orderKey ?? deduplicationId) !== undefined;
}

/**
 * Idempotency keys are scoped by type. A task uses the unscoped name if it is free, because the tasks of earlier releases are
 * only there. The scoped name is longer than any key that a client can send.
 */
function listNames({ type, idempotency }: Pick<Task, "type" | "idempotency">): [] | [unscoped: string, scoped: string] {
  return idempotency === null ? [] : [idempotency.key, JSON.stringify([type, idempotency.key]).padEnd(256)];
}
