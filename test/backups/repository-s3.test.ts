/** Backups in buckets of a real S3 service. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { ListMultipartUploadsCommand, PutBucketPolicyCommand, S3Client } from "@aws-sdk/client-s3";
import { openS3Store } from "../../node-runtime/object-store/s3/s3-store.ts";
import { checkLocation } from "../../node-runtime/backup/repository/check.ts";
import { isEncrypted } from "../../node-runtime/backup/repository/cipher.ts";
import { singleChunk } from "../../node-runtime/backup/repository/content.ts";
import type { BackupError } from "../../node-runtime/backup/errors.ts";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { TimeoutObjectStore } from "../../node-runtime/object-store/timeout-store.ts";
import type { RepositorySettings } from "../../node-runtime/backup/repository/location.ts";
import {
  allEntries,
  createDelta,
  folderSettings,
  createImage,
  sortedEntries,
  testWriter,
} from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { backupStoreOwner } from "../../node-runtime/backup/repository/location.ts";
import { freePorts } from "../support/ports.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { freeze } from "../support/freeze.ts";
import { until } from "../support/until.ts";
import { startS3Server, type Credentials, type S3Server } from "../support/versitygw.ts";

const noon = new Date("2026-11-21T12:00:00Z");
const buckets = await startS3Server();
await buckets.createBucket("backups");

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

/** Returns the keys of the multipart uploads in progress. */
async function openUploads(): Promise<string[]> {
  const { Uploads = [] } = await client.send(new ListMultipartUploadsCommand({ Bucket: "backups" }));
  return Uploads.map(({ Key = "" }) => Key).sort();
}

function settings(
  prefix: string,
  changes: Partial<RepositorySettings["storage"]> = {},
  service: Pick<S3Server, "url"> & { owner: Credentials } = buckets,
): RepositorySettings {
  return folderSettings("", {
    storage: { type: "s3", bucket: "backups", prefix, endpoint: service.url, ...service.owner, ...changes },
  });
}

/** Returns the error's code and message. */
async function getRejection(work: () => Promise<unknown>): Promise<{ code: string; message: string }> {
  try {
    await work();
  } catch (error) {
    const { code, message } = error as BackupError;
    return { code, message };
  }
  throw new Error("it was not refused");
}

test("round-trips a state and stores it encrypted", async () => {
  const repository = await openRepository(settings("round/trip"));
  assert.equal(repository.location, "s3://backups/round/trip");
  const state = new Map([
    ["kv/a", "one"],
    ["kv/b", "two"],
  ]);
  const full = await repository.writeFull(createImage(state, 10, noon), testWriter);
  const delta = await repository.writeDelta(createDelta(11, noon, [[["kv/a", null]], [["kv/c", "three"]]]), testWriter);
  await repository.close();

  const again = await openRepository({ ...settings("round/trip"), create: false });
  assert.deepEqual(await again.list(), { backups: [full, delta], problems: [] });
  const latest = await again.find({ backupId: "latest" });
  const after = new Map([
    ["kv/b", "two"],
    ["kv/c", "three"],
  ]);
  assert.deepEqual(await allEntries((await again.open(latest)).entries()), sortedEntries(after));
  const location = join(buckets.bucketFolder("backups"), "round/trip");
  for (const name of ["key", `full/${full.id}.data`, `full/${full.id}.json`, `delta/${delta.id}.data`]) {
    assert.ok(isEncrypted(readFileSync(join(location, name))), `${name} is not encrypted`);
  }
  await again.remove([delta.id, full.id]);
  assert.deepEqual(await again.list(), { backups: [], problems: [] });
  assert.deepEqual(readdirSync(location), ["key"]);
  await again.close();
});

for (const checksums of [undefined, true])
  test(`round-trips a large state as a multipart upload, checksums: ${String(checksums)}`, async () => {
    const repository = await openRepository(settings("parts", { checksums }));
    // Random bytes do not compress: three parts of 8 MiB.
    const state = new Map(
      Array.from({ length: 20 }, (_, index) => [`kv/${index}`, randomBytes(1024 * 1024).toString("base64")] as const),
    );
    const full = await repository.writeFull(createImage(state, 10, noon), testWriter);
    assert.ok(full.sizeBytes > 2 * 8 * 1024 * 1024, `only ${full.sizeBytes} bytes`);
    const point = await repository.find({ backupId: full.id });
    assert.deepEqual(await allEntries((await repository.open(point)).entries()), sortedEntries(state));
    await repository.close();
  });

