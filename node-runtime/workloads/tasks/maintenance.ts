/**
 * Maintenance mode blocks new tasks and new claims, so that running tasks drain while the others wait. Workers can still
 * heartbeat, complete, fail and release, and tasks can be read, cancelled and retried. The mode is a key in the store, so it
 * survives restarts and applies to every node. Submissions and claims compare that key in their transactions, so none
 * commits after `enable` has responded.
 */
import type { ApiProblem } from "../../http/problem.ts";
import type { Entry, Store } from "../../store/store.ts";
import type { Committer, Guard } from "./committer.ts";
import { maintenanceKey } from "./layout.ts";
import type { LogRecord } from "./ledger.ts";
import { retryOnConflict, taskProblem } from "./problems.ts";

export interface MaintenanceState {
  readonly since: number;
  readonly actor: string;
  readonly reason: string | null;
}

/** A guard that passes while maintenance mode is off. */
export const notInMaintenance: Guard = { key: maintenanceKey, target: "createRevision", revision: 0 };

export class MaintenanceMode {
  readonly #store: Store;
  readonly #committer: Committer;
  readonly #now: () => number;

  constructor(store: Store, committer: Committer, now: () => number) {
    this.#store = store;
    this.#committer = committer;
    this.#now = now;
  }

  /** Returns the current state, or null if maintenance mode is off. */
  async read(): Promise<MaintenanceState | null> {
    return decode(await this.#store.get(maintenanceKey));
  }

  /** Enables maintenance mode. Changes nothing if it is already on. */
  enable(actor: string, reason: string | null): Promise<MaintenanceState | null> {
    return this.#change(actor, reason, (current, at) => current ?? { since: at, actor, reason });
  }

  disable(actor: string, reason: string | null): Promise<MaintenanceState | null> {
    return this.#change(actor, reason, () => null);
  }

  #change(
    actor: string,
    reason: string | null,
    decide: (current: MaintenanceState | null, at: number) => MaintenanceState | null,
  ): Promise<MaintenanceState | null> {
    return retryOnConflict("maintenance mode", async () => {
      const entry = await this.#store.get(maintenanceKey);
      const current = decode(entry);
      const at = this.#now();
      const next = decide(current, at);
      if ((current === null) === (next === null)) return current;
      const outcome = await this.#committer.commit({
        guards: [{ key: maintenanceKey, target: "modRevision", revision: entry?.modRevision ?? 0 }],
        operations: [
          next === null
            ? { operation: "delete", key: maintenanceKey }
            : { operation: "put", key: maintenanceKey, value: JSON.stringify(next) },
        ],
        records: [toLogRecord(next, actor, reason, at)],
      });
      return outcome.committed ? next : undefined;
    });
  }
}

export function maintenanceProblem(subject: string, state: MaintenanceState | null, retryAfter: number): ApiProblem {
  const since = state === null ? "" : ` since ${new Date(state.since).toISOString()}`;
  const reasonSuffix = state?.reason === null || state === null ? "" : ` (${state.reason})`;
  return taskProblem(
    "maintenance",
    `${subject} are rejected: the cluster is in maintenance mode${since}${reasonSuffix}; try again later`,
    {
      headers: { "retry-after": String(Math.ceil(retryAfter / 1000)) },
    },
  );
}

function decode(entry: Entry | null): MaintenanceState | null {
  return entry === null ? null : (JSON.parse(entry.value) as MaintenanceState);
}

function toLogRecord(next: MaintenanceState | null, actor: string, reason: string | null, at: number): LogRecord {
  const action = next === null ? "maintenance-disable" : "maintenance-enable";
  return { at, actor, action, taskId: null, type: null, from: null, to: null, ...(reason === null ? {} : { reason }) };
}
