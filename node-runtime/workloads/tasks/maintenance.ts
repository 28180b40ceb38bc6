/**
 * Maintenance mode blocks new tasks and new claims, so that running tasks drain while the others wait. Workers can still
 * heartbeat, complete, fail and release, and tasks can be read, cancelled and retried. The mode is a key in the store, so it
 * survives restarts and applies to every node.
 */
import type { ApiProblem } from "../../http/problem.ts";
import type { Entry } from "../../store/store.ts";
import type { TaskContext } from "./context.ts";
import { formatVersion, maintenanceKey } from "./layout.ts";
import { taskProblem } from "./problems.ts";
import type { KeyChange } from "./task-codec.ts";

export interface MaintenanceState {
  readonly since: number;
  readonly actor: string;
  readonly reason: string | null;
}

/** To a node of an earlier release, this means that the mode is on, so it accepts no tasks and reports no empty queue. */
const off = {
  isOff: true,
  since: 0,
  actor: "coordinator",
  reason: `the tasks have format ${formatVersion}, which this node's release cannot read; upgrade it`,
};

type MaintenanceDeps = Pick<TaskContext, "store" | "engine" | "now">;

export class MaintenanceMode {
  readonly #deps: MaintenanceDeps;

  constructor(deps: MaintenanceDeps) {
    this.#deps = deps;
  }

  /** Returns the current state, or null if maintenance mode is off. */
  async read(): Promise<MaintenanceState | null> {
    return decodeMaintenance(await this.#deps.store.get(maintenanceKey));
  }

  /** Enables maintenance mode. Changes nothing if it is already on. */
  enable(actor: string, reason: string | null): Promise<MaintenanceState | null> {
    return this.#set(true, actor, reason);
  }

  disable(actor: string, reason: string | null): Promise<MaintenanceState | null> {
    return this.#set(false, actor, reason);
  }

  #set(isOn: boolean, actor: string, reason: string | null): Promise<MaintenanceState | null> {
    const { engine, now } = this.#deps;
    return engine.run((queue) => {
      if (isOn === (queue.maintenance !== null)) return queue.maintenance;
      const at = now();
      const action = isOn ? "maintenance-enable" : "maintenance-disable";
      const record = { at, actor, action, taskId: null, type: null, from: null, to: null } as const;
      queue.setMaintenance(
        isOn ? { since: at, actor, reason } : null,
        reason === null ? record : { ...record, reason },
      );
      return queue.maintenance;
    });
  }
}

export function maintenanceProblem(
  subject: string,
  { since, reason }: MaintenanceState,
  retryAfter: number,
): ApiProblem {
  const cause = `since ${new Date(since).toISOString()}${reason === null ? "" : ` (${reason})`}`;
  return taskProblem(
    "maintenance",
    `${subject} are rejected: the cluster is in maintenance mode ${cause}; try again later`,
    {
      headers: { "retry-after": String(Math.ceil(retryAfter / 1000)) },
    },
  );
}

export function decodeMaintenance(entry: Entry | null): MaintenanceState | null {
  const stored = entry && (JSON.parse(entry.value) as MaintenanceState);
  return stored === null || "isOff" in stored ? null : stored;
}

export function putMaintenance(state: MaintenanceState | null): KeyChange {
  return { operation: "put", key: maintenanceKey, value: JSON.stringify(state ?? off) };
}
