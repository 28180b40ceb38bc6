/** Where objects lie: a folder or a bucket. Names are relative to the repository, with `/`. */
import type { NodeConfig } from "@quorumkit/schema";
import type { Cipher } from "../backup/repository/cipher.ts";

export interface StoredObject {
  readonly name: string;
  readonly sizeBytes: number;
  /** Changes when the object is replaced. */
  readonly tag: string;
  /** The listing suggests that reads fail, for example because of an archive storage class. Only a read can tell. */
  readonly mayBeUnreadable?: boolean;
}

/** A version or a delete marker in a versioned bucket. */
export interface ObjectVersion extends StoredObject {
  readonly versionId: string;
  /** When it was written, in milliseconds since the epoch, by the service's clock. */
  readonly time: number;
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
}

/** Every method throws BackupError. */
export interface Place {
  /** For people, without secrets. */
  readonly description: string;
  /** Makes it where it isn't there. @returns whether it was there */
  prepare(create: boolean): Promise<boolean>;
  /** Stores an object whole or not at all, replacing the one of that name. */
  put(name: string, content: AsyncIterable<Uint8Array>): Promise<void>;
  /** Stores a small object unless there is one of that name. @returns whether it was stored */
  putNew(name: string, content: Uint8Array): Promise<boolean>;
  /** Undefined where there is none. The content throws BackupError while it is read. */
  get(name: string): Promise<AsyncIterable<Uint8Array> | undefined>;
  /** Whole objects whose names begin with a folder's name and `/`. */
  list(folder: string): Promise<readonly StoredObject[]>;
  /** The history of the objects whose names begin with `start`. Only buckets have one. */
  listVersions?(start: string): Promise<readonly ObjectVersion[]>;
  /** An object that isn't there counts as removed. */
  remove(name: string): Promise<void>;
  /** Removes what writers that were killed have left half-written in a folder. */
  endUnfinished(folder: string): Promise<void>;
  close(): Promise<void>;
}

/** Where the objects of a repository are, and what they are encrypted with. */
export interface Source {
  readonly place: Place;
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

export interface RepositorySettings {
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
