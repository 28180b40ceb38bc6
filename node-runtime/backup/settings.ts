/** Derives the repository settings for backups and checkpoints from the node config. */
import { join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import type { ManagedFiles } from "../workloads/workload.ts";
import type { BackupRepository } from "./repository/repository.ts";
import { recordPassword } from "./password-history.ts";
import { readBackupPassword } from "./repository/password.ts";
import { listCopies, storageDefaults, type RepositorySettings } from "./repository/location.ts";

/** @throws BackupError `backup-config` if a password is required but cannot be read */
export async function backupSettings(config: NodeConfig, managed?: ManagedFiles): Promise<RepositorySettings> {
  const { storage } = config.backup;
  const password = await readBackupPassword(storage);
  const { dataDir: dataDirectory } = config.storage;
  const history = password === undefined ? undefined : await recordPassword(dataDirectory, password);
  const names = getWorkload(config.system).data.datasets.flatMap(({ name, backup }) => (backup ? [name] : []));
  const datasets = { directory: dataDirectory, names, managed };
  return {
    storage,
    copies: listCopies(config.backup),
    defaults: storageDefaults(config),
    dataDirectory,
    datasets,
    password,
    formerPasswords: history?.passwords.slice(1) ?? [],
    isRotated: history?.rotation !== undefined,
    create: true,
  };
}

/** Returns the directory for checkpoints and the working files of a recovery. */
export function recoveryDirectory({ recovery, storage }: Pick<NodeConfig, "recovery" | "storage">): string {
  return recovery.dir ?? join(storage.dataDir, "recovery");
}

/** Checkpoints are stored next to the source data and, like it, are not encrypted. */
export function checkpointSettings(config: Pick<NodeConfig, "recovery" | "storage">): RepositorySettings {
  return {
    storage: { type: "filesystem", encryption: false },
    defaults: { path: join(recoveryDirectory(config), "checkpoints"), prefix: "" },
    dataDirectory: config.storage.dataDir,
    password: undefined,
    create: true,
  };
}

/**
 * Opens a repository. The storage and encryption code is loaded lazily, only if backups are used.
 * @throws BackupError
 */
export async function loadRepository(settings: RepositorySettings): Promise<BackupRepository> {
  const { openRepository } = await import("./repository/open.ts");
  return openRepository(settings);
}
