/**
 * Removes finished tasks and trims the operations log. The indexes are ordered by time, not by type, so the owner remembers
 * for each type the position before which it has no task.
 */
import type { HealthCheck } from "../../../common/health-check.ts";
import type { Entry } from "../../../store/store.ts";
import type { TaskContext } from "../context.ts";
import type { Declarations } from "../declarations.ts";
import type { QueueState } from "../engine/queue-state.ts";
import { duePrefix, getPrefixEnd, getTaskIdFromKey, padTime, parseIndexValue } from "../layout.ts";
import { keptRecords, readLedgers } from "../ledger.ts";
import type { LogTrimmer } from "../operations-log.ts";
import type { FinalStatus, Task } from "../task.ts";
import {
  planRemovals,
  type Removal,
  type RetentionGroup,
  retentionGroups,
  type RetentionInput,
} from "./retention-plan.ts";
import { operationsLog, planEviction } from "./space-eviction.ts";

const keysPerStep = 512;

/** Tasks in format 2 are read with their payloads. */
const loadsPerStep = 64;

const minLogRecords = 1_000;
const logRecordBytes = 150;

const warningIntervalMilliseconds = 600_000;

const overrideReason =
  "the store is filling up, so finished tasks are deleted despite the deletion pause; " +
  "raise the store's quota, or recover the deleted tasks from a clone";

/** Sorts after every position. */
const end = "~";

interface RetentionDeps extends TaskContext {
  trimmer: LogTrimmer;
  declarations: Declarations;
}

interface IndexedTask {
  readonly status: FinalStatus;
  readonly entry: Entry;
  /** `<time>/<id>` */
  readonly position: string;
}

/** All tasks of a group between two positions, inclusive, in the order of their finish times. */
interface Page {
  readonly group: RetentionGroup;
  readonly tasks: readonly IndexedTask[];
  readonly from: string;
  readonly through: string;
}

export class Retention {
  readonly #deps: RetentionDeps;
  #warnedAt = -Infinity;
  /** Stays set until the pause ends, because eviction soon makes room. */
  #hasOverriddenPause = false;
  /** The positions are valid only for the state that they were found with. */
  #known: { readonly queue: WeakRef<QueueState>; readonly positions: readonly Map<string, string>[] } | undefined;

  constructor(deps: RetentionDeps) {
    this.#deps = deps;
  }

  /** Must be called for each task that finishes. */
  observe({ type, status, finishedAt }: Task): void {
    const positions = this.#known?.positions[status === "failed" ? 1 : 0];
    const known = positions?.get(type);
    if (known === undefined || (known !== end && (finishedAt ?? 0) > Number.parseInt(known, 10))) return;
    positions?.set(type, padTime(finishedAt ?? 0));
  }

  health(): HealthCheck[] {
    return this.#hasOverriddenPause ? [{ name: "task_retention", status: "degraded", reason: overrideReason }] : [];
  }