test("writers that create the key concurrently end up with the same key", async () => {
  const opened = await Promise.all(Array.from({ length: 4 }, () => openRepository(settings("race"))));
  const records = await Promise.all(
    opened.map((repository, index) =>
      repository.writeFull(createImage(new Map([["kv/a", String(index)]]), 10 + index, noon), testWriter),
    ),
  );
  const reader = await openRepository({ ...settings("race"), create: false });
  assert.deepEqual((await reader.list()).problems, []);
  for (const [index, { id }] of records.entries()) {
    const state = await reader.open(await reader.find({ backupId: id }));
    assert.deepEqual(await allEntries(state.entries()), [{ key: "kv/a", value: String(index) }]);
  }
  await Promise.all([...opened, reader].map((repository) => repository.close()));
});

test("reports a wrong password immediately", async () => {
  await (await openRepository(settings("password"))).close();
  const { code, message } = await getRejection(() => openRepository({ ...settings("password"), password: "another" }));
  assert.equal(code, "backup-wrong-key");
  assert.match(message, /^the password does not decrypt the backups in s3:\/\/backups\/password: /);
});

test("reports a location without backups if `create` is off", async () => {
  const { code, message } = await getRejection(() => openRepository({ ...settings("nothing"), create: false }));
  assert.equal(code, "backup-not-found");
  assert.match(message, /^there are no backups in s3:\/\/backups\/nothing: /);
});

test("reports service errors with a fix", async () => {
  const stranger = await buckets.addUnprivilegedUser("stranger");
  const [unused = 0] = await freePorts(1);
  const rejected = [
    [{ secretAccessKey: "wrong-secret" }, "backup-permission", /check .*backup\.storage\.secret_access_key/],
    [{ accessKeyId: "nobody" }, "backup-permission", /check backup\.storage\.access_key_id/],
    [{ bucket: "not-there" }, "backup-config", /^the bucket of s3:\/\/not-there\/.* does not exist: create it/],
    [stranger, "backup-permission", /denies these credentials access: grant them .*s3:PutObject/],
    [{ region: "eu-west-9" }, "backup-config", /a different region: set backup\.storage\.region/],
    [
      { endpoint: `http://127.0.0.1:${unused}` },
      "backup-storage-unavailable",
      /is unreachable: check backup\.storage\.endpoint/,
    ],
  ] as const;
  for (const [changes, code, sentence] of rejected) {
    const found = await getRejection(() => openRepository(settings("refused", changes)));
    assert.deepEqual([found.code, found.message.split("\n").length], [code, 1], found.message);
    assert.match(found.message, sentence);
    assert.doesNotMatch(found.message, /wrong-secret|test-owner-secret|stranger-secret/);
  }
});

test("a reader with the wrong region switches to the bucket's region", async () => {
  const writer = await openRepository(settings("elsewhere"));
  const full = await writer.writeFull(createImage(new Map([["kv/a", "one"]]), 10, noon), testWriter);
  await writer.close();
  const reader = await openRepository({ ...settings("elsewhere", { region: "eu-west-9" }), create: false });
  assert.deepEqual(await reader.list(), { backups: [full], problems: [] });
  await reader.close();
});

test("reports a full bucket and leaves nothing in it", async () => {
  using folder = temporaryFolder();
  const directory = join(folder.path, "small");
  mkdirSync(directory);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=12m", "tmpfs", directory]);
  try {
    const small = await startS3Server({ directory });
    try {
      await small.createBucket("backups");
      const repository = await openRepository(settings("full", {}, small));
      const state = new Map(
        Array.from({ length: 16 }, (_, index) => [`kv/${index}`, randomBytes(1024 * 1024).toString("base64")] as const),
      );
      const { code, message } = await getRejection(() =>
        repository.writeFull(createImage(state, 10, noon), testWriter),
      );
      assert.equal(code, "backup-storage-full", message);
      assert.match(message, /^the bucket of s3:\/\/backups\/full is full: .*backup\.retention/);
      assert.deepEqual(await repository.list(), { backups: [], problems: [] });
      // The partial upload has been removed, so a small backup fits.
      await repository.writeFull(createImage(new Map([["kv/a", "one"]]), 11, noon), testWriter);
      await repository.close();
    } finally {
      await small.stop();
    }
  } finally {
    execFileSync("umount", [directory]);
  }
});

