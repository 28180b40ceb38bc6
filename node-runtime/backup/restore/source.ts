/** Resolves the location that a restore or a drill reads backups from. */
import { join, resolve } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import { exists } from "../../common/files.ts";
import { createProgressCounter } from "../../common/progress.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { BackupError } from "../errors.ts";
import { openRepository } from "../repository/open.ts";
import { readBackupPassword } from "../repository/password.ts";
import {
  type BackupStorage,
  type Identity,
  listCopies,
  type RepositorySettings,
  storageDefaults,
} from "../repository/location.ts";
import { surveyLocation } from "../repository/survey.ts";

/** Overrides for `backup.storage`. */
export interface RestoreSource {
  /** A directory, `s3://bucket/prefix` or the name of one of `backup.copies`. */
  readonly from?: string | undefined;
  readonly region?: string | undefined;
  /** Reads a versioned bucket as it was at this time. */
  readonly versionsAt?: Date | undefined;
  readonly password?: string | undefined;
  /** Recovery keys, used instead of a password. */
  readonly identity?: Identity | undefined;
}

/**
 * Returns settings that open the source read-only.
 * @throws BackupError backup-config
 */
export async function sourceSettings(config: NodeConfig, source: RestoreSource = {}): Promise<RepositorySettings> {
  const { from, region, versionsAt, password, identity } = source;
  const copy = listCopies(config.backup).find(({ name }) => name === from);
  const located =
    copy?.storage ?? (from === undefined ? config.backup.storage : await storageAt(config.backup.storage, from));
  const hasSecret = password !== undefined || identity !== undefined;
  const storage = {
    ...located,
    ...(region === undefined ? {} : { region }),
    ...(hasSecret ? { encryption: true } : {}),
  };
  const common = {
    options: copy?.options,
    storage,
    defaults: storageDefaults(config),
    create: false,
    versionsAt,
  };
  if (identity !== undefined) return { ...common, password: undefined, identity };
  return { ...common, password: password ?? (await readBackupPassword(storage)) };
}

async function storageAt(storage: BackupStorage, from: string): Promise<BackupStorage> {
  if (!from.startsWith("s3://")) {
    const path = resolve(from);
    // Checkpoints are not encrypted, regardless of the backup config.
    const encryption = await exists(join(path, "key"));
    return { ...storage, type: "filesystem", path, prefix: "", encryption };
  }
  const [, bucket = "", prefix = ""] = /^s3:\/\/([^/]+)\/?(.*?)\/*$/.exec(from) ?? [];
  if (bucket === "") {
    throw new BackupError("backup-config", `--from ${from} has no bucket name; use s3://bucket/prefix`);
  }
  return { ...storage, type: "s3", bucket, prefix };
}

/**
 * Opens the source. If `from` lacks the cluster's prefix, the error suggests it.
 * @throws BackupError
 */
export async function openSource(config: NodeConfig, source: RestoreSource): Promise<BackupRepository> {
  const settings = await sourceSettings(config, source);
  if (source.from !== undefined && source.versionsAt === undefined) await requirePrefix(config, settings);
  return openRepository({ ...settings, onRead: createProgressCounter("backup bytes read") });
}

async function requirePrefix(config: NodeConfig, settings: RepositorySettings): Promise<void> {
  const { location, fullBackups } = await surveyLocation(settings);
  if (fullBackups.length > 0) return;
  const prefix = `${settings.storage.prefix ?? ""}/${config.backup.storage.prefix ?? config.cluster.name}`;
  // The credentials may be limited to one prefix.
  const below = await surveyLocation({ ...settings, storage: { ...settings.storage, prefix } }).catch(() => undefined);
  if (below === undefined || below.fullBackups.length === 0) return;
  throw new BackupError("backup-not-found", `there are no backups in ${location}; did you mean ${below.location}?`);
}
