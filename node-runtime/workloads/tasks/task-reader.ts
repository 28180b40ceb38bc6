/** Reads tasks by id, or a page at a time from an index. */
import { setImmediate } from "node:timers/promises";
import { jsonNull } from "../../common/json-text.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Entry, ReadOptions, Store } from "../../store/store.ts";
import type { PageQuery } from "./route-common.ts";
import { followUpRead, readKeysByRange } from "./follow-up-reads.ts";
import {
  claimKey,
  claimPrefix,
  duePrefix,
  getPrefixEnd,
  getTaskIdFromKey,
  type LocatedTask,
  queuePrefix,
  readLocated,
  taskKey,
  taskPrefix,
  typeQueuePrefix,
} from "./layout.ts";
import type { Task, TaskStatus } from "./task.ts";

export interface TaskQuery extends PageQuery {
  /** Undefined means all tasks. */
  readonly status?: TaskStatus | undefined;
  /** Empty or undefined means all types. */
  readonly types?: readonly string[];
  /** A further condition. */
  readonly matches?: ((task: Task) => boolean) | undefined;
}

interface TaskPage {
  /** Without payloads and results. */
  readonly tasks: readonly LocatedTask[];
  /** Null on the last page. With a filter, a page may be short or empty without being the last. */
  readonly nextCursor: string | null;
}

/** Maximum index keys scanned per page. */
const scanLimit = 1_000;

/** Tasks read at once. This bounds both the payloads in memory and the concurrent etcd calls. */
const tasksPerStep = 32;

const largeTaskLength = 32 * 1024;

/** Attempts to read a task and its claim consistently before the last result is returned anyway. */
const maxReadAttempts = 3;

export class TaskReader {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Returns null if the task does not exist. */
  async find(id: string, options?: ReadOptions): Promise<LocatedTask | null> {
    for (let attempt = 1; ; attempt += 1) {
      const [taskEntry, claimEntry] = await Promise.all([
        this.#store.get(taskKey(id), options),
        this.#store.get(claimKey(id), options),
      ]);
      if (taskEntry === null) return null;
      const located = readLocated(taskEntry, claimEntry);
      if (isConsistent(located) || attempt === maxReadAttempts) return located;
    }
  }

  /** @throws ApiProblem `not-found` */
  async get(id: string): Promise<LocatedTask> {
    const located = await this.find(id);
    if (located === null)
      throw new ApiProblem("not-found", `there is no task ${id}; it may have been removed after its retention period`);
    return located;
  }

