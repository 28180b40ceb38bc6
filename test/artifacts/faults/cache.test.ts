/** Cache nodes: gateways in front of members or a bucket. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { statfs } from "node:fs/promises";
import { test } from "node:test";
import { mountSmallDisk } from "../../backups/restore-support.ts";
import { until } from "../../support/until.ts";
import { addGateway, Client, digestOf, findBlock, flipByte, mebibyte, startBucket, startMembers } from "../support.ts";

/** Reads a blob without keeping it. Leaves after the first chunk unless `stays`. */
async function stream(client: Client, path: string, stays = true): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of (await fetch(client.url + path)).body ?? []) {
    hash.update(chunk as Uint8Array);
    if (!stays) break;
  }
  return `sha256:${hash.digest("hex")}`;
}

async function receivedOverP2p(metricsUrl: string): Promise<number> {
  return Number(
    /^\w+_block_bytes_total\{direction="received"\} (\d+)/m.exec(
      await (await fetch(`${metricsUrl}/metrics`)).text(),
    )?.[1],
  );
}

test("a cache node in front of three members", async (t) => {
  const cluster = await startMembers(t, 3, { artifacts: { block_size: "1Mi" } });
  const members = cluster.others();
  const directory = await mountSmallDisk(t, "150m");
  const gateway = cluster.setup(
    await addGateway(cluster, { artifacts: { cache_size: "100Mi", storage: { directory } } }),
  );
  const member = new Client(cluster.setup("node-1"));
  const cache = new Client(gateway);

  await t.test("it fetches over libp2p, and refetches a flipped byte", async () => {
    await until("a block arrives over libp2p", 90_000, async () => {
      await cache.pullBlob("warm", (await member.pushBlob("warm", randomBytes(1_000))).digest);
      return (await receivedOverP2p(gateway.metricsUrl)) > 0 || undefined;
    });
    const bytes = randomBytes(3 * mebibyte);
    const { digest } = await cache.pushBlob("flipped", bytes);
    await cache.pullBlob("flipped", digest);
    await flipByte(
      await until("it is cached", 60_000, () => findBlock(directory, bytes.subarray(mebibyte, 2 * mebibyte))),
      50,
    );
    const range = `bytes=${mebibyte}-${mebibyte + 99}`;
    const reply = await cache.expect(206, "GET", `/v2/flipped/blobs/${digest}`, undefined, { range });
    assert.deepEqual(reply.bytes, bytes.subarray(mebibyte, mebibyte + 100));
    await cache.pullBlob("flipped", digest);
    assert.deepEqual(
      [await cache.metric("blocks_corrupted_total"), await cache.metric("blocks_repaired_total")],
      [1, 1],
    );
  });

  await t.test("eight readers of ten 80 MB blobs get correct copies, and the cache stays within its size", async () => {
    const digests: string[] = [];
    for (let index = 0; index < 10; index += 1)
      digests.push((await member.pushBlob("big", randomBytes(80_000_000))).digest);
    let peak = 0;
    const sampler = setInterval(() => {
      void statfs(directory).then(({ blocks, bfree, bsize }) => (peak = Math.max(peak, (blocks - bfree) * bsize)));
    }, 20);
    const queue = [...digests, ...digests];
    const reader = async (): Promise<void> => {
      for (let digest = queue.pop(); digest !== undefined; digest = queue.pop()) {
        assert.equal(await stream(cache, `/v2/big/blobs/${digest}`), digest);
      }
    };
    await Promise.all(Array.from({ length: 8 }, reader)).finally(() => {
      clearInterval(sampler);
    });
    assert.ok(peak > 80 * mebibyte && peak <= 100 * mebibyte, `${peak} bytes`);
  });

  await t.test("a moving tag never goes backward, and is still served without the members", async () => {
    const read = async () => Number((await cache.expect(200, "GET", "/api/v1/artifacts/moving?tag=latest")).bytes);
    for (let value = 1; value <= 100; value += 1) {
      const [before] = await Promise.all([
        value > 1 ? read() : 0,
        member.expect(201, "PUT", "/api/v1/artifacts/moving", Buffer.from(`${value}`)),
      ]);
      assert.ok(before >= value - 1 && (await read()) === value);
    }
    const layer = randomBytes(2 * mebibyte);
    await member.pushImage("offline", "v1", layer);
    await cache.pull("offline", "v1");
    await Promise.all(members.slice(1).map((id) => cluster.kill(id)));
    for (const client of [member, cache]) {
      await until("it knows that the quorum is lost", 90_000, async () => {
        const { headers } = await client.expect(200, "GET", "/v2/offline/manifests/v1");
        return headers.get("x-quorumkit-stale") ?? undefined;
      });
      await client.reject(503, "UNAVAILABLE", "GET", "/v2/offline/manifests/unknown");
    }
    await cluster.kill("node-1");
    await cache.pull("offline", "v1");
    await cache.expect(200, "HEAD", `/v2/offline/blobs/${digestOf(layer)}`);
    assert.equal(await read(), 100);
  });
});

test("20 clients read from a cold cache, and the bucket sends the blob once", async (t) => {
  const bucket = await startBucket(t);
  const cluster = await startMembers(t, 1, { artifacts: { storage: bucket.storage } });
  const cache = new Client(cluster.setup(await addGateway(cluster)));
  const size = 256 * mebibyte;
  const { digest } = await new Client(cluster.setup("node-1")).pushBlob("cold", randomBytes(size));
  const path = `/v2/cold/blobs/${digest}`;
  bucket.sentBytes = 0;
  const [, ...copies] = await Promise.all(Array.from({ length: 20 }, (_, index) => stream(cache, path, index > 0)));
  assert.deepEqual(new Set(copies), new Set([digest]));
  assert.equal(Math.floor(bucket.sentBytes / mebibyte), 256);

  // By default, a new node would list the first gateway as a member.
  const { api, peer, client, p2p } = cluster.setup("node-1").ports;
  const peers = [{ id: "node-1", host: "127.0.0.1", port: api, peer_port: peer, client_port: client, p2p_port: p2p }];
  const second = cluster.setup(await addGateway(cluster, { cluster: { peers } }));
  await until("a second cache reads from the first", 90_000, async () => {
    const range = `bytes=${Math.floor(Math.random() * 64) * 4 * mebibyte}-`;
    await (await fetch(second.url + path, { headers: { range } })).body?.cancel();
    return (await receivedOverP2p(second.metricsUrl)) > 0 || undefined;
  });
});
