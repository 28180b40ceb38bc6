/** Creates an object only if it does not exist, also on services that reject or ignore `If-None-Match`. */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { PutObjectCommand } from "@aws-sdk/client-s3";
import { ExponentialBackoff, handleWhen, retry } from "cockatiel";
import { bodyWithMd5, type BucketClient } from "./client.ts";
import { describeError, isPreconditionFailed } from "./errors.ts";

/** Longer than one upload can take with all of its retries. */
const lockMinutes = 10;
const lockAttempts = 8;
const lockContent = Buffer.from("lock\n");

/** S3 requires a retry if another client writes the same object at the same time. */
const retryConflicts = retry(
  handleWhen((error) => describeError(error).name === "ConditionalRequestConflict"),
  { maxAttempts: 5, backoff: new ExponentialBackoff({ initialDelay: 100 }) },
);

/** Tests with a temporary object next to `name`, because a service that ignores the header would overwrite the real one. */
export async function supportsConditionalWrites(client: BucketClient, name: string): Promise<boolean> {
  const probe = uniqueName(`${name}.probe-`);
  try {
    await createConditionally(client, probe, lockContent);
    return !(await createConditionally(client, probe, lockContent));
  } catch (error) {
    // If the header was not the cause, the unconditional write that follows reports the real one.
    if ([400, 501].includes(describeError(error).status)) return false;
    throw error;
  } finally {
    await client.delete(probe).catch(() => undefined);
  }
}

/** @returns whether the object was created */
export async function createConditionally(client: BucketClient, name: string, content: Uint8Array): Promise<boolean> {
  const command = new PutObjectCommand({ ...client.address(name), ...bodyWithMd5(content), IfNoneMatch: "*" });
  try {
    await retryConflicts.execute(() => client.s3.send(command));
    return true;
  } catch (error) {
    if (isPreconditionFailed(error)) return false;
    throw error;
  }
}

/**
 * Each writer stores its own lock object and then lists the locks. Of two concurrent writers, at least one sees the other's
 * lock and backs off. This requires that listings show completed writes, and that no writer stalls until its lock expires.
 * @returns whether the object was created
 */
export async function createWithLock(client: BucketClient, name: string, content: Uint8Array): Promise<boolean> {
  const put = (target: string, bytes: Uint8Array): Promise<unknown> =>
    client.s3.send(new PutObjectCommand({ ...client.address(target), ...bodyWithMd5(bytes) }));
  for (let attempt = 0; attempt < lockAttempts; attempt += 1) {
    if (attempt > 0) await delay(Math.random() * 25 * 2 ** attempt);
    const lock = uniqueName(`${name}.lock-`);
    try {
      await put(lock, lockContent);
      const acquired = await isOnlyLock(client, `${name}.lock-`, lock);
      // Checked after the locks: a writer that has released its lock has already stored the object.
      if ((await modificationTimes(client, name)).has(name)) return false;
      if (!acquired) continue;
      await put(name, content);
      return true;
    } finally {
      await client.delete(lock).catch(() => undefined);
    }
  }
  throw client.owner.createError(
    "storage-unavailable",
    `cannot lock ${name} in ${client.description}: another node is creating it, or the service's listings lag behind its writes. Try again; the lock of a crashed node expires after ${lockMinutes} minutes`,
  );
}

/** Compares only the service's timestamps, so that the clocks of the nodes do not matter. */
async function isOnlyLock(client: BucketClient, start: string, own: string): Promise<boolean> {
  const locks = await modificationTimes(client, start);
  const now = locks.get(own);
  return now !== undefined && [...locks].every(([name, time]) => name === own || now - time > lockMinutes * 60_000);
}

async function modificationTimes(client: BucketClient, start: string): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for await (const { Key = "", LastModified } of client.objects(start)) {
    times.set(Key.slice(client.prefix.length), Number(LastModified));
  }
  return times;
}

function uniqueName(start: string): string {
  return start + randomBytes(8).toString("hex");
}
