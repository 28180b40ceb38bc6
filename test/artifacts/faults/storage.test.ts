/** A node on storage that is not its cluster's, and content that moves to other storage by backup and restore. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { cp, mkdir, readFile, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { openEmbeddedStore } from "../../../node-runtime/store/embedded/embedded-store.ts";
import { keys, remove } from "../../../node-runtime/workloads/artifacts/layout.ts";
import { createBackupFolder, expectRestore, runProcess } from "../../backups/restore-support.ts";
import { launch } from "../../support/running-cluster.ts";
import { folderFor } from "../../support/temporary.ts";
import { until } from "../../support/until.ts";
import {
  Client,
  type Config,
  digestOf,
  fastCollection,
  findBlock,
  flipByte,
  listFiles,
  SingleNode,
  startBucket,
  startMembers,
  type TestBucket,
} from "../support.ts";

const base = "/api/v1/artifacts";

/** The options and the directory of another prefix in the same bucket. */
function withPrefix({ storage, directory }: TestBucket, name: string) {
  const s3 = { ...(storage["s3"] as Record<string, unknown>), prefix: `${name}/` };
  return { storage: { backend: "s3", s3 }, directory: join(dirname(directory), name) };
}

function findToken(refusal: string): string {
  return /loss-[0-9a-f]{12}/.exec(refusal)?.[0] ?? assert.fail(refusal);
}

function waitForRefusal(client: Client, expected: RegExp): Promise<string> {
  return until(`the node refuses with ${expected}`, 180_000, async () => {
    const text = (await client.expect(503, "GET", "/api/v1/ready")).bytes.toString();
    assert.match(text, expected);
    return text;
  });
}

/** @returns the readiness response of a node that serves nothing on this storage */
async function expectRefusal(node: SingleNode, storage: object, expected: RegExp): Promise<string> {
  await node.stop("SIGTERM");
  await node.setup.write({ artifacts: { storage } });
  const { process, ended } = launch(node.setup);
  try {
    const refusal = await waitForRefusal(node.client, expected);
    await node.client.expect(503, "GET", "/v2/app/manifests/v1");
    await node.client.expect(503, "PUT", `${base}/more`, randomBytes(10));
    return refusal;
  } finally {
    process.kill("SIGTERM");
    await ended;
  }
}

async function restartOn(node: SingleNode, storage: object): Promise<void> {
  await node.stop("SIGTERM");
  await node.setup.write({ artifacts: { storage } });
  await node.start();
}

/** Leaves the data as an earlier release wrote it. */
async function removeMarks(node: SingleNode, marker: string): Promise<void> {
  await node.stop("SIGTERM");
  await rm(marker);
  const store = await openEmbeddedStore({ directory: join(node.dataDirectory, "store") });
  await store.txn({ then: [remove(keys.storage), remove(keys.storageConfirmed)] });
  await store.close();
}

async function configureBackups(t: TestContext): Promise<Config[string]> {
  return { ...(await createBackupFolder(t)).config["backup"], enabled: true, drill: { enabled: false } };
}

/** The first call may join a backup that began earlier. */
async function backUp(file: string): Promise<void> {
  for (let call = 0; call < 2; call += 1) assert.equal((await runProcess("backup-data", "--config", file)).code, 0);
}

async function readTree(directory: string): Promise<string[]> {
  const paths = [...(await listFiles(directory)), join(directory, "cluster.json")].sort();
  return Promise.all(paths.map(async (path) => `${path} ${hash("sha256", await readFile(path))}`));
}

