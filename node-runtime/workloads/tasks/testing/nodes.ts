/** Test helpers: a real embedded store, the workloads of several nodes on it, and a manual clock. */
import { readNodeConfig, type NodeConfig } from "@quorumkit/schema";
import { pino } from "pino";
import { DeletionPause } from "../../../cluster/deletion-pause.ts";
import { Metrics } from "../../../metrics/metrics.ts";
import { DeferredStore } from "../../../store/deferred-store.ts";
import type { Entry, ReadOptions, Store } from "../../../store/store.ts";
import type { ClusterNode } from "../../workload.ts";
import { createTasksWorkload, type TasksWorkload } from "../index.ts";
import { getTaskIdFromKey, ledgerPrefix, maintenanceKey, ownerKey, taskPrefix } from "../layout.ts";
import { type Ledger, readLedgers } from "../ledger.ts";
import { TaskReader } from "../task-reader.ts";
import { type TaskState, type TaskStatus, taskStatuses } from "../task.ts";

export interface TestNode {
  readonly tasks: TasksWorkload;
  readonly metrics: Metrics;
  /** Replaces the `tasks` section of the config. */
  readonly reconfigure: (tasks: Record<string, unknown>) => void;
}

/** Creates a node config with the given `tasks` options, named as in config files. */
function testConfig(tasks: Record<string, unknown> = {}, nodeId = "node-1", sections: object = {}): NodeConfig {
  const read = readNodeConfig({ system: "coordinator", node: { id: nodeId }, tasks, ...sections });
  if (!("value" in read) || read.value === undefined) throw new Error(JSON.stringify(read));
  return read.value;
}

/** Creates a node on a store without starting its background work. A test sweeps manually or starts it. */
export function createNode(
  store: Store,
  options: {
    nodeId?: string;
    tasks?: Record<string, unknown>;
    /** Further sections of the config. */
    sections?: object;
    now?: () => number;
    isPassive?: () => boolean;
    term?: () => number;
    leaderId?: () => string | null;
    otherNodes?: () => ClusterNode[];
  } = {},
): TestNode {
  const { nodeId = "node-1", tasks = {}, now = Date.now, isPassive = () => false, term = () => 1 } = options;
  let config = testConfig(tasks, nodeId, options.sections);
  const metrics = new Metrics("coordinator_");
  const log = pino({ level: "silent" });
  const self = { nodeId, isMember: true, isReachable: true, apiUrl: undefined, region: undefined };
  const context = {
    nodeId,
    config: () => config,
    store,
    metrics,
    log,
    now,
    isPassive,
    peers: undefined,
    leaderId: options.leaderId ?? (() => nodeId),
    deletionPause: new DeletionPause({ store, primaryStore: store, now }),
    term,
    localStore: { range: store.range.bind(store), watch: store.watch.bind(store), revisionShift: () => 0 },
    cluster: { isLeader: () => true, members: () => [nodeId], nodes: () => [self, ...(options.otherNodes?.() ?? [])] },
    permits: () => Promise.resolve(true),
  };
  const reconfigure = (next: Record<string, unknown>): void => {
    config = testConfig(next, nodeId, options.sections);
  };
  return { tasks: createTasksWorkload(context), metrics, reconfigure };
}

export async function readAllTasks(store: Store): Promise<TaskState[]> {
  const { entries } = await store.range({ prefix: taskPrefix, keysOnly: true });
  const reader = new TaskReader(store);
  return Promise.all(entries.map(({ key }) => reader.get(getTaskIdFromKey(key))));
}

/** Counts tasks by reading all of them. */
export async function recount(store: Store): Promise<Record<TaskStatus, number>> {
  const counts = Object.fromEntries(taskStatuses.map((status) => [status, 0])) as Record<TaskStatus, number>;
  for (const { task } of await readAllTasks(store)) counts[task.status] += 1;
  return counts;
}

export async function sumLedgers({ store }: TasksWorkload): Promise<Ledger> {
  return (await readLedgers(store)).sum;
}

/** Returns the keys that belong to tasks. */
export async function indexKeys(store: Store): Promise<string[]> {
  const { entries } = await store.range({ prefix: "tasks/", keysOnly: true });
  const others = [ledgerPrefix, "tasks/log/", "tasks/bulk/", maintenanceKey, ownerKey];
  return entries.map(({ key }) => key).filter((key) => !others.some((prefix) => key.startsWith(prefix)));
}

export interface ObservedRead {
  /** The key, or the start of the range. */
  readonly key: string;
  readonly linearizable: boolean;
  /** Reads in flight when this one started, including itself. */
  readonly atOnce: number;
  /** Number of returned entries that have a value. */
  readonly values: number;
}

/** Wraps a store so that `onRead` is called for each read, after it has run and before it resolves. */
export function watchReads(store: Store, onRead: (read: ObservedRead) => void | Promise<void>): Store {
  let inFlight = 0;
  const watched = new DeferredStore();
  watched.open(store);
  const report = async (key: string, options: ReadOptions, reading: Promise<readonly (Entry | null)[]>) => {
    const atOnce = (inFlight += 1);
    const values = (await reading).filter((entry) => entry !== null && entry.value !== "").length;
    inFlight -= 1;
    await onRead({ key, linearizable: options.consistency !== "stale", atOnce, values });
  };
  watched.get = async (key, options = {}) => {
    const reading = store.get(key, options);
    await report(
      key,
      options,
      reading.then((entry) => [entry]),
    );
    return reading;
  };
  watched.range = async (options) => {
    const reading = store.range(options);
    await report(
      "prefix" in options ? options.prefix : options.start,
      options,
      reading.then(({ entries }) => entries),
    );
    return reading;
  };
  return watched;
}