test("aborts uploads that a killed process left open, but not those of other clusters", async () => {
  const program = fileURLToPath(new URL("endless-backup.ts", import.meta.url));
  const leave = async (prefix: string): Promise<void> => {
    const child = spawn(process.execPath, [program, JSON.stringify(settings(prefix))], { stdio: "inherit" });
    const ended = once(child, "exit");
    await until("a part is up", 180_000, async () =>
      (await openUploads()).some((name) => name.startsWith(`${prefix}/full/full-`)) ? true : undefined,
    );
    child.kill("SIGKILL");
    await ended;
  };
  const abortUnfinished = async (prefix: string): Promise<void> => {
    const repository = await openRepository(settings(prefix));
    await repository.abortUnfinished();
    await repository.close();
  };
  await Promise.all([leave("killed"), leave("killed-too")]);
  assert.equal((await openUploads()).length, 2);
  await abortUnfinished("killed");
  assert.match((await openUploads()).join(), /^killed-too\/full\/[^,]*$/);
  await abortUnfinished("killed-too");
  assert.deepEqual(await openUploads(), []);
});

test("fails operations in progress if the service hangs, and uses it again when it responds", async () => {
  const { bucket = "", ...storage } = settings("hangs").storage;
  const location = new TimeoutObjectStore(openS3Store(backupStoreOwner, { ...storage, bucket }, "hangs"), 1_000);
  await location.put("full/before.data", singleChunk(Buffer.from("content")));
  await freeze(buckets.pid);
  try {
    const { code, message } = await getRejection(() =>
      location.put("full/x.data", singleChunk(Buffer.from("content"))),
    );
    assert.equal(code, "backup-storage-unavailable");
    assert.match(
      message,
      /^the backup storage s3:\/\/backups\/hangs has transferred no data for 1 s: check that its server/,
    );
  } finally {
    process.kill(buckets.pid, "SIGCONT");
  }
  await until("it is asked again", 90_000, () =>
    location.put("full/after.data", singleChunk(Buffer.from("content"))).then(
      () => true,
      () => undefined,
    ),
  );
  await location.close();
});

test("a bucket check leaves nothing behind and names the missing permission", async () => {
  const location = "s3://backups/checked";
  assert.deepEqual(await checkLocation(settings("checked")), { place: location, warnings: [] });
  assert.deepEqual(
    [readdirSync(buckets.bucketFolder("backups")).includes("checked"), await openUploads()],
    [false, []],
  );

  const { accessKeyId, secretAccessKey } = await buckets.addUnprivilegedUser("half-trusted");
  const trusted = settings("checked", { accessKeyId, secretAccessKey });
  const allow = (...actions: string[]): Promise<unknown> => {
    const rule = { Effect: "Allow", Principal: { AWS: [accessKeyId] } };
    const Statement = [
      { ...rule, Action: actions.filter((action) => action.includes("Bucket")), Resource: "arn:aws:s3:::backups" },
      { ...rule, Action: actions.filter((action) => !action.includes("Bucket")), Resource: "arn:aws:s3:::backups/*" },
    ];
    const Policy = JSON.stringify({ Version: "2012-10-17", Statement });
    return client.send(new PutBucketPolicyCommand({ Bucket: "backups", Policy }));
  };
  await allow("s3:ListBucket", "s3:PutObject", "s3:DeleteObject");
  const { code, message } = await getRejection(() => checkLocation(trusted));
  assert.equal(code, "backup-permission");
  assert.match(message, /\(reading check\/check-\S+ needs s3:GetObject: AccessDenied\)$/);

  await allow("s3:ListBucket", "s3:PutObject", "s3:GetObject", "s3:DeleteObject", "s3:AbortMultipartUpload");
  const { warnings } = await checkLocation(trusted);
  assert.match(
    warnings.join(),
    /^incomplete multipart uploads of a killed node cannot be aborted.* needs s3:ListBucketMultipart/,
  );
});
