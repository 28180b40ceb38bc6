/** Checks whether a restore may modify a data directory. The checks themselves change nothing. */
import { constants } from "node:fs";
import { access } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { NodeConfig } from "@quorumkit/schema";
import * as z from "zod";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { queryPeers } from "../../cluster/formation/peer-queries.ts";
import { isManagedMember, getFormationView } from "../../cluster/formation/view.ts";
import { PeerClient } from "../../cluster/peer-auth/peer-client.ts";
import { readPeerTls } from "../../cluster/peer-auth/peer-tls.ts";
import { PeerSigner } from "../../cluster/peer-auth/signer.ts";
import { tryReadJson } from "../../common/files.ts";
import { readPidFile } from "../../process/process-identity.ts";
import { getPidFile } from "../../etcd/leftover.ts";
import { lockDirectory, type DirectoryLock } from "../../store/embedded/lock.ts";
import { BackupError } from "../errors.ts";
import { type DataPaths, exists, findData, nearestExisting } from "./data-paths.ts";

const peerTimeoutMilliseconds = 2_000;

/** @throws BackupError backup-config for a node that keeps no state */
export function requireState({ consensus, node, cluster }: NodeConfig): void {
  if (node.role === "gateway") {
    throw new BackupError(
      "backup-config",
      `${node.id} is a gateway and stores no data; run restore-data with the config of a member of ${cluster.name}`,
    );
  }
  if (consensus.mode !== "external") return;
  throw new BackupError(
    "backup-config",
    "consensus.mode is external, so this node's data is in an external etcd; restore that etcd, " +
      "or set consensus.mode to managed so that the node runs its own etcd on the restored data",
  );
}

/** @throws BackupError restore-target-in-use */
export async function requireStopped(paths: DataPaths): Promise<void> {
  const { dataDirectory } = paths;
  for (const directory of [dataDirectory, join(dataDirectory, "store")]) {
    if (await isLocked(directory)) {
      const holder = await readLockHolder(directory);
      throw new BackupError(
        "restore-target-in-use",
        `a node is running on ${dataDirectory}${holder === undefined ? "" : ` (process ${holder})`}; stop it before you restore`,
      );
    }
  }
  const orphan = (await readPidFile(getPidFile(dataDirectory)))?.running;
  if (orphan === undefined) return;
  throw new BackupError(
    "restore-target-in-use",
    `etcd is still running on ${dataDirectory} (process ${orphan.pid}), although its node has exited; stop that process first`,
  );
}

/** @throws BackupError restore-target-in-use */
export async function requireNoData(paths: DataPaths): Promise<void> {
  const [first] = await findData(paths);
  if (first === undefined) return;
  throw new BackupError(
    "restore-target-in-use",
    `data already exists (${first}); pass --force to move it to ${paths.recoveryDirectory} and replace it with the restored data`,
  );
}

/**
 * A dataset outside of the data directory may belong to the cluster that is being cloned.
 * @throws BackupError
 */
export async function requireUnused(directory: string): Promise<void> {
  if (!(await isLocked(join(directory, ".lock")))) return;
  throw new BackupError(
    "restore-target-in-use",
    `a running node uses ${directory}; stop it, or give this node a different directory`,
  );
}

/**
 * Prevents creating a second cluster next to a running one.
 * @throws BackupError restore-target-in-use
 */
export async function requirePeersStopped(config: NodeConfig, joinToken: string | undefined): Promise<void> {
  if (joinToken === undefined || !isManagedMember(config)) return;
  const signer = new PeerSigner({ nodeId: config.node.id, cluster: config.cluster.name, token: joinToken });
  const client = new PeerClient(signer, await readPeerTls(config));
  try {
    const responses = await queryPeers(client, getFormationView(config), {
      timeoutMilliseconds: peerTimeoutMilliseconds,
    });
    const running = responses.filter(
      ({ outcome }) => outcome.kind === "responded" && outcome.report.state === "member",
    );
    if (running.length === 0) return;
    const names = running.map(({ id }) => id).join(", ");
    const verb = running.length === 1 ? "runs" : "run";
    throw new BackupError(
      "restore-target-in-use",
      `${names} still ${verb} in the cluster ${config.cluster.name}, and a restore creates a new cluster; ` +
        `stop ${names} first, or pass --force to continue anyway`,
    );
  } finally {
    client.close();
  }
}

/** @throws BackupError backup-permission */
export async function requireWritable({ dataDirectory, walDirectory }: DataPaths): Promise<void> {
  const { R_OK, W_OK, X_OK } = constants;
  for (const [option, directory] of [
    ["storage.data_dir", dataDirectory],
    ["storage.wal_dir", walDirectory],
  ] as const) {
    if (directory === undefined) continue;
    const existing = await nearestExisting(directory);
    await access(existing, R_OK | W_OK | X_OK).catch((error: unknown) => {
      throw new BackupError(
        "backup-permission",
        `${existing} is not writable (${(error as NodeJS.ErrnoException).code ?? "unknown"}); give the current user ` +
          `(uid ${process.getuid?.() ?? "?"}) write access, or set ${option} to a different directory`,
        { cause: error },
      );
    });
  }
}

/** Locks out nodes and other restores until it is released. */
interface DataLock extends DirectoryLock {
  /** @throws BackupError restore-target-in-use if a node has started on the empty directory in the meantime */
  requireExclusive(): Promise<void>;
}

/** @throws BackupError restore-target-in-use */
export async function lockData({ dataDirectory }: DataPaths): Promise<DataLock> {
  const store = join(dataDirectory, "store");
  const locks: DirectoryLock[] = [];
  const release = (): void => {
    for (const lock of locks) lock.release();
  };
  try {
    locks.push(lockDirectory(dataDirectory));
    if (await exists(store)) locks.push(lockDirectory(store));
    return {
      release,
      requireExclusive: async () => {
        // Probing a lock that this process holds would release it.
        if (locks.length > 1 || !(await exists(store))) return;
        throw new BackupError(
          "restore-target-in-use",
          `a node was started on ${dataDirectory} during the restore; stop it, and pass --force to replace its data`,
        );
      },
    };
  } catch (error) {
    release();
    const reason = getErrorMessage(error);
    throw new BackupError("restore-target-in-use", `${reason}; stop the process that uses it first`, { cause: error });
  }
}

/** Acquires and releases the lock without recording a holder in the directory. */
async function isLocked(directory: string): Promise<boolean> {
  const file = join(directory, "lock.sqlite");
  if (!(await exists(file))) return false;
  const database = new DatabaseSync(file, { timeout: 0 });
  try {
    database.exec("BEGIN EXCLUSIVE; ROLLBACK");
    return false;
  } catch {
    return true;
  } finally {
    database.close();
  }
}

const holder = z.object({ process_id: z.int() });

/** Returns the id of the process that holds or last held a directory's lock. */
export async function readLockHolder(directory: string): Promise<number | undefined> {
  return holder.safeParse(await tryReadJson(join(directory, "holder.json"))).data?.process_id;
}
