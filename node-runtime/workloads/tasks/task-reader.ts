/** Reads tasks: one by its id, or a page of an index. */
import { jsonNull } from "../../common/json-text.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Entry, ReadOptions, Store } from "../../store/store.ts";
import { following, readBetween } from "./following-reads.ts";
import {
  claimKey,
  claimPrefix,
  duePrefix,
  idOfKey,
  type LocatedTask,
  queuePrefix,
  readLocated,
  taskKey,
  taskPrefix,
  typeQueuePrefix,
} from "./layout.ts";
import type { TaskStatus } from "./task.ts";

export interface TaskQuery {
  /** Undefined: every task. */
  readonly status?: TaskStatus;
  /** Empty or undefined: every type. */
  readonly types?: readonly string[];
  readonly limit: number;
  readonly order: "ascending" | "descending";
  readonly cursor?: string;
}

interface TaskPage {
  /** Without payloads and results. */
  readonly tasks: readonly LocatedTask[];
  /** Null at the end. With a filter a page may be short, or empty, and still not be the last one. */
  readonly nextCursor: string | null;
}

/** Index keys that one page looks at. */
const scanLimit = 1_000;

/** Tasks that a page reads at once: it holds no more payloads than these, and has no more calls of etcd under way. */
const tasksPerStep = 32;

/** Readings of a task and its claim that do not belong together before the latest is given out. */
const maximumReadings = 3;

export class TaskReader {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Null where there is no such task. */
  async find(id: string, options?: ReadOptions): Promise<LocatedTask | null> {
    for (let reading = 1; ; reading += 1) {
      const [taskEntry, claimEntry] = await Promise.all([
        this.#store.get(taskKey(id), options),
        this.#store.get(claimKey(id), options),
      ]);
      if (taskEntry === null) return null;
      const located = readLocated(taskEntry, claimEntry);
      if (belongTogether(located) || reading === maximumReadings) return located;
    }
  }

  /** @throws ApiProblem `not-found` */
  async get(id: string): Promise<LocatedTask> {
    const located = await this.find(id);
    if (located === null)
      throw new ApiProblem("not-found", `there is no task ${id}; it may have been removed after its retention`);
    return located;
  }

  /**
   * Ascending order of the indexes: pending tasks as they will be claimed, scheduled by their next attempt, finished by
   * the time of finishing, others by submission.
   */
  async list(query: TaskQuery): Promise<TaskPage> {
    const prefix = indexPrefix(query);
    const { types = [] } = query;
    const filtered = types.length > 0 && !(query.status === "pending" && types.length === 1);
    const isWanted = (type: string | undefined) => type === undefined || types.length === 0 || types.includes(type);
    const tasks: LocatedTask[] = [];
    let position = query.cursor === undefined ? null : readCursor(query.cursor, prefix);
    let looked = 0;
    for (;;) {
      const { entries, more } = await this.#page(prefix, position, query.order, filtered ? scanLimit : query.limit);
      const keys = entries.filter((entry) => !filtered || isWanted(typeOf(entry, prefix))).map(({ key }) => key);
      position = entries.at(-1)?.key ?? null;
      for await (const [key, located] of this.#tasksOf(keys, prefix)) {
        if (!isWanted(located.task.type)) continue;
        if (query.status !== undefined && located.task.status !== query.status) continue;
        tasks.push(withoutContents(located));
        if (tasks.length === query.limit)
          return { tasks, nextCursor: key === position && !more ? null : showCursor(key, prefix) };
      }
      looked += entries.length;
      if (!more || position === null) return { tasks, nextCursor: null };
      if (looked >= scanLimit) return { tasks, nextCursor: showCursor(position, prefix) };
    }
  }

  /** The tasks of neighbours in an index that are still there, each with its key. */
  async *#tasksOf(keys: readonly string[], prefix: string): AsyncGenerator<[string, LocatedTask]> {
    const store = this.#store;
    for (let first = 0; first < keys.length; first += tasksPerStep) {
      const step = keys.slice(first, first + tasksPerStep);
      const ids = step.map(idOfKey);
      // Only in the order of ids do tasks and claims lie side by side; the other indexes hold no running task.
      const [tasks, claims] = await Promise.all([
        prefix === taskPrefix
          ? readBetween(store, step)
          : Promise.all(ids.map((id) => store.get(taskKey(id), following))),
        isById(prefix) ? readBetween(store, ids.map(claimKey)) : [],
      ]);
      for (const [index, key] of step.entries()) {
        const entry = tasks[index] ?? null;
        if (entry === null) continue;
        const read = readLocated(entry, claims[index] ?? null);
        const located = belongTogether(read) ? read : await this.find(read.task.id, following);
        if (located !== null) yield [key, located];
      }
    }
  }

  /** Pages of the keys; values (the types) come along where they are small. */
  async #page(prefix: string, position: string | null, order: TaskQuery["order"], limit: number) {
    const keysOnly = isById(prefix);
    if (position === null) return this.#store.range({ prefix, limit, order, keysOnly });
    // No id goes on after its 36 characters: the next key in either direction is the next task.
    const interval =
      order === "ascending" ? { start: `${position}\u0000`, end: endOf(prefix) } : { start: prefix, end: position };
    return this.#store.range({ ...interval, limit, order, keysOnly });
  }

  /** The pending task that was submitted first; null without one. Looks at one task of each priority in use. */
  async oldestPending(): Promise<LocatedTask | null> {
    let oldest: string | null = null;
    let start = queuePrefix;
    const end = endOf(queuePrefix);
    for (let priorities = 0; priorities < maximumPriorities; priorities += 1) {
      const options = priorities === 0 ? {} : following;
      const { entries } = await this.#store.range({ start, end, limit: 1, keysOnly: true, ...options });
      const key = entries[0]?.key;
      if (key === undefined) break;
      const id = idOfKey(key);
      if (oldest === null || id < oldest) oldest = id;
      start = `${key.slice(0, key.length - id.length - 1)}0`;
    }
    return oldest === null ? null : this.find(oldest, following);
  }
}

/** Priorities looked at for the oldest task. */
const maximumPriorities = 64;

/** A task and its claim are read one after the other; a claim may have begun or ended in between. */
function belongTogether({ task, claim }: LocatedTask): boolean {
  return (task.status === "running") === (claim !== null);
}

/** The details of an error are copied: a piece of a string keeps all of it in memory. */
function withoutContents(located: LocatedTask): LocatedTask {
  const { task } = located;
  const error = task.error === null ? null : structuredClone(task.error);
  return { ...located, task: { ...task, payload: jsonNull, result: jsonNull, error } };
}

/** Whether it is the tasks or the claims themselves that serve as the index. */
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

/** The type that the index tells; undefined where only the task tells. */
function typeOf(entry: Entry, prefix: string): string | undefined {
  return isById(prefix) ? undefined : entry.value;
}

/** Above every key of a prefix that ends with a slash. */
function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}

function showCursor(key: string, prefix: string): string {
  return Buffer.from(key.slice(prefix.length)).toString("base64url");
}

function readCursor(cursor: string, prefix: string): string {
  const rest = Buffer.from(cursor, "base64url").toString();
  if (!/^(?:\d{1,16}\/)?[0-9a-f-]{36}$/.test(rest)) {
    throw new ApiProblem(
      "invalid-request",
      `cursor must be the next_cursor of a page of the same query, got ${JSON.stringify(cursor.slice(0, 80))}`,
    );
  }
  return prefix + rest;
}
