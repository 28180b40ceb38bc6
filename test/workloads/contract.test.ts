/** What every workload guarantees for its data, on real nodes. The expectations follow from its declarations. */
import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { readOnlyPath } from "@quorumkit/schema/internal/node-api/move.ts";
import { hasMemberCopies } from "@quorumkit/schema/internal/workloads/data.ts";
import { hasReplicatedData, type WorkloadDefinition, workloads } from "@quorumkit/schema/internal/workloads.ts";
import { deletionPausePath } from "../../node-runtime/cluster/deletion-pause.ts";
import type { RegionStatus } from "../../node-runtime/regions/schemas.ts";
import { createBackupFolder, expectRestore, runProcess } from "../backups/restore-support.ts";
import { requestJson } from "../support/json-request.ts";
import { createNodeSetup, type NodeSetup, type SpawnedNode, spawnNode } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { type Client, importFixture, type Item, items, type WorkloadFixture } from "./fixture.ts";

const token = "the-admin-token-of-the-contract-tests";

class TestNode {
  readonly place: NodeSetup;
  #running: SpawnedNode | undefined;

  private constructor(location: NodeSetup) {
    this.place = location;
  }

  static async create(t: TestContext, workload?: WorkloadDefinition, fixture?: WorkloadFixture): Promise<TestNode> {
    const config = workload && { system: workload.system.name, [workload.name]: (await fixture?.setUp?.(t)) ?? {} };
    const common = { cluster: { name: "test" }, p2p: { enabled: false }, security: { admin_token: token } };
    const node = new TestNode(await createNodeSetup({ ...common, ...config }));
    t.after(async () => {
      await node.stop("SIGTERM");
      await node.place.remove();
    });
    return node;
  }

  readonly client: Client = (path, question) =>
    requestJson(this.place.url + path, { timeout: 60_000, headers: { authorization: `Bearer ${token}` }, ...question });

