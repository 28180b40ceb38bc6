/** Backups in a versioned bucket with object lock, on a real S3 service. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  PutObjectLockConfigurationCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { BackupError } from "../../node-runtime/backup/errors.ts";
import { checkLocation } from "../../node-runtime/backup/repository/check.ts";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import type { RepositorySettings } from "../../node-runtime/backup/repository/location.ts";
import {
  allEntries,
  createDelta,
  folderSettings,
  createImage,
  testPassword,
  testWriter,
} from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { MockS3 } from "../../node-runtime/backup/repository/testing/mock-s3.ts";
import { planBootstrap } from "../../node-runtime/backup/restore/bootstrap.ts";
import { testConfig } from "../../node-runtime/node/testing/in-process-node.ts";
import { startS3Server } from "../support/versitygw.ts";

const noon = new Date("2026-11-21T12:00:00Z");
const buckets = await startS3Server({ versioning: true });
const client = new S3Client({
  endpoint: buckets.url,
  region: "us-east-1",
  forcePathStyle: true,
  credentials: buckets.owner,
});
after(async () => {
  client.destroy();
  await buckets.stop();
});

const Bucket = "locked";
await client.send(new CreateBucketCommand({ Bucket, ObjectLockEnabledForBucket: true }));
const Rule = { DefaultRetention: { Mode: "COMPLIANCE", Days: 1 } } as const;
await client.send(
  new PutObjectLockConfigurationCommand({ Bucket, ObjectLockConfiguration: { ObjectLockEnabled: "Enabled", Rule } }),
);

const recoveryKey = await generateIdentity();
const recoveryRecipients = [await identityToRecipient(recoveryKey)];
const identity = { file: "recovery.key", keys: [recoveryKey] };

function settings(prefix: string, changes: Partial<RepositorySettings> = {}, bucket = Bucket): RepositorySettings {
  const storage = { type: "s3", bucket, prefix, endpoint: buckets.url, recoveryRecipients, ...buckets.owner } as const;
  return { ...folderSettings("", { storage }), create: false, ...changes };
}

/** Gives the next version a later timestamp. */
const advanceClock = (): Promise<void> => delay(10);

/** Writes a full and an incremental backup, after removing an older backup as retention would. */
async function backUp(prefix: string): Promise<void> {
  const repository = await openRepository(settings(prefix, { create: true }));
  const old = await repository.writeFull(createImage(new Map(), 1, new Date(0)), testWriter);
  await repository.remove([old.id]);
  await advanceClock();
  await repository.writeFull(createImage(new Map([["kv/a", "one"]]), 10, noon), testWriter);
  await repository.writeDelta(createDelta(11, noon, [[["kv/b", "two"]]]), testWriter);
  await repository.close();
  await advanceClock();
}

async function assertRestores(source: RepositorySettings): Promise<void> {
  const repository = await openRepository(source);
  try {
    const { backups, problems } = await repository.list();
    assert.deepEqual([backups.length, problems], [2, []]);
    const state = await repository.open(await repository.find({ backupId: "latest" }));
    assert.deepEqual(await allEntries(state.entries()), [
      { key: "kv/a", value: "one" },
      { key: "kv/b", value: "two" },
    ]);
    await assert.rejects(repository.remove(backups.map(({ id }) => id)), { message: /is read-only$/ });
  } finally {
    await repository.close();
  }
}

async function currentKeys(Prefix: string): Promise<string[]> {
  const { Contents = [] } = await client.send(new ListObjectsV2Command({ Bucket, Prefix }));
  return Contents.map(({ Key = "" }) => Key);
}

async function history(Prefix: string, bucket = Bucket): Promise<{ entries: number; bytes: number }> {
  const { Versions = [], DeleteMarkers = [] } = await client.send(
    new ListObjectVersionsCommand({ Bucket: bucket, Prefix }),
  );
  return {
    entries: Versions.length + DeleteMarkers.length,
    bytes: Versions.reduce((sum, { Size = 0 }) => sum + Size, 0),
  };
}

async function suggestedTime(source: RepositorySettings): Promise<Date> {
  const error: unknown = await openRepository(source).catch((failure: unknown) => failure);
  assert.ok(error instanceof BackupError);
  const [, time] = /delete markers.* --versions-at (\S+) .* restore\.versions_at/.exec(error.message) ?? [];
  assert.ok(time, error.message);
  return new Date(time);
}

