/** Plans the steps that make a node run a config, from its observed state. Pure. */
import {
  camelCase,
  type Change,
  configChecksum,
  engineOfNode,
  listChanges,
  type NodeConfig,
  nodeConfigSchema,
  shellQuote,
} from "@quorumkit/schema";
import { ignoredByNode } from "@quorumkit/schema/internal/rules/ignored-options/lookup.ts";
import { canMigrateStore } from "@quorumkit/schema/internal/workloads.ts";
import { diffIds, indexById } from "../../plan/list-items.ts";
import { fromJson } from "../../plan/stack-file/config.ts";
import { isRemoved, type ReadyResponse, waitsForData } from "./ready.ts";
import { migrationHint } from "../cluster/cluster-rename.ts";

/** Longer values are truncated, because a preview has one line per option. */
const maxValueLength = 120;

/**
 * Formats a change as `"info" -> "debug"`. For lists of items with IDs, names the added, dropped and changed ones: `adds
 * node-4`.
 */
export function describeChange({ before, after }: Pick<Change, "before" | "after">): string {
  const [old, now] = [before, after].map((text) => indexById(fromJson(text)));
  if (old === undefined || now === undefined || (old.size === 0 && now.size === 0))
    return `${truncate(before)} -> ${truncate(after)}`;
  const ids = (verb: string, chosen: readonly string[]) =>
    chosen.length === 0 ? [] : [`${verb} ${chosen.join(", ")}`];
  const { added, dropped } = diffIds(old, now);
  const changed = [...now.keys()].filter(
    (id) => old.has(id) && JSON.stringify(old.get(id)) !== JSON.stringify(now.get(id)),
  );
  const parts = [...ids("adds", added), ...ids("removes", dropped), ...ids("changes", changed)];
  return parts.length === 0 ? "reordered" : parts.join("; ");
}

function truncate(text: string): string {
  return text.length <= maxValueLength ? text : `${text.slice(0, maxValueLength - 1)}…`;
}

export interface ObservedNode {
  /** Whether its process (or container, or unit) is running. */
  process: "running" | "gone";
  /** The config in its file; undefined if the file is missing or invalid. */
  configOnDisk: NodeConfig | undefined;
  /** Its readiness response; undefined if it does not respond. */
  response: Pick<ReadyResponse, "checksum" | "ready" | "reasons" | "data"> | undefined;
  /** Whether the process was started from the runtime that would be started now, and from the same unit file. */
  runtime: "current" | "outdated" | "other-unit";
  /** Names of the files next to the config (join token, certificates) that differ from the desired contents. */
  changedFiles?: readonly string[];
}

/** Steps run in order. */
export type ReconcileStep = "write-files" | "write-config" | "start" | "reload" | "restart";

export interface ReconcilePlan {
  steps: ReconcileStep[];
  /** Options that differ from the running (or recorded) config, with secrets hidden. */
  changes: Change[];
  /** A sentence that describes the drift from the recorded state, if any. */
  drift: string | undefined;
}

/**
 * `recorded` is the config of the last update. The running config is only known by its checksum: it is the recorded one, the
 * one in the file, or a third one, in which case the node must restart.
 */
export function planReconcile(
  recorded: NodeConfig | undefined,
  observed: ObservedNode,
  desired: NodeConfig,
): ReconcilePlan {
  const desiredChecksum = configChecksum(desired);
  const running = observed.response?.checksum;
  const known = [recorded, observed.configOnDisk].find(
    (config) => config !== undefined && configChecksum(config) === running,
  );
  const base = known ?? recorded ?? observed.configOnDisk;
  const changes = base === undefined ? [] : listChanges(nodeConfigSchema, base, desired);
  const isConfigFileCurrent =
    observed.configOnDisk !== undefined && configChecksum(observed.configOnDisk) === desiredChecksum;
  const areFilesCurrent = (observed.changedFiles ?? []).length === 0;
  const write: ReconcileStep[] = [
    ...(areFilesCurrent ? [] : ["write-files" as const]),
    ...(isConfigFileCurrent ? [] : ["write-config" as const]),
  ];

  if (observed.process === "gone") {
    return { steps: [...write, "start"], changes, drift: "the node is not running" };
  }
  if (observed.response === undefined) {
    return { steps: [...write, "restart"], changes, drift: "the node is running but does not respond" };
  }
  // A running unit may not see a disk that was mounted after its start.
  if (waitsForData(observed.response)) {
    return { steps: [...write, "restart"], changes, drift: "the node is waiting for its data" };
  }
  if (isRemoved(observed.response)) {
    return { steps: [...write, "restart"], changes, drift: "the node was removed from its cluster, and must rejoin" };
  }
  if (running === desiredChecksum && observed.runtime === "current") {
    return {
      steps: areFilesCurrent ? write : [...write, "reload"],
      changes: [],
      drift: isConfigFileCurrent ? undefined : "the config file was changed",
    };
  }
  if (known === undefined) {
    // A release with different options computes a different checksum for the same file.
    const drift =
      observed.runtime !== "outdated"
        ? "the node is running a config that differs from the recorded one"
        : "the node is running a different release, so its config cannot be compared";
    return { steps: [...write, "restart"], changes, drift };
  }
  const drift = known === recorded ? undefined : "the node is running a config that was changed outside Pulumi";
  const hot = changes.every(({ apply }) => apply === "hot") && observed.runtime === "current";
  return { steps: [...write, hot ? "reload" : "restart"], changes, drift };
}

