/** Commits transitions: the task, its indexes, its claim, its log record and the counts, all in one fenced transaction. */
import type { CommitOutcome, Committer, Guard } from "./committer.ts";
import { claimKey, type LocatedTask, stateChanges, taskKey } from "./layout.ts";
import type { LogRecord } from "./ledger.ts";
import type { TaskMetrics } from "./metrics.ts";
import type { Transition } from "./transitions.ts";

type WriteOutcome =
  | { readonly committed: true; readonly located: LocatedTask }
  | Extract<CommitOutcome, { committed: false }>;

interface WriteOptions {
  /** The actor for the operations log. */
  readonly actor: string;
  readonly guards?: readonly Guard[];
}

export class TransitionWriter {
  readonly #committer: Committer;
  readonly #metrics: TaskMetrics;
  readonly #now: () => number;
  readonly #onCommit: (located: LocatedTask) => void;

  constructor(deps: {
    committer: Committer;
    metrics: TaskMetrics;
    now: () => number;
    /** Called for every changed task. */
    onCommit: (located: LocatedTask) => void;
  }) {
    this.#committer = deps.committer;
    this.#metrics = deps.metrics;
    this.#now = deps.now;
    this.#onCommit = deps.onCommit;
  }

  /** @param before the task as it was read, or null if the transition creates it */
  async write(before: LocatedTask | null, transition: Transition, options: WriteOptions): Promise<WriteOutcome> {
    const at = this.#now();
    const outcome = await this.#committer.commit({
      guards: [...fence(before), ...(options.guards ?? [])],
      operations: stateChanges(before, transition.after),
      records: [toLogRecord(before, transition, options.actor, at)],
    });
    if (!outcome.committed) return outcome;
    this.#metrics.observe(before, transition, at);
    const located = locatedAfter(before, transition, outcome.revision);
    this.#onCommit(located);
    return { committed: true, located };
  }

  /**
   * Deletes a task.
   * @returns whether it still existed unchanged
   */
  async remove(before: LocatedTask, actor: string): Promise<boolean> {
    const { task } = before;
    const record: LogRecord = {
      at: this.#now(),
      actor,
      action: "remove",
      taskId: task.id,
      type: task.type,
      from: task.status,
      to: null,
    };
    const operations = stateChanges(before, null);
    return (await this.#committer.commit({ guards: fence(before), operations, records: [record] })).committed;
  }
}

/** Returns guards that ensure a task is unchanged since it was read. A new task needs none, because its id is unique. */
export function fence(before: LocatedTask | null): Guard[] {
  if (before === null) return [];
  const { task, claim } = before;
  const guards: Guard[] = [{ key: taskKey(task.id), target: "modRevision", revision: before.taskRevision }];
  if (claim === null) return guards;
  // The sweeper moves a claim's expiry key without writing the task, and a transition has to delete the current key.
  return [...guards, { key: claimKey(task.id), target: "modRevision", revision: before.claimRevision }];
}

function toLogRecord(before: LocatedTask | null, transition: Transition, actor: string, at: number): LogRecord {
  const { action, after, reason } = transition;
  const { task } = after;
  return {
    at,
    actor,
    action,
    taskId: task.id,
    type: task.type,
    from: before?.task.status ?? null,
    to: task.status,
    ...(reason === undefined ? {} : { reason: reason.slice(0, maxReasonLength) }),
  };
}

/** Maximum characters of a reason in the log. The task stores it in full. */
const maxReasonLength = 200;

function locatedAfter(before: LocatedTask | null, { after }: Transition, revision: number): LocatedTask {
  const { task, claim } = after;
  if (claim === null) return { task, claim, taskRevision: revision, claimRevision: 0 };
  const token = before?.claim === null || before === null ? revision : claim.token;
  return { task, claim: { ...claim, token }, taskRevision: revision, claimRevision: revision };
}
