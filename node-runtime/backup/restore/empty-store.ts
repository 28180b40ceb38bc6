/**
 * Lets `restore` replace a cluster that was started empty by mistake. A node cannot inspect its store before it starts it,
 * so it leaves a marker at shutdown if the store has no data and the backup location holds another timeline.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { writeJsonDurably } from "../../cluster/durable-file.ts";
import { isEventKey } from "../../cluster/keys.ts";
import type { Store } from "../../store/store.ts";
import { syncDirectories } from "../../common/files.ts";
import { readBackupStatus } from "../status.ts";
import { isExcluded } from "../writer/changes.ts";
import { getDataPaths, exists } from "./data-paths.ts";
import { planSwitch, switchData, createWorkPaths } from "./switch.ts";

/** Far more than the bookkeeping of an empty cluster. */
const maxKeys = 5_000;

function markerPath({ storage }: NodeConfig): string {
  return join(storage.dataDir, "empty.json");
}

/**
 * Call it once the node has stopped accepting requests. Needs no quorum.
 * @throws StoreError, EtcdError
 */
export async function markIfEmpty(config: NodeConfig, store: Pick<Store, "get" | "range">): Promise<void> {
  if (!config.backup.enabled || (await readBackupStatus(store)).conflict === null) return;
  const { entries, more } = await store.range({ prefix: "", keysOnly: true, limit: maxKeys, consistency: "stale" });
  if (more || entries.some(({ key, lease }) => lease === null && !isExcluded(key) && !isEventKey(key))) return;
  await writeJsonDurably(markerPath(config), { at: new Date().toISOString() });
}

export async function willDiscard(config: NodeConfig): Promise<boolean> {
  return config.restore !== undefined && exists(markerPath(config));
}

/**
 * Call it before the store is opened. If `restore` is set, a store that is marked as empty is moved aside.
 * @returns its new path, or null if nothing was moved
 */
export async function discardIfEmpty(config: NodeConfig, now: number): Promise<string | null> {
  if (!(await exists(markerPath(config)))) return null;
  // Remove the marker first, so that it can never apply to a store that has run since.
  await rm(markerPath(config));
  await syncDirectories([config.storage.dataDir]);
  if (config.restore === undefined) return null;
  const paths = getDataPaths(config);
  const { journal, replaced } = await planSwitch(paths, createWorkPaths(paths, "embedded"), now);
  await switchData(paths.dataDirectory, journal);
  return replaced;
}
