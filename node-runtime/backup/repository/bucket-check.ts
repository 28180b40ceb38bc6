/** The S3-specific part of `backup-data --check`. */
import { randomBytes } from "node:crypto";
import { DeleteObjectCommand, HeadObjectCommand } from "@aws-sdk/client-s3";
import { BackupError } from "../errors.ts";
import { type S3ObjectStore, partBytes } from "../../object-store/s3/s3-store.ts";
import type { BucketClient } from "../../object-store/s3/client.ts";
import { download, readFrom } from "../../object-store/s3/download.ts";
import { listVersions } from "../../object-store/s3/versions.ts";
import { readAll, singleChunk } from "./content.ts";

export interface BucketFindings {
  readonly warnings: string[];
  readonly versioned: boolean;
}

/**
 * Overwrites the test object `name` with a multipart upload, and reads it back.
 * @throws BackupError if backups cannot work
 */
export async function checkBucket(store: S3ObjectStore, name: string, bytes: number): Promise<BucketFindings> {
  const { client } = store;
  const warnings: string[] = [];
  const warnIfFails = (consequence: string, work: () => Promise<unknown>): Promise<unknown> =>
    work().catch((error: unknown) => {
      if (!(error instanceof BackupError)) throw error;
      warnings.push(`${consequence}: ${error.message}`);
    });
  const requireContent = async (stored: AsyncIterable<Uint8Array> | undefined, expected: Buffer): Promise<void> => {
    if (stored !== undefined && expected.equals(await readAll(stored, bytes))) return;
    throw new BackupError("backup-damaged", `${store.description} did not return the data that was written to ${name}`);
  };

  // The last part may have any size, so the completed upload is tiny. Object lock would retain a large one.
  const content = randomBytes(bytes);
  await store.putMultipart(name, content);
  await requireContent(await store.get(name), content);
  await abortFullSizePart(store, name);
  const folder = name.replace(/\/.*/s, "");
  await warnIfFails(
    "incomplete multipart uploads of a killed node cannot be aborted, and continue to incur storage costs",
    () => store.abortUploads(folder, `${folder}-`),
  );

  const { ETag = "", VersionId: versionId = "null" } = await client.run(`reading ${name}`, () =>
    client.s3.send(new HeadObjectCommand(client.address(name))),
  );
  await warnIfFails("interrupted downloads cannot be resumed", () =>
    client.run(`reading a range of ${name}`, () =>
      requireContent(readFrom(client, { name }, ETag, 1), content.subarray(1)),
    ),
  );
  if (!(await store.supportsConditionalWrites(name))) {
    warnings.push(
      "the service does not support conditional writes (If-None-Match), so nodes use a lock object to create the encryption key. This is safe only if the service's listings are strongly consistent",
    );
  }
  const versioned = versionId !== "null";
  if (versioned) {
    await warnIfFails("these credentials cannot restore deleted backups with --versions-at", async () => {
      await listVersions(client, name);
      await requireContent(await download(client, { name, versionId }), content);
    });
  }
  return { warnings, versioned };
}

/** Shows that the service and any proxy accept a part of the real size. An aborted upload leaves no version. */
async function abortFullSizePart(store: S3ObjectStore, name: string): Promise<void> {
  const abort = new Error("the check aborts this upload");
  async function* content(): AsyncGenerator<Uint8Array> {
    yield* singleChunk(randomBytes(partBytes));
    throw abort;
  }
  await store.put(name, content()).catch((error: unknown) => {
    if (!(error instanceof BackupError && error.cause === abort)) throw error;
  });
}

/**
 * Deletes the versions of the check's own objects, if the credentials and the object lock allow it.
 * @returns a sentence about what remains; undefined if nothing does
 */
export async function removeVersions(client: BucketClient, name: string): Promise<string | undefined> {
  try {
    const versions = await listVersions(client, name);
    // Remove delete markers last: without its marker, a locked version would become the current object again.
    for (const version of versions.sort((a, b) => Number(a.isDeleteMarker) - Number(b.isDeleteMarker))) {
      await client.s3.send(new DeleteObjectCommand({ ...client.address(version.name), VersionId: version.versionId }));
    }
    return undefined;
  } catch {
    return `The bucket is versioned, and object lock or missing permissions prevent a full cleanup. Noncurrent versions of ${name}* (less than 1 KiB in total) and their delete markers remain until a lifecycle rule expires them.`;
  }
}
