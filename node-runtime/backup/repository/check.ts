/** Performs the same storage calls as a real backup and restore, with a small test object. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { exists } from "../../common/files.ts";
import { TimeoutObjectStore } from "../../object-store/timeout-store.ts";
import type { ObjectStore } from "../../object-store/object-store.ts";
import { BackupError } from "../errors.ts";
import { readAll, singleChunk } from "./content.ts";
import { openObjectStore } from "./open.ts";
import type { RepositorySettings } from "./location.ts";

const folder = "check";
/** Small, because a bucket with object lock retains every version. */
const testBytes = 64;
/** Later checks remove the leftovers of a killed check once they are this old. */
const leftoverMilliseconds = 3_600_000;

interface LocationCheck {
  /** Display name of the location. */
  readonly place: string;
  /** Problems that do not prevent backups. */
  readonly warnings: readonly string[];
  /** A sentence about what the check could not remove. Absent if it left nothing. */
  readonly leftovers?: string;
}

/** @throws BackupError that names the missing option or permission */
export async function checkLocation(
  settings: Pick<RepositorySettings, "storage" | "options" | "defaults" | "dataDirectory">,
): Promise<LocationCheck> {
  const storage = await openObjectStore({ ...settings, create: true });
  await using store = new TimeoutObjectStore(storage);
  const isFolder = settings.storage.type === "filesystem";
  const missing = isFolder ? await missingFolders(join(store.description, folder)) : [];
  const name = newName();
  try {
    await store.prepare(false);
    await removeLeftovers(store);
    if (!isFolder) return await checkS3(store, storage, name);
    await withCleanup(store, name, () => checkObject(store, name));
    return { place: store.description, warnings: [] };
  } finally {
    // The directories stay if another process has written to them in the meantime.
    for (const path of missing) await rmdir(path).catch(() => undefined);
  }
}

/** @param bucket the same location as `store`, without the timeout wrapper */
async function checkS3(store: ObjectStore, bucket: ObjectStore, name: string): Promise<LocationCheck> {
  // Loaded on demand, like the SDK that they import.
  const { S3ObjectStore } = await import("../../object-store/s3/s3-store.ts");
  const { checkBucket, removeVersions } = await import("./bucket-check.ts");
  assert(bucket instanceof S3ObjectStore);
  const { warnings, versioned } = await withCleanup(store, name, async () => {
    await checkObject(store, name);
    return checkBucket(bucket, name, testBytes);
  });
  const leftovers = versioned ? await removeVersions(bucket.client, name) : undefined;
  return { place: store.description, warnings, ...(leftovers === undefined ? {} : { leftovers }) };
}

/** Creates an object the way the key is created, then overwrites it the way backups are written. */
async function checkObject(store: ObjectStore, name: string): Promise<void> {
  const content = randomBytes(testBytes);
  await store.putIfAbsent(name, randomBytes(testBytes));
  await store.put(name, singleChunk(content));
  const listed = (await store.list(folder)).find((object) => object.name === name);
  const stored = await store.get(name);
  const same = stored !== undefined && content.equals(await readAll(stored, testBytes));
  if (listed?.sizeBytes === testBytes && same) return;
  throw new BackupError(
    "backup-damaged",
    `${store.description} did not return the data that was written to it (${name}): set a different location in ${store.owner.options}`,
  );
}

/** Removes the test object afterwards. If both steps fail, the first error is reported. */
async function withCleanup<Result>(store: ObjectStore, name: string, work: () => Promise<Result>): Promise<Result> {
  const result = await work().catch(async (error: unknown) => {
    await store.remove(name).catch(() => undefined);
    throw error;
  });
  await store.remove(name);
  return result;
}

function newName(): string {
  return `${folder}/${folder}-${Date.now()}-${randomBytes(4).toString("hex")}`;
}

async function removeLeftovers(store: ObjectStore): Promise<void> {
  for (const { name } of await store.list(folder)) {
    const time = Number(/-(\d+)-[0-9a-f]{8}(?:\.|$)/.exec(name)?.[1]);
    if (Date.now() - time > leftoverMilliseconds) await store.remove(name);
  }
}

/** Returns this directory and its ancestors if they do not exist, innermost first. */
async function missingFolders(path: string): Promise<string[]> {
  return (await exists(path)) ? [] : [path, ...(await missingFolders(dirname(path)))];
}