test("a single node on the filesystem", async (t) => {
  const directory = folderFor(t);
  const empty = folderFor(t);
  const foreign = folderFor(t);
  const marker = join(directory, "blocks", "cluster.json");
  const node = await SingleNode.start(t, { artifacts: { storage: { directory } } });
  const layer = randomBytes(1_000);
  await node.client.pushImage("app", "v1", layer);

  await t.test("it refuses another cluster's directory, until the marker is deleted", async () => {
    const other = await SingleNode.start(t, { artifacts: { storage: { directory: foreign } } });
    await other.client.pushImage("app", "v1", layer);
    await other.stop("SIGTERM");
    const before = await readTree(join(foreign, "blocks"));
    await expectRefusal(node, { directory: foreign }, /holds the blocks of another cluster/);
    assert.deepEqual(await readTree(join(foreign, "blocks")), before);
    await rm(other.dataDirectory, { recursive: true });
    await expectRefusal(other, { directory: foreign }, /holds the blocks of another cluster/);
    await rm(join(foreign, "blocks", "cluster.json"));
    await other.start();
    await other.client.pushImage("app", "v1", layer);
    await other.stop("SIGTERM");
  });

  await t.test("the data of an earlier release is marked only on the storage that has its content", async () => {
    await removeMarks(node, marker);
    await expectRefusal(node, { directory: empty }, /content is missing from .*Mount its disk/);
    await assert.rejects(readFile(join(empty, "blocks", "cluster.json")), { code: "ENOENT" });
    await restartOn(node, { directory });
    await readFile(marker);
    await node.client.pull("app", "v1");
  });

  await t.test("the override for an empty directory works once, and a push repairs the content", async () => {
    const token = findToken(await expectRefusal(node, { directory: empty }, /content is missing from/));
    const storage = { directory: empty, accept_data_loss: token };
    await restartOn(node, storage);
    await until("the blobs are absent", 90_000, async () => {
      await node.client.pushImage("app", "v1", layer);
      return node.client.pull("app", "v1").then(() => true);
    });
    await node.stop("SIGTERM");
    await rm(join(empty, "blocks"), { recursive: true });
    assert.notEqual(findToken(await expectRefusal(node, storage, /content is missing from/)), token);
  });
});

test("a directory from before a restore in place is refused once it lacks newer content", async (t) => {
  const old = folderFor(t);
  const directory = folderFor(t);
  const backup = await configureBackups(t);
  const node = await SingleNode.start(t, { backup, artifacts: { storage: { directory: old } } });
  await node.client.pushImage("app", "v1", randomBytes(1_000));
  await backUp(node.setup.file);
  await node.stop("SIGTERM");
  await node.setup.write({ backup, artifacts: { storage: { directory } } });
  await expectRestore("--config", node.setup.file, "--backup-id", "latest", "--force");
  await node.start();
  await node.client.pushImage("app", "v2", randomBytes(1_000));
  const before = await readTree(join(old, "blocks"));
  await expectRefusal(node, { directory: old }, /content is missing from .*in place/);
  assert.deepEqual(await readTree(join(old, "blocks")), before);
});

