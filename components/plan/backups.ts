/** Backup settings that targets decide: the encryption password and the backup folder. Pure. */
import type { ClusterSpec, NodeConfig } from "@quorumkit/schema";

/** Name of the password file, which is next to the node's other credentials. */
export const backupPasswordFile = "backup-password";

/** Key of the password in plans and materials. */
export const backupPassword = "backup-password";

export interface BackupPlacement {
  /** Password file as seen by the node. Used if the spec sets none. */
  passwordFile: string;
  /** Backup folder, used if the spec sets none. Default: `<data_dir>-backups`. */
  path?: string;
}

export function generatesBackupPassword({ backup }: Pick<ClusterSpec, "backup">): boolean {
  return backup.enabled && backup.storage.encryption && backup.storage.passwordFile === undefined;
}

export function backsUpToFolder({ backup }: Pick<ClusterSpec, "backup">): boolean {
  return backup.enabled && backup.storage.type === "filesystem";
}

/** Returns the backup folder, or undefined if backups do not use one. */
export function backupFolder({ backup, storage }: Pick<NodeConfig, "backup" | "storage">): string | undefined {
  return backsUpToFolder({ backup }) ? (backup.storage.path ?? defaultBackupFolder(storage.dataDir)) : undefined;
}

/** Returns the directories of `backup.copies`, which the nodes write to. */
export function copyDirectories({ backup }: Pick<ClusterSpec, "backup">): string[] {
  const copies = backup.enabled ? (backup.copies ?? []) : [];
  return [...new Set(copies.flatMap(({ type, path }) => (type === "filesystem" ? (path ?? []) : [])))];
}

/** Returns the host directories that a node's container needs for backups. */
export function backupMounts(spec: Pick<ClusterSpec, "backup">): string[] {
  const own = backsUpToFolder(spec) ? spec.backup.storage.path : undefined;
  return [...new Set([...(own === undefined ? [] : [own]), ...copyDirectories(spec)])];
}

/** The default is next to the data directory, because backups inside it would be lost with the data. */
export function defaultBackupFolder(dataDirectory: string): string {
  return `${dataDirectory.replace(/\/+$/, "")}-backups`;
}

/** Applies the target's backup settings to a config, if backups are enabled. */
export function withBackups(config: NodeConfig, placement: BackupPlacement | undefined): NodeConfig {
  const { storage } = config.backup;
  if (placement === undefined || !config.backup.enabled) return config;
  const path = storage.path ?? placement.path;
  return {
    ...config,
    backup: {
      ...config.backup,
      storage: {
        ...storage,
        ...(generatesBackupPassword(config) ? { passwordFile: placement.passwordFile } : {}),
        ...(backsUpToFolder(config) && path !== undefined ? { path } : {}),
      },
    },
  };
}