/** Describes the steps, with one line per changed option. */
export function describeReconcilePlan(plan: ReconcilePlan, observed: ObservedNode): string[] {
  const { steps, changes, drift } = plan;
  const last = steps.at(-1);
  const lines = changes.map(
    (change) => `${change.path}: ${describeChangeEffect(change, last)} (${describeChange(change)})`,
  );
  if (drift !== undefined) lines.push(`${drift}: ${describeRemedy(last)}`);
  if (steps.includes("write-files")) {
    const effects = { reload: ", reloaded without a restart", restart: ", applied by the restart" };
    const how = last === "reload" || last === "restart" ? effects[last] : "";
    lines.push(`${(observed.changedFiles ?? []).join(", ")}: written next to the config file${how}`);
  }
  if (observed.process === "running" && observed.runtime !== "current" && last === "restart") {
    const cause = observed.runtime === "outdated" ? "the node runtime has changed" : "the unit file differs";
    lines.push(`${cause}: restarts the node`);
  }
  return lines;
}

/** Describes how a changed option is applied. `last` is the plan's final step. */
export function describeChangeEffect({ apply }: Pick<Change, "apply">, last: ReconcileStep | undefined): string {
  if (last === "start") return `${apply}, applied when the node starts`;
  if (apply === "hot") return last === "restart" ? "hot, applied by the restart" : "hot, reloaded without a restart";
  if (apply === "restart") return "restart, stops and restarts every node";
  return `${apply}, restarts the node`;
}

/** Returns the recorded output that is out of date for a node that needs these steps. */
export function getOutdatedOutput({ steps }: Pick<ReconcilePlan, "steps">): "status" | "configChecksum" {
  return steps.includes("start") || steps.includes("restart") ? "status" : "configChecksum";
}

function describeRemedy(last: ReconcileStep | undefined): string {
  if (last === "start") return "it will be started";
  if (last === "restart") return "it will be restarted";
  if (last === "reload") return "it will be reloaded";
  return "it will be rewritten";
}

/** Whether a single node becomes the first of several members. It then moves its data as soon as they have all started. */
export function growsIntoCluster(before: NodeConfig, after: NodeConfig): boolean {
  const hasPeers = after.cluster.peers.some(({ role }) => role === "member");
  return engineOfNode(before) === "embedded" && hasPeers && canMigrateStore(after);
}

/** Lists the changes that require moving data, which no update does automatically. Each reason includes the manual procedure. */
export function rejectMigrations(recorded: NodeConfig, desired: NodeConfig): { path: string; reason: string }[] {
  const engines = [engineOfNode(recorded), engineOfNode(desired)] as const;
  const grows = growsIntoCluster(recorded, desired);
  // A cluster without regions can become a region in standby mode, and keeps its data.
  const addsRegions = recorded.multiRegion === undefined && desired.multiRegion?.mode === "standby";
  // A node that grows has no etcd data yet.
  const isAllowed = (path: string) =>
    (grows && path.startsWith("consensus.")) || (addsRegions && path.startsWith("multi_region."));
  const isIgnored = (path: string) =>
    [recorded, desired].every((config) => ignoredByNode(config)(path.split(".").map(camelCase)));
  const changes = listChanges(nodeConfigSchema, recorded, desired).filter(
    ({ apply, path }) => apply === "migrate" && !isAllowed(path) && !isIgnored(path),
  );
  // If the config does not set the engine, the number of nodes determines it.
  const isImplicitEngineChange = engines[0] !== engines[1] && changes.every(({ path }) => path !== "consensus.engine");
  const from = recorded.storage.dataDir;
  const to = desired.storage.dataDir;
  const advice =
    from !== to && changes.length === 1
      ? `${migrationHint}, or: 1. pulumi destroy (keeps the data unless keep_data is false); 2. mv ${shellQuote(from)} ${shellQuote(to)}; 3. pulumi up`
      : migrationHint;
  return [
    ...(isImplicitEngineChange && !grows ? [rejectEngineChange(...engines, canMigrateStore(desired))] : []),
    ...changes.map(({ path, before, after }) => ({
      path,
      reason: `${path} cannot change from ${before} to ${after} in place (migrate): the existing data depends on the old value. ${advice}.`,
    })),
  ];
}

function rejectEngineChange(before: string, after: string, migratesAtStart: boolean): { path: string; reason: string } {
  return {
    path: "consensus.engine",
    reason:
      `changing the number of nodes would change consensus.engine from ${before} to ${after} (migrate), and an update cannot migrate the data between the two. ` +
      (before === "etcd"
        ? "Set consensus.engine to etcd: a single member can keep using it. To use SQLite instead, see docs/move.md."
        : migratesAtStart
          ? "The member migrates the data at its next start: 1. pulumi destroy (keeps the data unless keep_data is false); 2. pulumi up."
          : `${migrationHint}.`),
  };
}
