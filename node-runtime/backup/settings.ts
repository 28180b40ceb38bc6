/** Derives the repository settings for backups and checkpoints from the node config. */
import { join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { z } from "zod";
import { writeJsonDurably } from "../cluster/durable-file.ts";
import { getCredentialPath, readStoredCredential } from "../cluster/credential-rotation/shared-secret.ts";
import type { ManagedFiles } from "../workloads/workload.ts";
import { readBackupPassword } from "./repository/password.ts";
import { listCopies, storageDefaults, type RepositorySettings } from "./repository/location.ts";

/** @throws BackupError `backup-config` if a password is required but cannot be read */
export async function backupSettings(config: NodeConfig, managed?: ManagedFiles): Promise<RepositorySettings> {
  const { storage } = config.backup;
  const password = await readBackupPassword(storage);
  const formerPasswords = password === undefined ? [] : await recordPassword(config, password);
  const { dataDir: dataDirectory } = config.storage;
  const names = getWorkload(config.system).data.datasets.flatMap(({ name, backup }) => (backup ? [name] : []));
  const datasets = { directory: dataDirectory, names, managed };
  return {
    storage,
    copies: listCopies(config.backup),
    defaults: storageDefaults(config),
    dataDirectory,
    datasets,
    password,
    formerPasswords,
    create: true,
  };
}

const passwords = z.object({ passwords: z.array(z.string()) });

/** The password may be rotated several times before this node creates backups again. */
const maxPasswords = 5;

/**
 * Saves a backup password, which is needed once more to open the backups after a rotation.
 * @returns the previous passwords
 * @throws EtcdError if the data directory is not writable
 */
async function recordPassword({ storage }: Pick<NodeConfig, "storage">, password: string): Promise<string[]> {
  const path = getCredentialPath(storage.dataDir, "backup-passwords.json");
  const known = (await readStoredCredential(path, passwords))?.passwords ?? [];
  const former = known.filter((each) => each !== password).slice(0, maxPasswords - 1);
  if (known[0] !== password) await writeJsonDurably(path, { passwords: [password, ...former] });
  return former;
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
