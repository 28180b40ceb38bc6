/** The interface of a directory or an S3 bucket that stores named objects. Names are relative and use `/`. */

export interface StoredObject {
  readonly name: string;
  readonly sizeBytes: number;
  /** Changes when the object is replaced. */
  readonly tag: string;
  /** The listing suggests that reads fail, for example because of an archive storage class. Only a read can confirm it. */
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

export type FailureKind = "archived" | "config" | "permission" | "storage-full" | "storage-unavailable";

/** The feature that uses a store. The store throws the feature's errors, and its advice names the feature's options. */
export interface StoreOwner {
  /** Qualifies "folder" and "storage" in messages. */
  readonly name: string;
  /** The path of the section that has the options `path`, `prefix`, `bucket`, `endpoint` and so on. */
  readonly options: string;
  /** A clause that names the option from which `region` may be derived. */
  readonly regionSource?: string;
  /** How the operator can make the feature store less. */
  readonly freeSpaceAdvice: string;
  createError(kind: FailureKind, message: string, options?: ErrorOptions): Error;
  /** Undefined if the error is not one of the owner's. The owner may have more kinds than a store. */
  failureKind(error: unknown): string | undefined;
}

/** Every method throws the owner's errors. `onProgress` is called while a long listing advances. */
export interface ObjectStore {
  readonly owner: StoreOwner;
  /** The location for messages, without secrets. */
  readonly description: string;
  /** How many objects a bulk operation should transfer at a time. */
  readonly concurrency: number;
  /**
   * @param create whether to create a missing location
   * @returns whether the location existed
   */
  prepare(create: boolean): Promise<boolean>;
  /** Atomically creates or replaces an object. */
  put(name: string, content: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Creates a small object if it does not exist.
   * @returns whether it was created
   */
  putIfAbsent(name: string, content: Uint8Array): Promise<boolean>;
  /** Undefined if the object does not exist. Reading the content can throw too. */
  get(name: string, onProgress?: () => void): Promise<AsyncIterable<Uint8Array> | undefined>;
  /** The complete objects in a folder. */
  list(folder: string, onProgress?: () => void): Promise<readonly StoredObject[]>;
  /** The versions of the objects whose names begin with `start`. Only buckets have versions. */
  listVersions?(start: string, onProgress?: () => void): Promise<readonly ObjectVersion[]>;
  /** Idempotent. */
  remove(name: string): Promise<void>;
  /**
   * Removes the incomplete uploads that crashed writers left in a folder.
   * @param namePrefix selects the caller's own objects, because other programs may write to the same folder
   */
  abortUploads(folder: string, namePrefix: string): Promise<void>;
  close(): Promise<void>;
}
