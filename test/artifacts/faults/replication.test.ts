/** Blocks on the disks of several members. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { freeze } from "../../support/freeze.ts";
import { setDefaultCACertificates } from "node:tls";
import { createTestCa, writeCertificate } from "../../support/certificates.ts";
import { RunningCluster } from "../../support/running-cluster.ts";
import { until } from "../../support/until.ts";
import {
  Client,
  digestOf,
  fastCollection,
  findBlock,
  flipByte,
  listFiles,
  mebibyte,
  startMembers,
} from "../support.ts";

const blocksOf = (cluster: RunningCluster, id: string): string =>
  join(cluster.setup(id).dataDirectory, "artifacts", "blocks");
const clientOf = (cluster: RunningCluster, id: string): Client => new Client(cluster.setup(id));

async function countCopies(cluster: RunningCluster, ids: readonly string[], block: Buffer): Promise<number> {
  return (await Promise.all(ids.map((id) => findBlock(blocksOf(cluster, id), block)))).filter(Boolean).length;
}

function untilCopies(
  cluster: RunningCluster,
  ids: readonly string[],
  blocks: readonly Buffer[],
  wanted: number,
): Promise<boolean> {
  return until(`each block has ${wanted} copies`, 90_000, async () => {
    for (const block of blocks) assert.equal(await countCopies(cluster, ids, block), wanted);
    return true;
  });
}

test("three members", async (t) => {
  const cluster = await startMembers(t, 3, fastCollection({ block_size: "1Mi" }, "5s"));
  const ids = cluster.others();
  const clients = ids.map((id) => clientOf(cluster, id));
  const [one, two, three] = clients as [Client, Client, Client];

  await t.test("any member continues an upload, and a collected blob is absent on all", async () => {
    const bytes = randomBytes(mebibyte);
    const path = await one.startUpload("spread");
    await two.expect(202, "PATCH", path, bytes);
    await three.expect(201, "PUT", `${path}?digest=${digestOf(bytes)}`);
    const blob = `/v2/spread/blobs/${digestOf(bytes)}`;
    await Promise.all(clients.map((client) => client.expect(200, "HEAD", blob)));
    await untilCopies(cluster, ids, [bytes], 0);
    await Promise.all(clients.map((client) => client.expect(404, "HEAD", blob)));
    await one.pushImage("spread", "v1", bytes);
    await three.pull("spread", "v1");
  });

  await t.test("concurrent pushes through all members get distinct versions", async () => {
    const push = (client: Client) => client.expect(201, "PUT", "/api/v1/artifacts/shared", randomBytes(100));
    const replies = await Promise.all(clients.flatMap((client) => Array.from({ length: 30 }, () => push(client))));
    assert.equal(new Set(replies.map(({ json }) => json["version"])).size, 90);
  });

  await t.test("a read and a scrub each repair a flipped byte", async () => {
    const blocks = [randomBytes(mebibyte), randomBytes(mebibyte)] as const;
    await one.pushImage("flipped", "v1", Buffer.concat(blocks));
    await untilCopies(cluster, ids, blocks, 3);
    for (const id of ["node-1", "node-2"]) await flipByte(await findBlock(blocksOf(cluster, id), blocks[1]), 7);
    const before = (await one.metric("blocks_repaired_total")) ?? 0;
    await one.pull("flipped", "v1");
    assert.equal(await one.metric("blocks_repaired_total"), before + 1);
    const scrub = async (client: Client) =>
      (await client.expect(200, "POST", "/api/v1/artifacts/-/scrub")).json["repaired"];
    assert.deepEqual([await scrub(two), await scrub(two), await scrub(one)], [1, 0, 0]);
  });

  await t.test(
    "a member is killed during pushes and returns with an empty disk: every acknowledged push survives",
    async () => {
      const layers: Buffer[] = [];
      const push = async (client: Client): Promise<void> => {
        const layer = randomBytes(mebibyte);
        const { status } = await client.send("PUT", `/api/v1/artifacts/lost?tag=${digestOf(layer).slice(7)}`, layer);
        if (status !== 201) return;
        assert.ok((await countCopies(cluster, ids, layer)) >= 2, "a quorum has the block when it is acknowledged");
        layers.push(layer);
      };
      const victim = await cluster.leader();
      const survivors = cluster.others(victim).map((id) => clientOf(cluster, id));
      const pushing = survivors.map(async (client) => {
        while (layers.length < 40) await push(client);
      });
      await until("some are acknowledged", 90_000, () => Promise.resolve(layers.length >= 10 || undefined));
      await cluster.kill(victim);
      await Promise.all(pushing);
      await rm(blocksOf(cluster, victim), { recursive: true });
      for (const layer of layers) await survivors[0]?.pull("lost", digestOf(layer).slice(7));
      cluster.launch(victim);
      await cluster.ready();
      await untilCopies(cluster, ids, layers, 3);
    },
  );

  await t.test("a frozen member delays no push, and catches up without a restart", async () => {
    const [frozen = "", other = ""] = cluster.others(await cluster.leader());
    const layer = randomBytes(30 * mebibyte);
    cluster.process(frozen).kill("SIGSTOP");
    await clientOf(cluster, other)
      .expect(201, "PUT", "/api/v1/artifacts/frozen", layer)
      .finally(() => cluster.process(frozen).kill("SIGCONT"));
    await untilCopies(cluster, ids, [layer.subarray(0, mebibyte), layer.subarray(-mebibyte)], 3);
  });

  await t.test("a write that only one disk can take is not acknowledged", async () => {
    await cluster.ready();
    for (const id of ["node-2", "node-3"]) await freeze(Number(cluster.process(id).pid));
    const reply = await one.send("PUT", "/api/v1/artifacts/minority", randomBytes(1_000)).finally(() => {
      for (const id of ["node-2", "node-3"]) cluster.process(id).kill("SIGCONT");
    });
    assert.equal(reply.status, 503, reply.bytes.toString());
  });
});

test("with fewer copies than members, a spare replaces a lost member, and gives way when it returns", async (t) => {
  const artifacts = { replication_factor: 2, failure_detection: { interval: "500ms", threshold: 2 } };
  const cluster = await startMembers(t, 3, { artifacts });
  const layers = Array.from({ length: 12 }, () => randomBytes(200_000));
  for (const [index, layer] of layers.entries())
    await clientOf(cluster, "node-1").pushImage("spare", `v${index}`, layer);
  await untilCopies(cluster, cluster.others(), layers, 2);
  await cluster.kill("node-3");
  await untilCopies(cluster, cluster.others("node-3"), layers, 2);
  cluster.launch("node-3");
  await cluster.ready();
  await untilCopies(cluster, cluster.others(), layers, 2);
  for (const index of layers.keys()) await clientOf(cluster, "node-3").pull("spare", `v${index}`);
});

test("a member with the only copies is removed only after they have moved", async (t) => {
  const cluster = await startMembers(t, 3, { artifacts: { replication_factor: 1 } });
  const client = clientOf(cluster, "node-1");
  for (let index = 0; index < 20; index += 1) await client.pushImage("drained", `v${index}`, randomBytes(200_000));
  assert.ok((await listFiles(blocksOf(cluster, "node-3"))).length > 0);
  const removal = ["POST", "/api/v1/cluster/remove-node", { node_id: "node-3" }] as const;
  await client.reject(409, "member-draining", ...removal);
  await until("it is removed", 90_000, () => client.expect(200, ...removal));
  await cluster.kill("node-3");
  await cluster.leader(cluster.others("node-3"));
  for (let index = 0; index < 20; index += 1) await client.pull("drained", `v${index}`);
});

test("members that require TLS and credentials copy blocks to each other", async (t) => {
  const key = "a-key-for-this-test-only";
  const security = {
    auth: { enabled: true },
    api_keys: [{ name: "ci", key, permissions: ["data:read", "data:write"] }],
  };
  const cluster = await RunningCluster.create(t, 3, { system: "maif", security, artifacts: { replication_factor: 2 } });
  const ca = await createTestCa();
  setDefaultCACertificates([ca.certificate]);
  for (const { id, directory, ports, write } of cluster.cluster.members) {
    const files = await writeCertificate(ca, join(directory, `${id}-tls`), id, "127.0.0.1");
    const tls = { enabled: true, cert_file: files.certificate, key_file: files.key, ca_file: files.authority };
    await write({ api: { tls, tls_port: ports.api, port: ports.weaviate, plain_http: "off" } });
  }
  await Promise.all(cluster.others().map((id) => cluster.launch(id).logged("ready")));
  const clients = cluster.cluster.members.map(
    (setup) => new Client({ ...setup, url: setup.url.replace("http", "https") }, { "x-api-key": key }),
  );
  const layer = randomBytes(9 * mebibyte);
  await until("the members know each other", 60_000, async () => clients[0]?.pushImage("secure", "v1", layer));
  assert.equal(await countCopies(cluster, cluster.others(), layer.subarray(-mebibyte)), 2);
  for (const client of clients) await client.pull("secure", "v1");
});
