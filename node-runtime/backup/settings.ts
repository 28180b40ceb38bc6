/** Where the backups of a node go, and its checkpoints, out of its config. */
import { join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { z } from "zod";
import { writeDurably } from "../cluster/durable-file.ts";
import { keptPath, readKept } from "../cluster/hand-over/shared-secret.ts";
import { readBackupPassword } from "./repository/password.ts";
import { storageDefaults, type RepositorySettings } from "./repository/location.ts";

/** @throws BackupError `backup-config` without a password that can be read, where one is needed */
export async function backupSettings(config: NodeConfig): Promise<RepositorySettings> {
  const { storage } = config.backup;
  const password = await readBackupPassword(storage);
  const formerPasswords = password === undefined ? [] : await rememberPassword(config, password);
  const { dataDir: dataDirectory } = config.storage;
  const names = getWorkload(config.system).data.datasets.flatMap(({ name, backup }) => (backup ? [name] : []));
  const datasets = { directory: dataDirectory, names };
  return {
    storage,
    defaults: storageDefaults(config),
    dataDirectory,
    datasets,
    password,
    formerPasswords,
    create: true,
  };
}

const passwords = z.object({ passwords: z.array(z.string()) });

/** More than one replacement may pass before this node makes backups again. */
const mostPasswords = 5;

/**
 * Writes down a password of backups: when it is replaced they are opened with it once more. @returns those before
 * @throws EtcdError where the data directory can't be written
 */
async function rememberPassword({ storage }: Pick<NodeConfig, "storage">, password: string): Promise<string[]> {
  const path = keptPath(storage.dataDir, "backup-passwords.json");
  const known = (await readKept(path, passwords))?.passwords ?? [];
  const former = known.filter((each) => each !== password).slice(0, mostPasswords - 1);
  if (known[0] !== password) await writeDurably(path, { passwords: [password, ...former] });
  return former;
}

/** Directory of checkpoints and of a recovery's work. */
export function recoveryDirectory({ recovery, storage }: Pick<NodeConfig, "recovery" | "storage">): string {
  return recovery.dir ?? join(storage.dataDir, "recovery");
}

/** Checkpoints lie beside the data that they are made of, as readable as that. */
export function checkpointSettings(config: Pick<NodeConfig, "recovery" | "storage">): RepositorySettings {
  return {
    storage: { type: "filesystem", encryption: false },
    defaults: { path: join(recoveryDirectory(config), "checkpoints"), prefix: "" },
    dataDirectory: config.storage.dataDir,
    password: undefined,
    create: true,
  };
}
