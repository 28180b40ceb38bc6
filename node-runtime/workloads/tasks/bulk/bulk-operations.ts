/** Starts, reads and cancels bulk operations. They are stored, so they outlast their requests and the owner. */
import { setTimeout as delay } from "node:timers/promises";
import { ApiProblem } from "../../../http/problem.ts";
import type { TaskContext } from "../context.ts";
import type { QueueState } from "../engine/queue-state.ts";
import { endedBulkPrefix, runningBulkPrefix } from "../layout.ts";
import { createIdGenerator, isOfType } from "../task.ts";
import { actionStatuses } from "./bulk-actions.ts";
import {
  type BulkOperation,
  type BulkRequest,
  getSubmissionTime,
  readBulkOperations,
  saveBulkOperation,
} from "./bulk-operation.ts";

/** For the same types. */
const maxRunning = 10;

const maxPollMilliseconds = 200;

interface BulkDeps extends Pick<TaskContext, "store" | "engine" | "now"> {
  onStart: () => void;
}

export class BulkOperations {
  readonly #deps: BulkDeps;
  readonly #nextId: () => string;

  constructor(deps: BulkDeps) {
    this.#deps = deps;
    this.#nextId = createIdGenerator(deps.now);
  }

  /** @throws ApiProblem `too-many-requests` */
  start(request: BulkRequest): Promise<BulkOperation> {
    return this.#deps.engine.run((queue) => {
      if ([...queue.bulkOperations.values()].filter((each) => getScope(each) === getScope(request)).length < maxRunning)
        return this.begin(queue, request);
      const detail = `${maxRunning} bulk operations are running for these types; wait for one, or cancel it`;
      throw new ApiProblem("too-many-requests", detail, { headers: { "retry-after": "1" } });
    });
  }

  /** Starts an operation within a command of the engine. */
  begin(queue: QueueState, request: BulkRequest): BulkOperation {
    const { now, onStart } = this.#deps;
    const { action, types, statuses = actionStatuses[action], began = getSubmissionTime(queue, now()) } = request;
    const remaining = actionStatuses[action].filter((status) => statuses.includes(status));
    const counts = queue.isCounted ? [...queue.usage.byType].filter(([type]) => isOfType(types, type)) : undefined;
    const candidates = counts
      ?.flatMap(([, usage]) => remaining.map((status) => usage[status]))
      .reduce((a, b) => a + b, 0);
    const progress = { remaining, state: "running", candidates: candidates ?? null, changed: 0, skipped: 0 } as const;
    onStart();
    return saveBulkOperation(queue, { ...request, id: this.#nextId(), began, pauseEnd: queue.pauseEnd, ...progress });
  }

  /** @throws ApiProblem `not-found` */
  async get(id: string): Promise<BulkOperation> {
    const { store } = this.#deps;
    const entry = (await store.get(runningBulkPrefix + id)) ?? (await store.get(endedBulkPrefix + id));
    if (entry === null) throw bulkOperationNotFound(id);
    return JSON.parse(entry.value) as BulkOperation;
  }

  /** Returns the running operations and the recent ones, newest first. */
  async list(): Promise<BulkOperation[]> {
    const { store } = this.#deps;
    const running = await readBulkOperations(store, runningBulkPrefix);
    const all = new Map(
      [...running, ...(await readBulkOperations(store, endedBulkPrefix))].map((each) => [each.id, each]),
    );
    return [...all.values()].sort((a, b) => (a.id < b.id ? 1 : -1));
  }

  /** Returns the operation once it has ended, or as it is when the signal aborts. */
  async wait(id: string, signal: AbortSignal): Promise<BulkOperation> {
    for (let pause = 2; ; pause = Math.min(2 * pause, maxPollMilliseconds)) {
      await delay(pause);
      const operation = await this.get(id);
      if (operation.state !== "running" || signal.aborted) return operation;
    }
  }

  /**
   * Stops an operation. Its changes stay. Idempotent.
   * @throws ApiProblem `not-found`; `conflict` if a change of a queue depends on it
   */
  async cancel(id: string): Promise<BulkOperation> {
    const { engine, now } = this.#deps;
    const cancelled = await engine.run((queue) => {
      const operation = queue.bulkOperations.get(id);
      if (operation?.action === "set-retention" || operation?.deletesQueue)
        throw new ApiProblem(
          "conflict",
          `bulk operation ${id} completes a change of its queue, so it cannot be cancelled`,
        );
      return operation && saveBulkOperation(queue, { ...operation, state: "cancelled", endedAt: now() });
    });
    return cancelled ?? this.get(id);
  }
}

export function getScope({ types }: BulkRequest): string {
  return types.join(" ");
}

export function bulkOperationNotFound(id: string): ApiProblem {
  return new ApiProblem("not-found", `there is no bulk operation ${id}; only the recent ones are kept`);
}