  /**
   * During the deletion pause, history gives way only to work, which a full store would reject.
   * @returns whether more can be removed immediately
   */
  async step(): Promise<boolean> {
    const { store, engine, space, trimmer, settings, deletionPause } = this.#deps;
    const [{ sum }] = await Promise.all([readLedgers(store), space.measure()]);
    const isPaused = await deletionPause.isActive();
    const records = keptRecords(sum.log);
    const { hasMore, logBytes } = await engine.runCommand(async (queue) => {
      const forSpace = planEviction(space, queue.usage, Math.max(0, records - minLogRecords) * logRecordBytes);
      if (forSpace.size > 0) this.#warn([...forSpace.keys()]);
      this.#hasOverriddenPause = isPaused && (this.#hasOverriddenPause || forSpace.size > 0);
      const plan = (group: RetentionGroup) => this.#plan(queue, group, { forSpace, isPaused });
      const pages = await Promise.all(retentionGroups.map((group) => this.#readPage(queue, group, plan(group))));
      return () => {
        // The round's other commands may have changed the counts.
        const more = pages.map((page) => page !== undefined && this.#remove(queue, page, plan(page.group)));
        return { hasMore: more.includes(true), logBytes: forSpace.get(operationsLog) ?? 0 };
      };
    });
    space.resize(-logBytes);
    const forSpace = logBytes === 0 ? Infinity : records - Math.ceil(logBytes / logRecordBytes);
    const maxRecords = Math.min(isPaused ? Infinity : settings().retention.maxOperations, forSpace);
    return (records > maxRecords && (await trimmer.trim(maxRecords)) && logBytes === 0) || hasMore;
  }

  #warn(types: readonly string[]): void {
    if (performance.now() - this.#warnedAt < warningIntervalMilliseconds) return;
    this.#warnedAt = performance.now();
    this.#deps.log.warn({ types }, "the store is filling up, so history is deleted before its retention ends");
  }

  #getPositions(queue: QueueState, group: RetentionGroup): Map<string, string> {
    if (this.#known?.queue.deref() !== queue)
      this.#known = { queue: new WeakRef(queue), positions: retentionGroups.map(() => new Map<string, string>()) };
    return this.#known.positions[retentionGroups.indexOf(group)] as Map<string, string>;
  }

  /** Returns the removals that may find a task. */
  #plan(
    queue: QueueState,
    group: RetentionGroup,
    step: Pick<RetentionInput, "forSpace" | "isPaused">,
  ): Map<string, Removal> {
    const { settings, declarations, now } = this.#deps;
    // A new config may lower the default and give a type a longer retention at once.
    if (!declarations.areApplied(queue)) return new Map();
    const getPolicy = queue.limits.getPolicy.bind(queue.limits);
    const input = { retention: settings().retention, usage: queue.usage.byType, getPolicy, now: now(), ...step };
    const removals = planRemovals(input, group);
    const positions = this.#getPositions(queue, group);
    // A type with a limit of 0 would otherwise scan the whole index for each task.
    for (const type of positions.keys())
      if (!removals.has(type) && !queue.limits.policies.has(type)) positions.delete(type);
    return new Map([...removals].filter(([type, removal]) => applies(removal, positions.get(type) ?? "0")));
  }

  async #readPage(queue: QueueState, group: RetentionGroup, removals: Map<string, Removal>): Promise<Page | undefined> {
    if (removals.size === 0) return undefined;
    const positions = this.#getPositions(queue, group);
    const from = [...removals.keys()].map((type) => positions.get(type) ?? "").reduce((a, b) => (a < b ? a : b));
    let through = end;
    const read = async (status: FinalStatus): Promise<IndexedTask[]> => {
      const prefix = duePrefix(status);
      const range = { start: prefix + from, end: getPrefixEnd(prefix), limit: keysPerStep };
      const { entries, more } = await this.#deps.store.range(range);
      const tasks = entries.map((entry) => ({ status, entry, position: entry.key.slice(prefix.length) }));
      const outdated = tasks.filter(({ entry }) => !entry.value.includes(" ") && removals.has(entry.value));
      const last = outdated[loadsPerStep - 1] ?? (more ? tasks.at(-1) : undefined);
      if (last !== undefined && last.position < through) through = last.position;
      await Promise.all(
        outdated.slice(0, loadsPerStep).map(({ position }) => queue.reads.loadTask(getTaskIdFromKey(position))),
      );
      return tasks;
    };
    const tasks = (await Promise.all(group.statuses.map(read))).flat().filter(({ position }) => position <= through);
    return { group, tasks: tasks.sort((a, b) => (a.position < b.position ? -1 : 1)), from, through };
  }

  /** @returns whether a removal continues after the page */
  #remove(queue: QueueState, page: Page, removals: Map<string, Removal>): boolean {
    const positions = this.#getPositions(queue, page.group);
    for (const type of removals.keys()) if ((positions.get(type) ?? "") < page.from) removals.delete(type);
    for (const { status, entry, position } of page.tasks) {
      const { type, bytes, digest } = parseIndexValue(entry.value);
      const removal = removals.get(type);
      if (removal === undefined) continue;
      const isKnown = digest !== undefined || queue.reads.tasks.has(getTaskIdFromKey(position));
      if (!isKnown || !applies(removal, position)) {
        positions.set(type, position);
        removals.delete(type);
      } else if (queue.removeFinished(entry, status, "coordinator")) {
        removal.tasks -= 1;
        removal.bytes -= bytes;
      }
    }
    for (const type of removals.keys())
      if ((positions.get(type) ?? "") < page.through) positions.set(type, page.through);
    return [...removals.values()].some((removal) => applies(removal, page.through));
  }
}

function applies({ through, tasks, bytes }: Removal, position: string): boolean {
  return position !== end && (tasks > 0 || bytes > 0 || Number.parseInt(position, 10) <= through);
}
