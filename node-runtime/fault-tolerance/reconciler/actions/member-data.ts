/** Inspects and resets a member's data directory. Both work from another container that mounts the same volume. */
import { basename, join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { countMembers } from "@quorumkit/schema/internal/implicit-values.ts";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import type { InspectResult } from "@quorumkit/schema/internal/recovery.ts";
import { BackupError } from "../../../backup/errors.ts";
import { type DataPaths, getDataPaths, findLeftovers } from "../../../backup/restore/data-paths.ts";
import { requireStopped } from "../../../backup/restore/guard.ts";
import { finishSwitch, planSwitch, scheduleSwitch, createWorkPaths } from "../../../backup/restore/switch.ts";
import { ForeignDataError } from "../../../cluster/data-ownership.ts";
import { isNewlyRestored, type LocalData, readLocalData } from "../../../cluster/formation/records.ts";
import { checkLog } from "../../../etcd/log/check.ts";
import { readLogPosition } from "../../../etcd/log/position.ts";
import { countLoggedVoters } from "../../../etcd/log/voters.ts";
import { logDirectory } from "../../../etcd/plan.ts";
import { exists } from "../../../common/files.ts";
import { type FileCheck, checkEtcdDatabase } from "../state/local.ts";

export async function inspectMemberData(config: NodeConfig): Promise<InspectResult> {
  const stopped = await finishSwitchIfStopped(getDataPaths(config));
  let own: LocalData;
  try {
    own = await readLocalData(config.storage);
  } catch (error) {
    if (error instanceof ForeignDataError) return { state: "corrupted", detail: error.message };
    throw error;
  }
  if (own.kind === "lost") return { state: "corrupted", detail: "etcd's write-ahead log is missing" };
  if (own.kind !== "member" && own.kind !== "started") return { state: "empty" };
  // The files of a running etcd change while they are read, and etcd verified them at its start.
  const { corruption, ...unchecked } = stopped ? await checkFiles(config) : {};
  if (corruption !== undefined) return { state: "corrupted", detail: corruption };
  if (isNewlyRestored(own)) return { state: "recovered" };
  const { term, index } = (await readLogPosition(logDirectory(config.storage))) ?? { term: 0, index: 0 };
  // The file has the ID in decimal, but the API reports it in hexadecimal.
  const clusterId = own.kind === "member" ? BigInt(own.member.clusterId).toString(16) : null;
  const partial = await hasPartialData(config);
  return { state: "intact", cluster_id: clusterId, term, index, ...unchecked, ...(partial && { partial }) };
}

/**
 * Whether the member holds only some of the shards or blocks, so that no cluster can be rebuilt from it alone. The config
 * omits members that joined later, and the log omits removed members, whose copies may not have been replaced yet.
 */
export async function hasPartialData(config: NodeConfig): Promise<boolean> {
  const copies = getWorkload(config.system).data.replicationFactor?.(config);
  const log = logDirectory(config.storage);
  if (copies === undefined || !(await exists(log))) return false;
  return copies < countMembers(config) || copies < (await countLoggedVoters(log));
}

/**
 * Makes the member move its data aside at its next start. The move is deferred because Kubernetes cannot stop a single
 * pod of a StatefulSet.
 * @returns the directory that will contain the data; null if there is no data
 */
export async function scheduleReset(config: NodeConfig, now: number): Promise<string | null> {
  const paths = getDataPaths(config);
  await finishSwitchIfStopped(paths);
  const { journal: note, replaced } = await planSwitch(paths, createWorkPaths(paths, "etcd"), now);
  if (replaced === null) return null;
  // An empty node refuses to start next to the working copy of an interrupted restore.
  const leftovers = (await findLeftovers({ ...paths, walDirectory: undefined })).map((from) => ({
    from,
    to: join(replaced, basename(from)),
  }));
  await scheduleSwitch(paths.dataDirectory, { ...note, moves: [...note.moves, ...leftovers] });
  return replaced;
}

/**
 * Completes moves that an earlier command recorded, as the next start of the node would.
 * @returns false if the data directory is in use
 */
async function finishSwitchIfStopped(paths: DataPaths): Promise<boolean> {
  try {
    await requireStopped(paths);
  } catch (error) {
    if (error instanceof BackupError && error.code === "restore-target-in-use") return false;
    throw error;
  }
  await finishSwitch(paths.dataDirectory);
  return true;
}

async function checkFiles(config: NodeConfig): Promise<FileCheck> {
  const check = await checkEtcdDatabase(config);
  const corruption = check.corruption ?? (await checkLog(logDirectory(config.storage)));
  return corruption === null ? check : { corruption };
}
