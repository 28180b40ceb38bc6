/** The actions that run inside the node. Each resolves with a description of its effect, or rejects if it did not help. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Cluster } from "../../../cluster/cluster.ts";
import type { EtcdMaintenance } from "../../../cluster/etcd-maintenance.ts";
import type { Store } from "../../../store/store.ts";
import type { SupervisedEngine } from "../../../workloads/workload.ts";
import type { Candidate } from "../types.ts";
import { type BuiltInAction, isBuiltIn, restartAction } from "./table.ts";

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

interface ActionSources {
  store: () => Store | undefined;
  cluster: () => Cluster | undefined;
  engine: () => { readonly care?: EtcdMaintenance | undefined } | undefined;
  restartP2p: (signal: AbortSignal) => Promise<void>;
  engines: readonly SupervisedEngine[];
}

type Action = (candidate: Candidate, signal: AbortSignal) => Promise<string>;

/** A preventive compaction keeps this many revisions, so that watches can resume. */
const keptRevisions = 1_000;

export class RemediationActions {
  readonly #sources: ActionSources;

  constructor(sources: ActionSources) {
    this.#sources = sources;
  }

  readonly run: Action = async (candidate, signal) => {
    const { action, reason } = candidate;
    if (isBuiltIn(action)) return this.#builtIn[action](candidate, signal);
    const engine = this.#sources.engines.find(({ name }) => restartAction(name) === action);
    if (engine?.supervisor === undefined) throw new Error("this node does not run the engine");
    await engine.supervisor.restart(reason, signal);
    return `the ${engine.name.replaceAll("_", " ")} is responding again`;
  };

  readonly #builtIn: Readonly<Record<BuiltInAction, Action>> = {
    "restart-etcd": async ({ reason }, signal) => {
      await this.#maintenance().restart(reason, signal);
      return "etcd is responding again";
    },
    "restart-p2p": async (_candidate, signal) => {
      await this.#sources.restartP2p(signal);
      return "the peer-to-peer worker is running again";
    },
    "reclaim-space": (_candidate, signal) =>
      this.#maintenance().reclaimSpace(signal, () => {
        if (this.#sources.cluster()?.raftStatus().role !== "leader")
          throw new Error("this node is no longer the leader");
      }),
    compact: () => this.#compact(keptRevisions),
    defragment: async (_candidate, signal) => {
      const maintenance = this.#maintenance();
      const before = await maintenance.databaseSize();
      await maintenance.defragment(signal);
      const after = await maintenance.databaseSize();
      return `the database shrank from ${before.size} to ${after.size} bytes`;
    },
    "collect-garbage": () => Promise.resolve(`resident memory shrank by ${collectGarbage()} bytes`),
    "move-leadership": ({ successor }) => this.#moveLeadership(successor),
    "fail-over": ({ successor }) => this.#moveLeadership(successor),
  };

  async #compact(kept: number): Promise<string> {
    const store = this.#sources.store();
    if (store === undefined) throw new Error("the store is not open");
    const { revision, compactRevision } = await store.status();
    const target = revision - kept;
    if (target <= compactRevision) return "there is no history to compact";
    await (this.#sources.engine()?.care ?? store).compact(target);
    return `compacted the history up to revision ${target}`;
  }

  async #moveLeadership(successor: string | undefined): Promise<string> {
    const cluster = this.#sources.cluster();
    if (cluster === undefined) throw new Error("the node has not joined its cluster yet");
    if (cluster.raftStatus().role !== "leader") return "the leader has already changed";
    const { moved, leader } = await cluster.membership.transferLeadership(successor);
    if (!moved) throw new Error("no other member could become the leader");
    return `${leader.nodeId ?? leader.id} is now the leader`;
  }

  #maintenance(): EtcdMaintenance {
    const maintenance = this.#sources.engine()?.care;
    if (maintenance === undefined) throw new Error("this node has no managed etcd");
    return maintenance;
  }
}
