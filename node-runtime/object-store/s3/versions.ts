/** The version history of a versioned bucket, and a read-only view of the bucket at an earlier time. */
import { ListObjectVersionsCommand, type ListObjectVersionsCommandOutput } from "@aws-sdk/client-s3";
import type { ObjectVersion, ObjectStore, StoredObject, StoreOwner } from "../object-store.ts";
import { type BucketClient, concurrentTransfers } from "./client.ts";
import { download } from "./download.ts";

const archiveClasses: ReadonlySet<string | undefined> = new Set(["GLACIER", "DEEP_ARCHIVE"]);

export function storedObject(
  name: string,
  listed: { Size?: number | undefined; ETag?: string | undefined; StorageClass?: string | undefined },
): StoredObject {
  const { Size: sizeBytes = 0, ETag: tag = "", StorageClass } = listed;
  return { name, sizeBytes, tag, ...(archiveClasses.has(StorageClass) ? { mayBeUnreadable: true } : {}) };
}

/** The versions and delete markers of the objects whose names start with `start`. */
export function listVersions(client: BucketClient, start: string, onProgress?: () => void): Promise<ObjectVersion[]> {
  return client.run(`listing versions of ${start}`, async () => {
    const versions: ObjectVersion[] = [];
    let page: ListObjectVersionsCommandOutput | undefined;
    do {
      const { NextKeyMarker: KeyMarker, NextVersionIdMarker: VersionIdMarker } = page ?? {};
      const request = { Bucket: client.bucket, Prefix: client.prefix + start, KeyMarker, VersionIdMarker };
      page = await client.s3.send(new ListObjectVersionsCommand(request));
      onProgress?.();
      const entries = [
        ...(page.Versions ?? []).map((entry) => ({ entry, isDeleteMarker: false })),
        ...(page.DeleteMarkers ?? []).map((entry) => ({ entry, isDeleteMarker: true })),
      ];
      for (const { entry, isDeleteMarker } of entries) {
        const { Key = "", VersionId: versionId = "null", LastModified, IsLatest: isLatest = false } = entry;
        if (Key.endsWith("/")) continue;
        const object = storedObject(Key.slice(client.prefix.length), { Size: 0, ...entry });
        versions.push({
          ...object,
          versionId,
          time: ulidTime(versionId) ?? Number(LastModified),
          isLatest,
          isDeleteMarker,
        });
      }
    } while (page.IsTruncated === true && page.NextKeyMarker !== undefined);
    return versions;
  });
}

/**
 * Versity Gateway reports file modification times: a noncurrent version has the time when it was replaced, and a delete
 * marker that of the object that it hides. Its version IDs are ULIDs, which start with the real creation time.
 */
function ulidTime(versionId: string): number | undefined {
  if (!/^0[0-9A-HJKMNP-TV-Z]{25}$/.test(versionId)) return undefined;
  const digits = Array.from(versionId.slice(0, 10), (digit) => "0123456789ABCDEFGHJKMNPQRSTVWXYZ".indexOf(digit));
  return digits.reduce((time, digit) => time * 32 + digit, 0);
}

/** The objects that existed at a time, by name. */
function objectsAt(versions: readonly ObjectVersion[], time: number): Map<string, ObjectVersion> {
  // S3's timestamps have whole seconds. If they are equal, prefer data to a delete marker, then the order of the listing.
  const rank = ({ isLatest, isDeleteMarker }: ObjectVersion): number => (isLatest ? 2 : isDeleteMarker ? 0 : 1);
  const newest = new Map<string, ObjectVersion>();
  for (const version of versions.filter((each) => each.time <= time)) {
    const other = newest.get(version.name);
    if (other === undefined || (version.time - other.time || rank(version) - rank(other)) > 0) {
      newest.set(version.name, version);
    }
  }
  return new Map([...newest].filter(([, { isDeleteMarker }]) => !isDeleteMarker));
}

/** Like rclone's `--s3-version-at`. */
export class S3SnapshotStore implements ObjectStore {
  readonly owner: StoreOwner;
  readonly description: string;
  readonly concurrency = concurrentTransfers;
  readonly #client: BucketClient;
  readonly #at: Date;
  /** By folder or top-level name. The past does not change, so each is listed once. */
  readonly #listings = new Map<string, ReadonlyMap<string, ObjectVersion>>();

  constructor(client: BucketClient, at: Date) {
    this.owner = client.owner;
    this.description = client.description;
    this.#client = client;
    this.#at = at;
  }

  async prepare(): Promise<boolean> {
    const client = this.#client;
    const request = { Bucket: client.bucket, Prefix: client.prefix, MaxKeys: 1 };
    const { Versions = [], DeleteMarkers = [] } = await client.run("listing versions", () =>
      client.followingRedirect(() => client.s3.send(new ListObjectVersionsCommand(request))),
    );
    return Versions.length + DeleteMarkers.length > 0;
  }

  async get(name: string, onProgress?: () => void): Promise<AsyncIterable<Uint8Array> | undefined> {
    const version = (await this.#objects(name.replace(/\/.*/s, "/"), onProgress)).get(name);
    return version && download(this.#client, version);
  }

  async list(folder: string, onProgress?: () => void): Promise<readonly StoredObject[]> {
    return [...(await this.#objects(`${folder}/`, onProgress)).values()];
  }

  listVersions(start: string, onProgress?: () => void): Promise<readonly ObjectVersion[]> {
    return listVersions(this.#client, start, onProgress);
  }

  readonly #rejectWrite = (): Promise<never> => {
    const message = `the view of ${this.description} as of ${this.#at.toISOString()} is read-only`;
    return Promise.reject(this.owner.createError("config", message));
  };
  readonly put = this.#rejectWrite;
  readonly putIfAbsent = this.#rejectWrite;
  readonly remove = this.#rejectWrite;
  readonly abortUploads = this.#rejectWrite;

  close(): Promise<void> {
    this.#client.close();
    return Promise.resolve();
  }

  async #objects(start: string, onProgress?: () => void): Promise<ReadonlyMap<string, ObjectVersion>> {
    const objects =
      this.#listings.get(start) ?? objectsAt(await this.listVersions(start, onProgress), Number(this.#at));
    this.#listings.set(start, objects);
    return objects;
  }
}
