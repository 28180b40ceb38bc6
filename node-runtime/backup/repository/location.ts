/** The settings of a backup location, and the object store behind it. */
import type { NodeConfig } from "@quorumkit/schema";
import type { ObjectStore, StoreOwner } from "../../object-store/object-store.ts";
import type { ManagedFiles } from "../../workloads/workload.ts";
import { BackupError } from "../errors.ts";
import type { Cipher } from "./cipher.ts";
import type { Keyring } from "./keyring.ts";

/** Configures an object store to throw BackupError, with advice that names the backup options. */
export const backupStoreOwner: StoreOwner = {
  name: "backup",
  options: "backup.storage",
  regionSource: "in a multi-region cluster, regions.list[].machines.region overrides backup.storage.region",
  freeSpaceAdvice: "shorten backup.retention",
  createError: (kind, message, options) => new BackupError(`backup-${kind}`, message, options),
  failureKind: (error) => (error instanceof BackupError ? error.code.replace(/^backup-/, "") : undefined),
};

export interface RepositoryContext {
  readonly objectStore: ObjectStore;
  readonly cipher: Cipher;
  /** The keys behind `cipher`; undefined without encryption. */
  readonly keyring?: Keyring | undefined;
  /** Stores the key again if the location has lost it. */
  readonly restoreKey?: (() => Promise<void>) | undefined;
  /** Local directory through which uploads are spooled; undefined if they go directly to the object store. */
  readonly spool?: string | undefined;
}

/** `backup.storage` of the config. */
export type BackupStorage = NodeConfig["backup"]["storage"];

/** One of `backup.copies`. */
export interface CopyLocation {
  readonly name: string;
  /** The path of its options, for messages: `backup.copies[0]`. */
  readonly options: string;
  readonly storage: BackupStorage;
}

/** A copy shares only its encryption with `backup.storage`. */
export function listCopies({ storage, copies = [] }: NodeConfig["backup"]): CopyLocation[] {
  const { encryption, passwordFile, recoveryRecipients } = storage;
  return copies.map(({ name, ...location }, index) => ({
    name,
    options: `backup.copies[${index}]`,
    storage: { ...location, encryption, passwordFile, recoveryRecipients },
  }));
}

/** An age identity file and its private keys. */
export interface Identity {
  readonly file: string;
  readonly keys: readonly string[];
}

/** The datasets that are backed up: the directories `<directory>/<name>`. */
export interface DatasetDirectories {
  /** If set, it supplies the files instead of the directories. */
  readonly managed?: ManagedFiles | undefined;
  readonly directory: string;
  readonly names: readonly string[];
}

export interface RepositorySettings {
  /** Every backup that is written includes these. Default: none. */
  readonly datasets?: DatasetDirectories;
  readonly storage: BackupStorage;
  /** The path of the options in `storage`, for messages. Default: `backup.storage`. */
  readonly options?: string | undefined;
  /** If the location has no key yet, it adopts the key of one of these. */
  readonly copies?: readonly CopyLocation[];
  /** Defaults for storage.path and storage.prefix. An empty prefix means the root of the directory or bucket. */
  readonly defaults: { readonly path: string; readonly prefix: string };
  /** The node's storage.data_dir. A backup directory on the same disk leaves a reserve of free space for it. */
  readonly dataDirectory?: string;
  /** Undefined if storage.encryption is false or an identity is given. */
  readonly password: string | undefined;
  /** age private keys, used instead of the password. See storage.recovery_recipients. */
  readonly identity?: Identity;
  /** Previous passwords. If one of them still opens the repository, the current password replaces it. */
  readonly formerPasswords?: readonly string[];
  /** Whether the password must have a key of its own, even if it already opens the repository. */
  readonly isRotated?: boolean;
  /** Called for every block that is read from the location. */
  readonly onRead?: ((bytes: number) => void) | undefined;
  /** Creates the directory and the key if they are missing. If false, that case fails with backup-not-found. */
  readonly create: boolean;
  /** Opens a read-only view of a versioned bucket as it was at this time. Nothing is written, regardless of `create`. */
  readonly versionsAt?: Date | undefined;
}

/** The default location is next to the data directory, with the cluster's name as the prefix. */
export function storageDefaults(config: {
  readonly storage: Pick<NodeConfig["storage"], "dataDir">;
  readonly cluster: Pick<NodeConfig["cluster"], "name">;
}): RepositorySettings["defaults"] {
  return { path: `${config.storage.dataDir.replace(/\/+$/, "")}-backups`, prefix: config.cluster.name };
}

/** @throws BackupError if the prefix escapes the location */
export function cleanPrefix(prefix: string, options = backupStoreOwner.options): string {
  const parts = prefix.split("/").filter((part) => part !== "");
  if (!parts.some((part) => part === "." || part === ".." || part.includes("\0"))) return parts.join("/");
  throw new BackupError(
    "backup-config",
    `${options}.prefix ${JSON.stringify(prefix)} must not contain . or .. as a path segment`,
  );
}
