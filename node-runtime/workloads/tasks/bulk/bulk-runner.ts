/** Works through the bulk operations on the owner. They take turns, and each step commits its changes with its position. */
import { logFirstFailure, Loop } from "../../../common/loop.ts";
import type { TaskContext } from "../context.ts";
import { NotCountedError, type QueueState } from "../engine/queue-state.ts";
import { endedBulkPrefix, getTaskIdFromKey, runningBulkPrefix } from "../layout.ts";
import { hasCode } from "../problems.ts";
import { applyOperation, isEager } from "./bulk-actions.ts";
import { type BulkOperation, readBulkOperations, saveBulkOperation } from "./bulk-operation.ts";
import { getScope } from "./bulk-operations.ts";

/** Each is read with its payload, and delays the round's other requests. */
const tasksPerStep = 64;
const keysPerStep = 512;

/** For the same types. */
const maxEnded = 20;
const endedRetentionMilliseconds = 7 * 86_400_000;

export class BulkRunner {
  readonly #deps: TaskContext;
  #loop: Loop | undefined;

  constructor(deps: TaskContext) {
    this.#deps = deps;
  }

  start(): void {
    this.#loop ??= new Loop({
      round: () => this.#round(),
      onError: logFirstFailure(this.#deps.log, "a step of a bulk operation failed and will be retried"),
    });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  wake(): void {
    this.start();
    this.#loop?.wake();
  }

  async #round(): Promise<number> {
    const { store, engine, settings, isPassive, ownership } = this.#deps;
    const { sweepInterval } = settings();
    if (isPassive() || ownership.remote !== undefined) return sweepInterval;
    // The store may not have the operation yet that has woken it.
    await engine.inFlight;
    const startedAt = performance.now();
    let hasProgress = false;
    for (const operation of await readBulkOperations(store, runningBulkPrefix))
      hasProgress = (await this.#step(operation)) || hasProgress;
    // The pause leaves most of the owner's time to the clients.
    return hasProgress ? performance.now() - startedAt : sweepInterval;
  }

  /** @returns false if it waits for room in the queue */
  async #step(read: BulkOperation): Promise<boolean> {
    const { engine, reader, deletionPause } = this.#deps;
    const pauseEnd = (await deletionPause.read())?.getTime() ?? 0;
    const { id, types, position, destination } = read;
    const [status] = read.remaining;
    // A task that its group unblocks moves towards the front of the queue, where a descending scan has not been yet.
    const order = isEager(read) && status === "pending" ? "descending" : "ascending";
    const page = await reader.readIndex(status, types, { after: position, order, limit: keysPerStep });
    const positions = page.positions.slice(0, tasksPerStep);
    const isWhole = positions.length === page.positions.length;
    const next = await engine.runCommand(async (queue) => {
      // A limit could need the counts in the middle of the step.
      if (!isEager(read) && !queue.isCounted) throw new NotCountedError();
      await Promise.all(positions.map((each) => queue.reads.loadTask(getTaskIdFromKey(each), destination)));
      return () => {
        queue.pauseEnd = pauseEnd;
        const current = queue.bulkOperations.get(id);
        if (current === undefined || current.position !== position || current.remaining[0] !== status) return undefined;
        const visited = current.state === "running" ? this.#visit(queue, { ...current, pauseEnd }, positions) : current;
        const isAtPageEnd =
          isWhole && visited.position === (positions.at(-1) ?? position) && visited.state === "running";
        const advanced = isAtPageEnd ? passPage(visited, page) : visited;
        if (advanced.state !== "running") return saveBulkOperation(queue, { ...advanced, endedAt: this.#deps.now() });
        return hasMoved(current, advanced) || advanced.reason !== current.reason
          ? saveBulkOperation(queue, advanced)
          : current;
      };
    });
    if (next !== undefined && next.state !== "running") await this.#prune();
    return next === undefined || hasMoved(read, next);
  }

  /** Applies the operation to the tasks in order, until it has reached its limit or the queue is full. */
  #visit(queue: QueueState, operation: BulkOperation, positions: readonly string[]): BulkOperation {
    const { limit } = operation;
    const visited = { ...operation };
    for (const position of positions) {
      if (visited.changed + visited.skipped === limit) return { ...visited, state: "completed" };
      try {
        if (applyOperation(this.#deps, queue, operation, getTaskIdFromKey(position))) visited.changed += 1;
      } catch (error) {
        if (!hasCode(error, "conflict", "queue-full")) throw error;
        visited.reason = error.message;
        if (error.code === "queue-full") return { ...visited, state: limit === undefined ? "running" : "failed" };
        visited.skipped += 1;
      }
      visited.position = position;
    }
    return visited;
  }

  async #prune(): Promise<void> {
    const { store, engine, now } = this.#deps;
    const byScope = Map.groupBy(await readBulkOperations(store, endedBulkPrefix), getScope);
    const isOld = ({ endedAt = 0 }: BulkOperation, index: number, all: readonly BulkOperation[]): boolean =>
      index < all.length - maxEnded || endedAt < now() - endedRetentionMilliseconds;
    const old = [...byScope.values()].flatMap((operations) => operations.filter(isOld));
    if (old.length === 0) return;
    await engine.run((queue) => {
      for (const { id } of old) queue.stage({ operations: [{ operation: "delete", key: endedBulkPrefix + id }] });
    });
  }
}

/** Moves an operation past a page of the index. */
function passPage(
  operation: BulkOperation,
  { last, more }: { last: string | undefined; more: boolean },
): BulkOperation {
  if (more) return { ...operation, position: last };
  const remaining = operation.remaining.slice(1);
  const state = remaining.length === 0 ? "completed" : "running";
  const reason = operation.skipped === 0 ? undefined : operation.reason;
  return { ...operation, position: undefined, remaining, state, reason };
}

function hasMoved(before: BulkOperation, after: BulkOperation): boolean {
  return before.position !== after.position || before.remaining.length !== after.remaining.length;
}
