/** The actions that run inside the node. Each resolves with a description of its effect, or rejects if it did not help. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { EtcdMaintenance } from "../../../cluster/etcd-maintenance.ts";
import type { FaultToleranceSources } from "../../types.ts";
import type { Step } from "../reconciler.ts";
import { type BuiltInAction, isBuiltIn, restartAction, type ActionName } from "./table.ts";

let collect: (() => void) | undefined;

/**
 * Runs a full collection, which V8 otherwise postpones as long as it can.
 * @returns the bytes of resident memory that were freed; may be negative
 */
function collectGarbage(): number {
  if (collect === undefined) {
    setFlagsFromString("--expose-gc");
    collect = runInNewContext("gc") as () => void;
    setFlagsFromString("--no-expose-gc");
  }
  const before = process.memoryUsage.rss();
  collect();
  return before - process.memoryUsage.rss();
}

type Executor = (node: FaultToleranceSources, step: Step<ActionName>, signal: AbortSignal) => Promise<string>;

/** A preventive compaction keeps this many revisions, so that watches can resume. */
const keptRevisions = 1_000;

export const runInNode: Executor = async (node, step, signal) => {
  if (isBuiltIn(step.action)) return executors[step.action](node, step, signal);
  const engine = node.engines.find(({ name }) => restartAction(name) === step.action);
  if (engine?.supervisor === undefined) throw new Error("this node does not run the engine");
  await engine.supervisor.restart(step.reason, signal);
  return `the ${engine.name.replaceAll("_", " ")} is responding again`;
};

const executors: Readonly<Record<BuiltInAction, Executor>> = {
  "restart-etcd": async (node, { reason }, signal) => {
    await getMaintenance(node).restart(reason, signal);
    return "etcd is responding again";
  },
  "restart-p2p": async (node, _step, signal) => {
    await node.restartP2p(signal);
    return "the peer-to-peer worker is running again";
  },
  "reclaim-space": (node, _step, signal) =>
    getMaintenance(node).reclaimSpace(signal, () => {
      if (node.cluster()?.raftStatus().role !== "leader") throw new Error("this node is no longer the leader");
    }),
  compact: async (node) => {
    const store = node.store();
    if (store === undefined) throw new Error("the store is not open");
    const { revision, compactRevision } = await store.status();
    const target = revision - keptRevisions;
    if (target <= compactRevision) return "there is no history to compact";
    await (node.engine()?.maintenance ?? store).compact(target);
    return `compacted the history up to revision ${target}`;
  },
  defragment: async (node, _step, signal) => {
    const maintenance = getMaintenance(node);
    const before = await maintenance.databaseSize();
    await maintenance.defragment(signal);
    const after = await maintenance.databaseSize();
    return `the database shrank from ${before.size} to ${after.size} bytes`;
  },
  "collect-garbage": () => Promise.resolve(`resident memory shrank by ${collectGarbage()} bytes`),
  "move-leadership": transferLeadership,
  "fail-over": transferLeadership,
};

async function transferLeadership(node: FaultToleranceSources, { successor }: Step<ActionName>): Promise<string> {
  const cluster = node.cluster();
  if (cluster === undefined) throw new Error("the node has not joined its cluster yet");
  if (cluster.raftStatus().role !== "leader") return "the leader has already changed";
  const { moved, leader } = await cluster.membership.transferLeadership(successor);
  if (!moved) throw new Error("no other member could become the leader");
  return `${leader.nodeId ?? leader.id} is now the leader`;
}

function getMaintenance(node: FaultToleranceSources): EtcdMaintenance {
  const maintenance = node.engine()?.maintenance;
  if (maintenance === undefined) throw new Error("this node has no managed etcd");
  return maintenance;
}