test("a single node on a bucket", async (t) => {
  const bucket = await startBucket(t);
  const other = withPrefix(bucket, "other");
  const node = await SingleNode.start(t, { artifacts: { storage: bucket.storage } });
  const layer = randomBytes(1_000);
  const { client } = node;
  const manifest = await client.pushImage("app", "v1", layer);
  const waitForHealth = (status: string): Promise<boolean> =>
    until(`the storage is ${status}`, 90_000, async () => {
      const { checks } = (await client.send("GET", "/api/v1/health/detailed")).json as { checks: { name: string }[] };
      assert.partialDeepStrictEqual(
        checks.find(({ name }) => name === "artifact_storage"),
        { status },
      );
      return true;
    });

  await t.test("it refuses another backend or prefix", async () => {
    await expectRefusal(node, {}, /Set artifacts.storage back to s3:\/\/artifacts\/test\//);
    await expectRefusal(node, other.storage, /missing from s3:\/\/artifacts\/other\//);
    await assert.rejects(readTree(other.directory), { code: "ENOENT" });
  });

  await t.test("it starts during an outage, and recovers", async () => {
    bucket.isDown = true;
    await restartOn(node, bucket.storage).finally(() => (bucket.isDown = false));
    await client.pushImage("app", "v2");
  });

  await t.test("lost content degrades the health and counts as absent, until it is pushed again", async () => {
    const [lostManifest] = (await listFiles(bucket.directory)).filter((path) =>
      path.endsWith(manifest.digest.slice(7)),
    );
    await rm(lostManifest ?? assert.fail());
    await flipByte(await findBlock(bucket.directory, layer));
    for (const path of [`/v2/app/blobs/${digestOf(layer)}`, "/v2/app/manifests/v1"]) {
      await client.expect(503, "GET", path);
      await client.expect(404, "HEAD", path);
    }
    await client.expect(202, "POST", `/v2/copy/blobs/uploads/?mount=${digestOf(layer)}&from=app`);
    await waitForHealth("degraded");
    await client.pushImage("app", "v1", layer);
    await client.pull("app", "v1");
    await waitForHealth("healthy");
  });

  await t.test("it accepts a copy of the bucket only if that is complete", async () => {
    await cp(bucket.directory, other.directory, { recursive: true });
    await client.pushImage("app", "v3");
    await expectRefusal(node, other.storage, /missing from s3:\/\/artifacts\/other\//);
    await cp(bucket.directory, other.directory, { recursive: true });
    await restartOn(node, other.storage);
    await client.pull("app", "v3");
  });

  await t.test("the data of an earlier release is marked only in the bucket that has its content", async () => {
    const marker = join(other.directory, "blocks", "cluster.json");
    await removeMarks(node, marker);
    await expectRefusal(node, withPrefix(bucket, "third").storage, /missing from s3:\/\/artifacts\/third\//);
    await restartOn(node, other.storage);
    await readFile(marker);
  });
});

test("a restore moves the content to other storage, and leaves the source as it is", async (t) => {
  const bucket = await startBucket(t);
  const { access_key_id, secret_access_key } = bucket.storage["s3"] as Record<string, string>;
  const fromDisk = await configureBackups(t);
  const fromBucket = await configureBackups(t);
  const source = await SingleNode.start(t, { backup: fromDisk, artifacts: { block_size: "64Ki" } });
  const layer = randomBytes(200_000);
  await source.client.pushImage("app", "v1", layer);
  await backUp(source.setup.file);
  await source.stop("SIGTERM");
  const target = await SingleNode.create(t);
  const configure = async (storage: object, backup = fromBucket): Promise<void> => {
    await target.stop("SIGTERM");
    await rm(target.dataDirectory, { recursive: true, force: true });
    await target.setup.write({ backup: { ...backup, enabled: false }, artifacts: { storage } });
  };
  const restore = async (storage: object, backup?: Config[string]): Promise<void> => {
    await configure(storage, backup);
    await expectRestore("--config", target.setup.file, "--backup-id", "latest");
    await target.start();
  };
  const expectFailure = async (storage: object, expected: RegExp): Promise<string> => {
    await configure(storage);
    const { code, errors } = await runProcess("restore-data", "--config", target.setup.file, "--backup-id", "latest");
    assert.match(errors, expected);
    assert.equal(code, 1);
    assert.equal(await findBlock(target.dataDirectory, Buffer.from("{}")), undefined);
    await assert.rejects(readFile(join(target.dataDirectory, "store", "store.sqlite")), { code: "ENOENT" });
    return errors;
  };

  await t.test("from the filesystem to a bucket", async () => {
    await restore(bucket.storage, fromDisk);
    await target.client.pull("app", "v1");
    assert.equal(await findBlock(join(target.dataDirectory, "artifacts", "blocks"), Buffer.from("{}")), undefined);
    await target.stop("SIGTERM");
    await target.setup.write({ backup: fromBucket, artifacts: { storage: bucket.storage } });
    await target.start();
    await backUp(target.setup.file);
  });
  const before = await readTree(join(bucket.directory, "blocks"));

  await t.test("from a bucket to the filesystem, or to another prefix", async () => {
    for (const storage of [{ s3: { access_key_id, secret_access_key } }, withPrefix(bucket, "moved").storage]) {
      await restore(storage);
      const objects = `${bucket.directory}-away`;
      await rename(bucket.directory, objects);
      await target.client.pull("app", "v1").finally(() => rename(objects, bucket.directory));
      await target.client.expect(200, "POST", `${base}/-/ownership`, { source_retired: true });
      await target.client.pushImage("app", "v2");
    }
    assert.deepEqual(await readTree(join(bucket.directory, "blocks")), before);
  });

  await t.test(
    "it is refused if the source cannot be read, and then reads the bucket that the options name",
    async () => {
      await expectFailure({ s3: { access_key_id, secret_access_key: "wrong" } }, /3 of 3 blobs .* cannot be read/);
      await restore({ s3: withPrefix(bucket, "moved").storage.s3 });
      await target.client.pull("app", "v1");
    },
  );

  await t.test("it is refused if a block is missing, unless the operator accepts that loss", async () => {
    await rm((await findBlock(bucket.directory, layer.subarray(0, 65_536))) ?? assert.fail());
    const untouched = withPrefix(bucket, "untouched");
    await expectFailure(untouched.storage, /1 of 3 blobs .* missing or corrupted in s3:\/\/artifacts\/test\//);
    assert.deepEqual(await listFiles(untouched.directory), []);
    const leftover = { ...bucket.storage, accept_data_loss: "loss-000000000000" };
    const token = findToken(await expectFailure(leftover, new RegExp(`1 of 3 blobs \\(such as ${digestOf(layer)}`)));
    await restore({ ...bucket.storage, accept_data_loss: token });
    await target.client.expect(503, "GET", `/v2/app/blobs/${digestOf(layer)}`);
    await target.client.pushImage("app", "v1", layer);
    await target.client.pull("app", "v1");
  });
});

test("three members", async (t) => {
  const cluster = await startMembers(t, 3, { ...fastCollection({}, "30s"), backup: await configureBackups(t) });
  const { file } = cluster.setup("node-1");
  const client = new Client(cluster.setup("node-1"));
  const pathIn = (id: string, ...names: string[]): string => join(cluster.setup(id).dataDirectory, ...names);
  const blocksOf = (id: string): string => pathIn(id, "artifacts", "blocks");
  const waitForCopies = async (block: Buffer): Promise<void> => {
    for (const id of cluster.others()) await until(`${id} has the block`, 90_000, () => findBlock(blocksOf(id), block));
  };
  const killAll = () => Promise.all(cluster.others().map((id) => cluster.kill(id)));
  const kept = randomBytes(1_000);
  const newer = randomBytes(1_000);
  await client.pushImage("app", "v1", kept);
  await backUp(file);
  const { last_full: backupId } = (await client.expect(200, "GET", "/api/v1/backups")).json["latest"] as {
    last_full: string;
  };
  await client.pushImage("app", "v2", newer);
  await waitForCopies(newer);

  await t.test("none serves if all directories are empty, and one directory refills the others", async () => {
    await killAll();
    for (const id of cluster.others()) {
      await rename(blocksOf(id), pathIn(id, "unmounted"));
      cluster.launch(id);
    }
    for (const id of cluster.others()) await waitForRefusal(new Client(cluster.setup(id)), /content is missing from/);
    await rename(pathIn("node-2", "unmounted"), blocksOf("node-2"));
    await cluster.ready();
    for (const block of [kept, newer]) await waitForCopies(block);
  });

  await t.test(
    "after a restore in place, a member deletes the unknown blocks once its replaced data is gone",
    async () => {
      await killAll();
      await expectRestore("--config", file, "--backup-id", backupId, "--force");
      for (const id of cluster.others("node-1")) {
        await mkdir(pathIn(id, "recovery", "replaced-1"), { recursive: true });
        for (const name of ["etcd", "member.json", "formation.json"]) {
          await rename(pathIn(id, name), pathIn(id, "recovery", "replaced-1", name));
        }
      }
      for (const id of cluster.others()) cluster.launch(id);
      await cluster.ready();
      await client.resumeDeletion();
      await rm(pathIn("node-2", "recovery"), { recursive: true });
      await until(
        "node-2 has deleted it",
        180_000,
        async () => !(await findBlock(blocksOf("node-2"), newer)) || undefined,
      );
      assert.ok(await findBlock(blocksOf("node-3"), newer));
      await waitForCopies(kept);
      await client.pull("app", "v1");
    },
  );
});