  async start(config: Record<string, unknown> = {}): Promise<SpawnedNode> {
    await this.place.write(config);
    return (this.#running = await spawnNode(this.place));
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#running?.process.kill(signal);
    await this.#running?.ended;
  }

  async untilRegion(what: string, matches: (status: RegionStatus) => boolean): Promise<void> {
    await until(what, 180_000, async () => {
      const status = (await this.client("/api/v1/regions/status")).body as RegionStatus;
      return matches(status) || assert.fail(JSON.stringify(status));
    });
  }
}

async function write(fixture: WorkloadFixture, { client }: TestNode, item: Item): Promise<void> {
  const { status, body } = await fixture.write(client, item);
  assert.ok(status < 300, `writing ${item}: ${status} ${JSON.stringify(body)}`);
  assert.ok(await fixture.exists(client, item), `${item} can be read after it was written`);
}

async function readAll(fixture: WorkloadFixture, { client }: TestNode): Promise<Item[]> {
  const found = await Promise.all(items.map((item) => fixture.exists(client, item)));
  return items.filter((_item, index) => found[index]);
}

async function readPauseEnd({ client }: TestNode): Promise<string | null> {
  return ((await client(deletionPausePath)).body as { paused_until: string | null }).paused_until;
}

async function checkAndEndDeletionPause(node: TestNode, end: string): Promise<void> {
  const post = async (action: string): Promise<number> =>
    (await node.client(`${deletionPausePath}/${action}`, { method: "POST" })).status;
  const health = (await node.client("/api/v1/health")).body as { status: string; reasons: string[] };
  assert.equal(health.status, "healthy");
  assert.match(health.reasons.join(), new RegExp(`automatic deletion is paused until ${end}`));
  assert.equal(await post("extend?duration=soon"), 400);
  assert.equal(await post("resume?dry_run=true"), 400);
  assert.equal(await readPauseEnd(node), end);
  assert.equal(await post("extend?duration=7d"), 200);
  assert.ok(((await readPauseEnd(node)) ?? "") > end);
  assert.equal(await post("resume"), 200);
  assert.equal(await readPauseEnd(node), null);
}

function defineContract(workload: WorkloadDefinition, fixture: WorkloadFixture): void {
  const { keyspaces, datasets } = workload.data;
  const keyspace = keyspaces.find(({ prefix }) => prefix === fixture.keyspace);
  assert.ok(keyspace !== undefined, `${workload.name} does not declare the keyspace ${fixture.keyspace}`);

  test("a full and an incremental backup pass a drill and restore a wiped node", async (t) => {
    const folder = await createBackupFolder(t);
    const config = { backup: { ...folder.config["backup"], enabled: true, drill: { enabled: false } } };
    const node = await TestNode.create(t, workload, fixture);
    const { file, directory } = node.place;
    const wipe = async (): Promise<void> => {
      await node.stop("SIGTERM");
      await rm(join(directory, "data"), { recursive: true });
    };
    await node.start(config);
    const { redundancy } = (await node.client("/api/v1/ready")).body as { redundancy?: object };
    assert.equal(redundancy !== undefined, hasMemberCopies(workload.data), "it reports the copies that it declares");
    const backUp = async (): Promise<void> => {
      const { code, errors } = await runProcess("backup-data", "--config", file);
      assert.equal(code, 0, errors);
    };
    // The first call may join the backup that a new node starts automatically.
    await backUp();
    await write(fixture, node, "first");
    await backUp();
    await write(fixture, node, "second");
    // A node writes an incremental backup when it stops.
    await wipe();
    await node.start();
    assert.deepEqual(await readAll(fixture, node), [], "the data is only in the data directory");
    await wipe();

    await node.place.write(config);
    const drill = await runProcess("drill", "--config", file, "--no-report");
    assert.equal(drill.code, 0, drill.errors);
    const report = await expectRestore("--config", file, "--backup-id", "latest");
    await node.start();
    assert.deepEqual(await readAll(fixture, node), keyspace.backup ? ["first", "second"] : []);
    await write(fixture, node, "third");
    await checkAndEndDeletionPause(node, String(report["deletion_paused_until"]));

    if (!datasets.some(({ backup }) => backup)) return;
    await node.place.write(config);
    await rm(join(folder.path, "test", "datasets"), { recursive: true });
    assert.match((await runProcess("drill", "--config", file, "--no-report")).errors, /is corrupted: .* is missing/);
  });

  const isFenced = hasReplicatedData(workload.data);
  const isReplicated = keyspace.replication === "standby";
  const isSupported = datasets.every((dataset) => dataset.replication === "regional" || "managed" in dataset);
  const title = `a standby ${isFenced ? "rejects" : "accepts"} writes, and ${isReplicated ? "has the primary's" : "keeps its own"} data after a failover`;

  test(isSupported ? title : "a node does not start in mode standby", async (t) => {
    const witness = await TestNode.create(t);
    const east = await TestNode.create(t, workload, fixture);
    const west = await TestNode.create(t, workload, fixture);
    const configFor = (region: string): Record<string, unknown> => ({
      multi_region: {
        mode: "standby",
        region,
        primary: "east",
        regions: Object.entries({ east, west }).map(([name, { place: location }]) => ({ name, url: location.url })),
        witnesses: [witness.place.url],
        witness_token: token,
        disaster_recovery: { lease: "10s" },
      },
    });
    if (!isSupported) return assert.rejects(east.start(configFor("east")), /does not support standby mode/);
    await witness.start();
    await east.start(configFor("east"));
    await west.start(configFor("west"));
    await east.untilRegion("east is the primary", ({ writable }) => writable);
    await write(fixture, east, "first");
    // Replication keeps the order of writes, so the marker arrives last.
    assert.equal((await east.client("/api/v1/kv/marker", { method: "PUT", body: 1 })).status, 200);
    await until(
      "west has caught up",
      180_000,
      async () => (await west.client("/api/v1/kv/marker?consistency=stale")).status === 200 || undefined,
    );

    if (isFenced) {
      const { status, body } = await fixture.write(west.client, "second");
      assert.deepEqual([status, (body as { code: unknown }).code], [421, "not-primary"]);
    } else {
      await write(fixture, west, "second");
    }
    assert.deepEqual(await readAll(fixture, east), ["first"]);

    await east.client(`${deletionPausePath}/extend`, { method: "POST" });
    await east.client(`${readOnlyPath}/enable`, { method: "POST" });
    await until("west reports the read-only mode", 180_000, async () => {
      const { reasons } = (await west.client("/api/v1/health")).body as { reasons: string[] };
      return reasons.some((reason) => reason.includes("read-only")) || undefined;
    });
    await east.stop("SIGKILL");
    await west.untilRegion("west is promoted", ({ writable }) => writable);
    assert.deepEqual(await readAll(fixture, west), [
      ...(isReplicated ? ["first"] : []),
      ...(isFenced ? [] : ["second"]),
    ]);
    assert.notEqual(await readPauseEnd(west), null, "the deletion pause survives the failover");
    const rejected = await fixture.write(west.client, "third");
    assert.equal((rejected.body as { code: unknown }).code, "read-only", "the mode survives the failover");
    await west.client(`${readOnlyPath}/disable`, { method: "POST" });
    await write(fixture, west, "third");
  });
}

for (const workload of workloads) {
  const fixture = await importFixture(workload.name);
  describe(`workload ${workload.name}`, () => {
    defineContract(workload, fixture);
  });
}
