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
  parseIndexValue,
  stateKey,
  taskKey,
  taskPrefix,
  typeQueuePrefix,
} from "./layout.ts";
import { taskNotFound } from "./problems.ts";
import { readQueueHeads } from "./queue-heads.ts";
import { decodeTask } from "./task-codec.ts";
import { isOfType, type Task, type TaskState, type TaskStatus } from "./task.ts";

interface TaskQuery extends PageQuery {
  /** Undefined means all tasks. */
  readonly status?: TaskStatus | undefined;
  /** Empty or undefined means all types. */
  readonly types?: readonly string[];
  /** A further condition. */
  readonly matches?: ((task: Task) => boolean) | undefined;
}

interface TaskPage {
  /** Without payloads and results. */
  readonly tasks: readonly TaskState[];
  /** Null on the last page. With a filter, a page may be short or empty without being the last. */
  readonly nextCursor: string | null;
}

/** A page of an index. A position is a key without the index's prefix. */
interface IndexPage {
  readonly entries: readonly { readonly position: string; readonly type?: string }[];
  readonly more: boolean;
}

type PageShape = Pick<PageQuery, "order" | "limit"> & ReadOptions & { readonly after: string | undefined };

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
  async find(id: string, options?: ReadOptions): Promise<TaskState | null> {
    for (let attempt = 1; ; attempt += 1) {
      const claim = await this.#store.get(claimKey(id), options);
      const state = await this.#store.get(stateKey(id), followUpRead);
      const task = await this.#store.get(taskKey(id), followUpRead);
      if (task === null) return null;
      const found = decodeTask(id, { claim, state, task });
      if (isConsistent(found) || attempt === maxReadAttempts) return found;
    }
  }

  /** @throws ApiProblem `not-found` */
  async get(id: string): Promise<TaskState> {
    const state = await this.find(id);
    if (state === null) throw taskNotFound(id);
    return state;
  }

  /**
   * Lists a page of tasks. In ascending order, pending tasks sort in claim order, scheduled ones by next attempt, finished
   * ones by finish time, and others by submission.
   */
  async list(query: TaskQuery): Promise<TaskPage> {
    const { status, types = [], matches } = query;
    const isFiltered = matches !== undefined || (types.length > 0 && status !== "pending");
    const tasks: TaskState[] = [];
    let after = query.cursor === undefined ? undefined : parseCursor(query.cursor);
    let scanned = 0;
    for (;;) {
      const shape = { after, order: query.order, limit: isFiltered ? scanLimit : query.limit };
      const page = await this.readIndex(status, types, shape);
      const { positions, more } = page;
      after = page.last;
      for await (const [position, state] of this.#readTasks(positions, status)) {
        if (!isOfType(types, state.task.type) || matches?.(state.task) === false) continue;
        if (status !== undefined && state.task.status !== status) continue;
        tasks.push(withoutContents(state));
        if (tasks.length === query.limit)
          return { tasks, nextCursor: position === after && !more ? null : formatCursor(position) };
      }
      scanned += page.scanned;
      if (!more || after === undefined) return { tasks, nextCursor: null };
      if (scanned >= scanLimit) return { tasks, nextCursor: formatCursor(after) };
    }
  }

  /**
   * Reads one page of the index of a status. Its positions end with the IDs of the tasks that may have these types.
   * @returns also the last position that was scanned, and how many were
   */
  async readIndex(
    status: TaskStatus | undefined,
    types: readonly string[],
    shape: PageShape,
  ): Promise<{ positions: string[]; last: string | undefined; scanned: number; more: boolean }> {
    const { entries, more } = await (status === "pending"
      ? this.#readPendingPage(types, shape)
      : this.#readPage(indexPrefix(status), shape));
    const wanted = entries.filter(({ type }) => type === undefined || isOfType(types, type));
    const positions = wanted.map(({ position }) => position);
    return { positions, last: entries.at(-1)?.position, scanned: entries.length, more };
  }

  /** Yields the tasks for adjacent positions of an index. Skips tasks that no longer exist. */
  async *#readTasks(positions: readonly string[], status: TaskStatus | undefined): AsyncGenerator<[string, TaskState]> {
    const store = this.#store;
    // The keys of tasks are adjacent only if all are listed.
    const read = (keys: readonly string[]): Promise<(Entry | null)[]> =>
      status === undefined
        ? readKeysByRange(store, keys)
        : Promise.all(keys.map((key) => store.get(key, followUpRead)));
    const mayRun = status === undefined || status === "pending" || status === "running";
    for (let first = 0; first < positions.length; first += tasksPerStep) {
      const step = positions.slice(first, first + tasksPerStep);
      const ids = step.map(getTaskIdFromKey);
      const claims = mayRun ? await read(ids.map(claimKey)) : [];
      const states = await read(ids.map(stateKey));
      const tasks = await read(ids.map(taskKey));
      for (const [index, position] of step.entries()) {
        const task = tasks[index] ?? null;
        if (task === null) continue;
        const state = states[index] ?? null;
        // Reads from memory or from the embedded store never yield to other requests.
        if (task.value.length + (state?.value.length ?? 0) > largeTaskLength) await setImmediate();
        const found = decodeTask(getTaskIdFromKey(position), { claim: claims[index] ?? null, state, task });
        const current = isConsistent(found) ? found : await this.find(found.task.id, followUpRead);
        if (current !== null) yield [position, current];
      }
    }
  }

  async #readPage(prefix: string, { after, ...shape }: PageShape): Promise<IndexPage> {
    // The values of the other indexes are small, and have the types.
    const keysOnly = prefix === taskPrefix || prefix === claimPrefix;
    // Ids have exactly 36 characters, so the next key in either direction is the next task.
    const selection =
      after === undefined
        ? { prefix }
        : shape.order === "ascending"
          ? { start: `${prefix}${after}\u0000`, end: getPrefixEnd(prefix) }
          : { start: prefix, end: prefix + after };
    const { entries, more } = await this.#store.range({ ...selection, ...shape, keysOnly });
    const toEntry = ({ key, value }: Entry) => ({
      position: key.slice(prefix.length),
      ...(!keysOnly && { type: parseIndexValue(value).type }),
    });
    return { entries: entries.map(toEntry), more };
  }

  /**
   * Merges the queues of the types.
   * @param types empty means all
   */
  async #readPendingPage(types: readonly string[], shape: PageShape): Promise<IndexPage> {
    const { after, order, limit } = shape;
    const compare = (a: string, b: string): number => (a < b === (order === "ascending") ? -1 : 1);
    const heads = types.length === 0 ? await readQueueHeads(this.#store) : undefined;
    let positions: string[] = [];
    let more = false;
    for (const [index, type] of [...(heads?.keys() ?? types)].entries()) {
      const head = heads?.get(type);
      if (head?.isComplete) {
        positions.push(
          ...head.orders.filter((each) => after === undefined || (each !== after && compare(after, each) < 0)),
        );
        continue;
      }
      const page = await this.#readPage(typeQueuePrefix(type), { ...shape, ...((heads ?? index > 0) && followUpRead) });
      positions.push(...page.entries.map(({ position }) => position));
      more ||= page.more;
    }
    more ||= positions.length > limit;
    positions = positions.sort(compare).slice(0, limit);
    return { entries: positions.map((position) => ({ position })), more };
  }

  /**
   * Returns the earliest submitted pending task, or null.
   * @param isWanted default: all types
   */
  async oldestPending(isWanted: (type: string) => boolean = () => true): Promise<TaskState | null> {
    const ids: string[] = [];
    for (const [type, { orders, isComplete }] of await readQueueHeads(this.#store)) {
      if (!isWanted(type)) continue;
      ids.push(...(isComplete ? orders.map(getTaskIdFromKey) : await this.#readFirstIds(type, followUpRead)));
    }
    return this.#findOldest(ids);
  }

  async oldestPendingOfType(type: string): Promise<TaskState | null> {
    return this.#findOldest(await this.#readFirstIds(type));
  }

  #findOldest(ids: readonly string[]): Promise<TaskState | null> {
    if (ids.length === 0) return Promise.resolve(null);
    return this.find(
      ids.reduce((a, b) => (a < b ? a : b)),
      followUpRead,
    );
  }

  /** Returns the first pending task of each priority that a type uses. */
  async #readFirstIds(type: string, options?: ReadOptions): Promise<string[]> {
    const ids: string[] = [];
    const end = getPrefixEnd(typeQueuePrefix(type));
    for (let start = typeQueuePrefix(type); ids.length < maximumPriorities;) {
      const page = { start, end, limit: 1, keysOnly: true };
      const [entry] = (await this.#store.range({ ...page, ...(ids.length === 0 ? options : followUpRead) })).entries;
      if (entry === undefined) break;
      const id = getTaskIdFromKey(entry.key);
      ids.push(id);
      start = getPrefixEnd(entry.key.slice(0, -id.length));
    }
    return ids;
  }
}

/** Maximum number of priorities checked for the oldest task. */
const maximumPriorities = 64;

/** In format 2, a claim may have started or ended between the reads. */
function isConsistent({ task, claim }: TaskState): boolean {
  return (task.status === "running") === (claim !== null);
}

/** Clones the error details, because a substring keeps its entire source string in memory. */
export function withoutContents(state: TaskState): TaskState {
  const { task } = state;
  const error = task.error === null ? null : structuredClone(task.error);
  return { ...state, task: { ...task, payload: jsonNull, result: jsonNull, error } };
}

function indexPrefix(status: Exclude<TaskStatus, "pending"> | undefined): string {
  if (status === undefined) return taskPrefix;
  return status === "running" ? claimPrefix : duePrefix(status === "scheduled" ? "retry" : status);
}

export function formatCursor(position: string): string {
  return Buffer.from(position).toString("base64url");
}

export function parseCursor(cursor: string): string {
  const rest = Buffer.from(cursor, "base64url").toString();
  if (!/^(?:\d{1,16}\/)?[0-9a-f-]{36}$/.test(rest)) {
    throw new ApiProblem(
      "invalid-request",
      `cursor must be the next_cursor of a page of the same query, got ${JSON.stringify(cursor.slice(0, 80))}`,
    );
  }
  return rest;
}
