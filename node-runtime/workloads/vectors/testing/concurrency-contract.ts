/** Reads and deletes by filter while other clients rewrite the documents, for every engine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../../test/support/random.ts";
import type { StartEngine } from "./api-contract.ts";
import { seededVector, type VectorClient } from "./client.ts";

const dimension = 8;
const size = 1_200;
const rounds = 5;

const toId = (at: number): string => `d${String(at).padStart(4, "0")}`;

/** One tenant has 90% of the documents, and one has 1%. */
const toTenant = (at: number): string => (at % 100 === 0 ? "small" : at % 10 === 0 ? "medium" : "large");

function createDocument(at: number, version: number): object {
  // Every second version keeps the vector, which an engine may update in place.
  const vector = seededVector(at + size * Math.floor(version / 2), dimension);
  return { id: toId(at), content: `report of ${toTenant(at)}`, vector, metadata: { tenant: toTenant(at), version } };
}

/** Runs `work` while two clients rewrite the documents at these positions. */
async function whileRewriting(client: VectorClient, positions: number[], work: () => Promise<void>): Promise<void> {
  const stop = new AbortController();
  const writers = [1, 20].map(async (batchSize) => {
    const random = new Random(batchSize);
    while (!stop.signal.aborted) {
      const documents = Array.from({ length: batchSize }, () =>
        createDocument(positions[random.below(positions.length)] as number, random.below(4)),
      );
      await client.post("documents/batch", { documents });
    }
  });
  await Promise.all([...writers, work().finally(stop.abort.bind(stop))]);
}

async function listIds(client: VectorClient, filter: object): Promise<string[]> {
  const ids: string[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const { status, body } = await client.send(
      "GET",
      `documents?limit=100&filter=${JSON.stringify(filter)}&cursor=${cursor}`,
    );
    assert.equal(status, 200, JSON.stringify(body));
    ids.push(...(body["documents"] as { id: string }[]).map(({ id }) => id));
    cursor = body["next_cursor"] as string | null;
  }
  return ids;
}

export function testConcurrentWrites(start: StartEngine): void {
  test("while documents are rewritten", async (t) => {
    const { client } = await start(t, { dimension });
    const all = Array.from({ length: size }, (_, at) => at);
    await client.post("documents/batch", { documents: all.map((at) => createDocument(at, 0)) });
    const ofTenant = (tenant: string): number[] => all.filter((at) => toTenant(at) === tenant);
    const filters: [filter: object, matching: number[]][] = [
      [{}, all],
      [{ tenant: "large" }, ofTenant("large")],
      [{ tenant: "small" }, ofTenant("small")],
      [{ tenant: { $nin: ["large", "small"] } }, ofTenant("medium")],
    ];
    const expectEach = (check: (filter: object, ids: string[]) => Promise<void>): Promise<void> =>
      whileRewriting(client, all, async () => {
        for (let round = 0; round < rounds; round += 1) {
          for (const [filter, matching] of filters) await check(filter, matching.map(toId));
        }
      });

    await t.test("a list has every match once", () =>
      expectEach(async (filter, ids) => {
        assert.deepEqual(await listIds(client, filter), ids);
      }),
    );

    await t.test("a count includes every match once", () =>
      expectEach(async (filter, ids) => {
        assert.equal((await client.post("documents/count", { filter }))["count"], ids.length);
      }),
    );

    await t.test("a search returns as many matches as it asks for, each once", () =>
      expectEach(async (filter, ids) => {
        const limit = Math.min(ids.length, 120);
        for (const search of [{ vector: seededVector(-1, dimension) }, { query: "report of", match: "phrase" }]) {
          const found = await client.searchIds({ ...search, filter, top_k: limit });
          assert.deepEqual([found.length, ids.filter((id) => found.includes(id)).length], [limit, limit]);
        }
      }),
    );

    await t.test("a delete by filter removes every match", () =>
      whileRewriting(client, ofTenant("medium"), async () => {
        for (const tenant of ["small", "large"]) {
          assert.equal(
            (await client.post("documents/delete", { filter: { tenant } }))["deleted"],
            ofTenant(tenant).length,
          );
        }
        assert.deepEqual(await listIds(client, {}), ofTenant("medium").map(toId));
      }),
    );
  });
}
