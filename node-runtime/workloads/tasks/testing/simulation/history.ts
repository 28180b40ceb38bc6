/** The true states of all tasks, read from the store's commits. Only this file of the simulator knows the stored keys. */
import type { SimulatedCluster } from "../../../../store/testing/simulated-store.ts";
import { getEventKey } from "../../../../store/watcher.ts";
import { claimKey, claimPrefix, getTaskIdFromKey, stateKey, statePrefix, taskKey, taskPrefix } from "../../layout.ts";
import { decodeTask } from "../../task-codec.ts";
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
  /** The versions whose commits have written the key of the submission. */
  readonly submissions: TaskVersion[] = [];
  readonly deleted: string[] = [];

  constructor(cluster: SimulatedCluster) {
    cluster.on("commit", ({ revision, events }) => {
      const keys = events.map(getEventKey);
      const changed = keys.filter((key) =>
        [taskPrefix, statePrefix, claimPrefix].some((prefix) => key.startsWith(prefix)),
      );
      for (const id of new Set(changed.map(getTaskIdFromKey))) {
        const { data } = cluster;
        const entry = data.get(taskKey(id));
        if (entry === null) {
          this.deleted.push(id);
          continue;
        }
        const entries = { claim: data.get(claimKey(id)), state: data.get(stateKey(id)), task: entry };
        const version = { ...decodeTask(id, entries), revision, at: cluster.simulation.now };
        if (keys.includes(taskKey(id))) this.submissions.push(version);
        const { claim } = version;
        const before = this.of(id).at(-1)?.claim;
        if (claim !== null && claim.token === before?.token && claim.claimedAt === before.claimedAt) continue;
        // The task became pending and was claimed in one commit.
        const added = claim !== null && keys.includes(stateKey(id)) ? [asPending(version), version] : [version];
        this.versions.push(...added);
        this.byId.set(id, [...this.of(id), ...added]);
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

function asPending(version: TaskVersion): TaskVersion {
  return { ...version, task: { ...version.task, status: "pending" }, claim: null };
}
