/** A Grape cluster moves from Weaviate 1.33 and format version 2 to this checkout. */
import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { seededVector, VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { toChunks } from "../../node-runtime/workloads/vectors/chunks.ts";
import { readExecutableVersion, supportedMinor } from "../../node-runtime/workloads/vectors/weaviate/version.ts";
import { timed, until } from "../support/until.ts";
import { listAll, seedsOf } from "../vectors/grape-cluster.ts";
import { apiKey } from "../procedures/cluster.ts";
import { listProcesses, type ProcessMember } from "../procedures/processes.ts";
import { ensureOldPackage } from "./old-release.ts";
import { expectRestarts } from "../procedures/rollouts.ts";
import { installPackage } from "../procedures/project.ts";
import { LocalStack } from "../procedures/targets/local-cluster.ts";

const dimension = 32;
const footers = 500;
const initial = 2_500;

/** The first documents have the same vector, which damages the old release's graph. */
const documentOf = (seed: number, version = 0) => ({
  id: `d${seed}`,
  content: `Straße ${seed}, fixed in 1.${seed}.${version}. ${"修改用户密码 ".repeat(seed % 7 === 0 ? 200 : 1)}`,
  metadata: { seed, version, date: new Date(Date.UTC(2020, 0, 1 + seed)).toISOString() },
  vector: seededVector(seed < footers ? 0 : seed, dimension),
});

/** A graph gets a snapshot once its log has been rotated, which otherwise takes a large collection or a replica copy. */
async function createSnapshot(member: ProcessMember, write: () => Promise<unknown>): Promise<void> {
  const pid = Number(/\d+/.exec(await readFile(`${member.dataDirectory}/vector-store/server.pid`, "utf8"))?.[0]);
  const environment = await readFile(`/proc/${pid}/environ`, "utf8");
  const read = (name: string) => new RegExp(`${name}=([^\0]*)`).exec(environment)?.[1] ?? "";
  const headers = { authorization: `Basic ${btoa(`quorumkit:${read("CLUSTER_BASIC_AUTH_PASSWORD")}`)}` };
  const listFiles = (pattern: string) => globSync(pattern, { cwd: read("PERSISTENCE_DATA_PATH") });
  for (const path of listFiles("documents_*/*/main.hnsw.commitlog.d")) {
    const [index = "", shard] = path.split("/");
    const url = `http://${read("CLUSTER_BIND_ADDR")}:${read("CLUSTER_DATA_BIND_PORT")}/indices/D${index.slice(1)}/shards/${shard}`;
    assert.equal((await fetch(`${url}/background:pause`, { method: "POST", headers })).status, 200);
  }
  await write();
  process.kill(pid, "SIGTERM");
  await until("there is a snapshot", 360_000, () => Promise.resolve(listFiles("*/*/*/*.snapshot")[0]));
  await until("the log is condensed", 180_000, () => Promise.resolve(listFiles("*/*/*/*.condensed")[0]));
}

test("pulumi up upgrades Weaviate under load, and every document is intact and found by its vector", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const environment = LocalStack.createEnvironment(await ensureOldPackage());
  const vectors = { dimension, weaviate: { offload_after: "1s" }, index: { hnsw: { m: 16, ef_construction: 64 } } };
  const stack = await environment.createStack(cleanup, { system: "grape", vectors }, 3);
  const listVersions = async () => {
    const processes = (await Promise.all(stack.members.map(listProcesses))).flatMap(([, ...engines]) => engines);
    const versions = await Promise.all(processes.map(({ pid }) => readExecutableVersion(`/proc/${pid}/exe`)));
    return versions.flatMap((version) => version?.minor ?? []);
  };
  const stop = new AbortController();
  try {
    await stack.shell("pulumi up --skip-preview");
    assert.deepEqual(await listVersions(), [33, 33, 33]);
    const clients = stack.members.map(({ url }) => new VectorClient(url, apiKey));
    const pick = (round: number) => clients[round % clients.length] as VectorClient;
    const model = new Map(seedsOf(0, initial).map((seed) => [`d${seed}`, documentOf(seed)]));
    for (const documents of toChunks([...model.values()], 500)) await pick(0).post("documents/batch", { documents });
    await createSnapshot(stack.first, () => pick(0).post("documents", documentOf(0)));
    const others = { binary: { quantization: "binary" }, flat: { quantization: "none", type: "flat" } };
    const sample = seedsOf(footers, 150).map((seed) => documentOf(seed));
    for (const [collection, index] of Object.entries(others)) {
      await stack.up({ vectors: { index } });
      await pick(0).post("collections", { name: collection });
      await pick(0).post("documents/batch", { collection, documents: sample });
    }
    await stack.up({ vectors: { index: { type: "hnsw" } } });
    await pick(0).post("collections", { name: "empty" });

    let attempt = 0;
    let writes = 0;
    let reads = 0;
    const failures = new Map<string, number>();
    const countFailure = (error: unknown): undefined => {
      const cause = /"detail":"([^"]*)/.exec(String(error))?.[1] ?? String((error as Error).cause ?? error);
      failures.set(cause, (failures.get(cause) ?? 0) + 1);
    };
    const wrong: string[] = [];
    const write = async (): Promise<void> => {
      for (let round = 1; !stop.signal.aborted; round += 1, writes += 1) {
        const documents = [documentOf(initial + round), documentOf(footers + (round % 500), round)];
        const deleted = `d${2 * footers + (round % 500)}`;
        await until("a write is acknowledged", 360_000, async () => {
          await pick((attempt += 1)).post("documents/batch", { documents });
          return pick(attempt).post("documents/delete", { ids: [deleted] });
        });
        for (const document of documents) model.set(document.id, document);
        model.delete(deleted);
        await delay(200);
      }
    };
    const read = async (): Promise<void> => {
      for (let round = 0; !stop.signal.aborted; round += 1, reads += 1) {
        const seed = 3 * footers + ((round * 37) % 1_000);
        const found = await pick(round).searchIds({ query: "Straße", filter: { seed } }).catch(countFailure);
        if (found !== undefined && found.join() !== `d${seed}`) wrong.push(`d${seed}: [${found.join()}]`);
        await delay(100);
      }
    };
    const load = Promise.all([write(), read()]);
    load.catch(() => undefined);
    await installPackage(stack.project);
    await timed(t, "pulumi up", () => expectRestarts(stack, {}));
    await timed(t, "the rebuild", () =>
      until("the collections are rebuilt", 900_000, async () => {
        const { collections } = (await pick(0).send("GET", "collections")).body as { collections: object[] };
        assert.partialDeepStrictEqual(
          collections,
          Array.from({ length: 4 }, () => ({ status: "ready" })),
        );
        return true;
      }),
    );
    stop.abort();
    await load;
    t.diagnostic(`${writes} rounds of writes, and ${reads} searches`);
    for (const [cause, count] of failures) t.diagnostic(`${count} searches failed: ${cause}`);
    assert.deepEqual(wrong, []);
    assert.deepEqual(await listVersions(), [supportedMinor, supportedMinor, supportedMinor]);

    const expected = [...model.keys()].sort().map((id) => model.get(id) ?? assert.fail());
    for (const client of clients) {
      const listed = await listAll(client);
      assert.deepEqual(
        listed.map((each) => ({ ...each, vector: each.vector.map(Math.fround) })),
        expected,
      );
      const equal = await client.searchIds({ vector: documentOf(0).vector, top_k: footers });
      assert.deepEqual(
        equal.sort(),
        seedsOf(0, footers)
          .map((seed) => `d${seed}`)
          .sort(),
      );
      assert.deepEqual(await client.searchIds({ query: "STRASSE 1.2000.0", match: "all" }), ["d2000"]);
      const filter = { date: { $gte: "2020-01-01", $lt: "2020-01-11" } };
      assert.equal((await client.searchIds({ query: "密码", filter, top_k: 20 })).length, 10);
    }
    for (const collection of Object.keys(others)) {
      for (const [at, { id, vector }] of sample.entries())
        assert.deepEqual(await pick(at).searchIds({ collection, vector, top_k: 1 }), [id]);
    }
    // The default width may miss a vector, because the search is approximate. A wide search misses only unreachable ones.
    const missed: string[] = [];
    for (const [at, { id, vector, metadata }] of expected.entries()) {
      if (metadata.seed < footers || (await pick(at).searchIds({ vector, top_k: 1 }))[0] === id) continue;
      missed.push(id);
      assert.deepEqual(await pick(at).searchIds({ vector, top_k: 1, ef: 1_000 }), [id], `${id} is unreachable`);
    }
    t.diagnostic(`missed with the default width: [${missed.join()}] of ${expected.length}`);
    assert.ok(missed.length <= expected.length / 1_000, missed.join());
  } catch (error) {
    await stack.saveLogs(t);
    throw error;
  } finally {
    stop.abort();
  }
});
