/** The settings of a backup location, and the object store behind it. */
import type { NodeConfig } from "@quorumkit/schema";
import type { ObjectStore, StoreOwner } from "../../storage/object-store.ts";
import { BackupError } from "../errors.ts";
import type { Cipher } from "./cipher.ts";

/** Makes an object store throw BackupError, with advice that names the backup options. */
export const backupStoreOwner: StoreOwner = {
  name: "backup",
  options: "backup.storage",
  freeSpaceAdvice: "shorten backup.retention",
  createError: (kind, message, options) => new BackupError(`backup-${kind}`, message, options),
  failureKind: (error) => (error instanceof BackupError ? error.code.replace(/^backup-/, "") : undefined),
};

/** Where the objects of a repository are, and what they are encrypted with. */
export interface Source {
  readonly place: ObjectStore;
  readonly cipher: Cipher;
  /** Directory on this machine that states go through; undefined where they go straight to the place. */
  readonly spool?: string | undefined;
}

/** `backup.storage` of the config. */
export type BackupStorage = NodeConfig["backup"]["storage"];

/** A file with private keys of age. */
export interface Identity {
  readonly file: string;
  readonly keys: readonly string[];
}

/** The datasets that are backed up: the directories `<directory>/<name>`. */
export interface DatasetDirectories {
  readonly directory: string;
  readonly names: readonly string[];
}

export interface RepositorySettings {
  /** Every backup that is written includes these. Default: none. */
  readonly datasets?: DatasetDirectories;
  readonly storage: BackupStorage;
  /** What storage.path and storage.prefix are where the config has none. An empty prefix: right in the folder or bucket. */
  readonly defaults: { readonly path: string; readonly prefix: string };
  /** storage.data_dir of a node whose room counts: a folder on the same disk leaves it a reserve. */
  readonly dataDirectory?: string;
  /** Undefined where storage.encryption is false, or an identity is given. */
  readonly password: string | undefined;
  /** Private keys of age, in place of the password: see storage.recovery_recipients. */
  readonly identity?: Identity;
  /** Passwords before it. Where one of them still opens the repository, the new one takes its place. */
  readonly formerPasswords?: readonly string[];
  /** Makes the folder and the key where there are none. Without it a place that has none is backup-not-found. */
  readonly create: boolean;
  /** Opens a read-only view of a versioned bucket as it was at this time. Nothing is written, whatever `create` says. */
  readonly versionsAt?: Date;
}

/** Beside the data directory, by the cluster's name. */
export function storageDefaults(config: {
  readonly storage: Pick<NodeConfig["storage"], "dataDir">;
  readonly cluster: Pick<NodeConfig["cluster"], "name">;
}): RepositorySettings["defaults"] {
  return { path: `${config.storage.dataDir.replace(/\/+$/, "")}-backups`, prefix: config.cluster.name };
}
