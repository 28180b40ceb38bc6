/** The true states of all tasks, read from the store's commits. Only this file of the simulator knows the stored keys. */
import type { SimulatedCluster } from "../../../../store/testing/simulated-store.ts";
import { getEventKey } from "../../../../store/watcher.ts";
import { claimKey, readLocated, taskKey, taskPrefix } from "../../layout.ts";
import type { TaskState } from "../../task.ts";

export interface TaskVersion extends TaskState {
  readonly revision: number;
  /** When it was committed. */
  readonly at: number;
}

/** The revisions of the store when a request was sent, and when its response arrived. */
export interface Interval {
  readonly from: number;
  readonly to: number;
}

export class TaskHistory {
  /** In commit order. A heartbeat adds none. */
  readonly versions: TaskVersion[] = [];
  readonly byId = new Map<string, TaskVersion[]>();
  readonly deleted: string[] = [];

  constructor(cluster: SimulatedCluster) {
    cluster.on("commit", ({ revision, events }) => {
      for (const key of events.map(getEventKey).filter((each) => each.startsWith(taskPrefix))) {
        const id = key.slice(taskPrefix.length);
        const entry = cluster.data.get(taskKey(id));
        if (entry === null) {
          this.deleted.push(id);
          continue;
        }
        const { task, claim } = readLocated(entry, cluster.data.get(claimKey(id)));
        const version = { task, claim, revision, at: cluster.simulation.now };
        this.versions.push(version);
        this.byId.set(id, [...this.of(id), version]);
      }
    });
  }

  get latest(): TaskVersion[] {
    return [...this.byId.values()].flatMap((versions) => versions.at(-1) ?? []);
  }

  of(id: string): readonly TaskVersion[] {
    return this.byId.get(id) ?? [];
  }

  /** Returns the states that a task had during a request. */
  during(id: string, { from, to }: Interval): TaskVersion[] {
    return this.of(id).filter(
      ({ revision }, index, all) => revision <= to && (all[index + 1]?.revision ?? Infinity) > from,
    );
  }
}