for (const [prefix, deleted] of [
  ["everything", ""],
  ["full-backups", "full/"],
  ["keys", "key"],
] as const) {
  test(`after deleting ${prefix}, the error names a time from which the backups restore`, async () => {
    await backUp(prefix);
    for (const Key of await currentKeys(`${prefix}/${deleted}`))
      await client.send(new DeleteObjectCommand({ Bucket, Key }));
    const before = await history(`${prefix}/`);
    const versionsAt = await suggestedTime(settings(prefix));
    assert.deepEqual(await suggestedTime(settings(prefix, { identity })), versionsAt);
    assert.deepEqual(await suggestedTime(settings(prefix, { versionsAt: new Date() })), versionsAt);
    await assertRestores(settings(prefix, { versionsAt, create: true }));
    await assertRestores(settings(prefix, { versionsAt, identity }));
    assert.deepEqual(await history(`${prefix}/`), before);
  });
}

test("overwritten backups restore from an earlier time, also with a former password", async () => {
  await backUp("overwritten");
  const versionsAt = new Date();
  await advanceClock();
  for (const Key of await currentKeys("overwritten/"))
    await client.send(new PutObjectCommand({ Bucket, Key, Body: "garbage" }));
  await assert.rejects(openRepository(settings("overwritten")), { code: "backup-damaged" });
  const { password = "" } = settings("overwritten");
  await assertRestores(settings("overwritten", { versionsAt, password: "new", formerPasswords: [password] }));
  await assert.rejects(openRepository(settings("overwritten", { versionsAt: new Date(0) })), {
    code: "backup-not-found",
    message: /^there were no backups in s3:\/\/locked\/overwritten at 1970-/,
  });
});

test("the restore option reads deleted backups at versions_at, with a password or a recovery key", async () => {
  await backUp("option");
  const versions_at = new Date().toISOString();
  await advanceClock();
  for (const Key of await currentKeys("option/")) await client.send(new DeleteObjectCommand({ Bucket, Key }));
  const { accessKeyId: access_key_id, secretAccessKey: secret_access_key } = buckets.owner;
  const storage = { type: "s3", bucket: "other", endpoint: buckets.url, access_key_id, secret_access_key };
  const findRevision = async (options: object) => {
    const restore = { from: `s3://${Bucket}/option`, versions_at, ...options };
    const config = testConfig("/unused", { backup: { storage }, restore });
    return (await planBootstrap(config, config.restore ?? assert.fail())).revision;
  };
  assert.equal(await findRevision({ password: testPassword }), 11);
  assert.equal(await findRevision({ recovery_key: recoveryKey }), 11);
});

test("requests have the session token and the checksums of backup.storage, and a restore uses its own region", async (t) => {
  const s3 = await MockS3.start(t);
  const storage = {
    type: "s3",
    bucket: "backups",
    endpoint: s3.settings().storage.endpoint,
    encryption: false,
    access_key_id: "id",
    secret_access_key: "secret",
    session_token: "temporary",
    checksums: true,
  };
  const repository = await s3.repository(testConfig("/unused", { backup: { storage } }).backup.storage);
  await repository.writeFull(createImage(new Map(), 1, noon), testWriter);
  const { headers } = s3.requests.findLast(({ method }) => method === "PUT") ?? assert.fail();
  assert.deepEqual([headers["x-amz-security-token"], "x-amz-checksum-crc32" in headers], ["temporary", true]);
  const restore = { from: "s3://backups/orders", region: "eu-north-1" };
  const config = testConfig("/unused", { backup: { storage }, restore });
  await planBootstrap(config, config.restore ?? assert.fail());
  assert.match(s3.requests.at(-1)?.headers.authorization ?? "", /\/eu-north-1\/s3\//);
});

test("the check reports the few bytes that object lock retains", async () => {
  const { warnings, leftovers = "" } = await checkLocation(settings("checked"));
  assert.deepEqual([warnings, await currentKeys("checked/")], [[], []]);
  assert.match(leftovers, /less than 1 KiB/);
  const { bytes } = await history("checked/");
  assert.ok(bytes > 0 && bytes < 1024, `${bytes} bytes remain`);
});

test("the check leaves no version in a versioned bucket without object lock", async () => {
  await buckets.createBucket("versioned");
  await client.send(
    new PutBucketVersioningCommand({ Bucket: "versioned", VersioningConfiguration: { Status: "Enabled" } }),
  );
  assert.deepEqual(await checkLocation(settings("checked", {}, "versioned")), {
    place: "s3://versioned/checked",
    warnings: [],
  });
  assert.deepEqual(await history("checked/", "versioned"), { entries: 0, bytes: 0 });
});