  /**
   * Lists a page of tasks. In ascending order, pending tasks sort in claim order, scheduled ones by next attempt, finished
   * ones by finish time, and others by submission.
   */
  async list(query: TaskQuery): Promise<TaskPage> {
    const prefix = indexPrefix(query);
    const { types = [] } = query;
    const filtered = types.length > 0 && !(query.status === "pending" && types.length === 1);
    const isWanted = (type: string | undefined) => type === undefined || types.length === 0 || types.includes(type);
    const tasks: LocatedTask[] = [];
    let position = query.cursor === undefined ? null : parseCursor(query.cursor, prefix);
    let scanned = 0;
    for (;;) {
      const { entries, more } = await this.#page(
        prefix,
        position,
        query.order,
        filtered || query.matches !== undefined ? scanLimit : query.limit,
      );
      const keys = entries
        .filter((entry) => !filtered || isWanted(getIndexedType(entry, prefix)))
        .map(({ key }) => key);
      position = entries.at(-1)?.key ?? null;
      for await (const [key, located] of this.#readTasks(keys, prefix)) {
        if (!isWanted(located.task.type) || query.matches?.(located.task) === false) continue;
        if (query.status !== undefined && located.task.status !== query.status) continue;
        tasks.push(withoutContents(located));
        if (tasks.length === query.limit)
          return { tasks, nextCursor: key === position && !more ? null : formatCursor(key, prefix) };
      }
      scanned += entries.length;
      if (!more || position === null) return { tasks, nextCursor: null };
      if (scanned >= scanLimit) return { tasks, nextCursor: formatCursor(position, prefix) };
    }
  }

  /** Yields the tasks for adjacent index keys, each with its key. Skips tasks that no longer exist. */
  async *#readTasks(keys: readonly string[], prefix: string): AsyncGenerator<[string, LocatedTask]> {
    const store = this.#store;
    for (let first = 0; first < keys.length; first += tasksPerStep) {
      const step = keys.slice(first, first + tasksPerStep);
      const ids = step.map(getTaskIdFromKey);
      // Tasks and claims are adjacent only in id order. The other indexes contain no running tasks.
      const [tasks, claims] = await Promise.all([
        prefix === taskPrefix
          ? readKeysByRange(store, step)
          : Promise.all(ids.map((id) => store.get(taskKey(id), followUpRead))),
        isById(prefix) ? readKeysByRange(store, ids.map(claimKey)) : [],
      ]);
      for (const [index, key] of step.entries()) {
        const entry = tasks[index] ?? null;
        if (entry === null) continue;
        // Reads from memory or from the embedded store never yield to other requests.
        if (entry.value.length > largeTaskLength) await setImmediate();
        const read = readLocated(entry, claims[index] ?? null);
        const located = isConsistent(read) ? read : await this.find(read.task.id, followUpRead);
        if (located !== null) yield [key, located];
      }
    }
  }

  /** Reads a page of index keys, with their values (the types) if those are small. */
  async #page(prefix: string, position: string | null, order: TaskQuery["order"], limit: number) {
    const keysOnly = isById(prefix);
    if (position === null) return this.#store.range({ prefix, limit, order, keysOnly });
    // Ids have exactly 36 characters, so the next key in either direction is the next task.
    const interval =
      order === "ascending"
        ? { start: `${position}\u0000`, end: getPrefixEnd(prefix) }
        : { start: prefix, end: position };
    return this.#store.range({ ...interval, limit, order, keysOnly });
  }

  /** Returns the earliest submitted pending task, or null. Reads one task for each priority in use. */
  async oldestPending(type?: string): Promise<LocatedTask | null> {
    let oldest: string | null = null;
    let start = type === undefined ? queuePrefix : typeQueuePrefix(type);
    const end = getPrefixEnd(start);
    for (let priorities = 0; priorities < maximumPriorities; priorities += 1) {
      const options = priorities === 0 ? {} : followUpRead;
      const { entries } = await this.#store.range({ start, end, limit: 1, keysOnly: true, ...options });
      const key = entries[0]?.key;
      if (key === undefined) break;
      const id = getTaskIdFromKey(key);
      if (oldest === null || id < oldest) oldest = id;
      start = `${key.slice(0, key.length - id.length - 1)}0`;
    }
    return oldest === null ? null : this.find(oldest, followUpRead);
  }
}

/** Maximum number of priorities checked for the oldest task. */
const maximumPriorities = 64;

/** A task and its claim are read separately, so a claim may have started or ended in between. */
function isConsistent({ task, claim }: LocatedTask): boolean {
  return (task.status === "running") === (claim !== null);
}

/** Clones the error details, because a substring keeps its entire source string in memory. */
export function withoutContents(located: LocatedTask): LocatedTask {
  const { task } = located;
  const error = task.error === null ? null : structuredClone(task.error);
  return { ...located, task: { ...task, payload: jsonNull, result: jsonNull, error } };
}

/** Returns true if the task or claim keys themselves serve as the index. */
function isById(prefix: string): boolean {
  return prefix === taskPrefix || prefix === claimPrefix;
}

function indexPrefix({ status, types: [type, ...others] = [] }: TaskQuery): string {
  switch (status) {
    case undefined:
      return taskPrefix;
    case "pending":
      return type === undefined || others.length > 0 ? queuePrefix : typeQueuePrefix(type);
    case "running":
      return claimPrefix;
    case "scheduled":
      return duePrefix("retry");
    default:
      return duePrefix(status);
  }
}

/** Returns the type stored in the index, or undefined if only the task has it. */
function getIndexedType(entry: Entry, prefix: string): string | undefined {
  return isById(prefix) ? undefined : entry.value;
}

function formatCursor(key: string, prefix: string): string {
  return Buffer.from(key.slice(prefix.length)).toString("base64url");
}

function parseCursor(cursor: string, prefix: string): string {
  const rest = Buffer.from(cursor, "base64url").toString();
  if (!/^(?:\d{1,16}\/)?[0-9a-f-]{36}$/.test(rest)) {
    throw new ApiProblem(
      "invalid-request",
      `cursor must be the next_cursor of a page of the same query, got ${JSON.stringify(cursor.slice(0, 80))}`,
    );
  }
  return prefix + rest;
}
