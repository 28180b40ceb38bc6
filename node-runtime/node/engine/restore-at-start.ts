/** Applies the `restore` option during startup. The node is not ready and serves nothing until it completes. */
import { join } from "node:path";
import { engineOfNode, type NodeConfig } from "@quorumkit/schema";
import { discardIfEmpty, willDiscard } from "../../backup/restore/empty-store.ts";
import { isSwitchPending, recoverPendingRestore } from "../../backup/restore/switch.ts";
import { requireDatabaseIfKnown } from "../../store/embedded/location.ts";
import type { NodeComponents } from "../assemble.ts";
import { printProgress } from "../../common/progress.ts";

/** Whether {@link prepareDataDirectory} is going to move the node's present data aside. */
export async function willReplaceData(config: NodeConfig): Promise<boolean> {
  return (await willDiscard(config)) || isSwitchPending(config.storage.dataDir);
}

/**
 * Finishes an interrupted restore, and moves an empty store aside for a new one.
 * @throws ForeignDataError, StoreError
 */
export async function prepareDataDirectory({ deps: { config, log, now } }: NodeComponents): Promise<void> {
  await recoverPendingRestore(config.current);
  // A database on an unmounted volume must not be mistaken for a new node, which would restore a backup or bootstrap.
  const { dataDir, database } = config.current.storage;
  await requireDatabaseIfKnown(
    join(dataDir, "store"),
    engineOfNode(config.current) === "etcd" ? undefined : database.path,
  );
  const movedTo = await discardIfEmpty(config.current, now());
  if (movedTo !== null) log.warn({ moved_to: movedTo }, "the store has no data and restore is set; it was moved aside");
}

/** @throws BackupError, leaving the data directory empty */
export async function restoreAtStart(
  { deps: { config, log, now, state }, stop }: NodeComponents,
  restore: NonNullable<NodeConfig["restore"]>,
): Promise<void> {
  const onProgress = (text: string): void => {
    state.starting(`restore: ${text}`);
    log.info({ component: "restore" }, text);
  };
  onProgress(`opening ${restore.from}`);
  const { bootstrapFromBackup } = await import("../../backup/restore/bootstrap.ts");
  const restoring = bootstrapFromBackup(config.current, restore, { onProgress, now, signal: stop });
  const { point, built } = await printProgress(onProgress, restoring);
  const { full, revision, at } = point;
  log.info({ backup: full.id, timeline: full.timeline, revision, at, keys: built.keys }, "restored from backup");
  state.starting("restored; opening the store");
}
