import assert from "node:assert/strict";
import { test } from "node:test";
import { Availability, type ReadKind } from "./availability.ts";

/** Each instance is a letter, and each shard a string of its replicas. By default, instance `a` is catching up. */
async function route(
  instances: string,
  shards: string[],
  { allowsStale = false, kind = "exact", behind = "a", crashed = "", copied = "" } = {},
) {
  const names = instances.split("");
  const pool = {
    ready: names,
    expected: names.map((name) => ({ name })),
    readiness: () => "ready",
    clientOf: (name: string) => name,
    listCurrent: () => names.filter((name) => !behind.includes(name)),
    isIntact: (name: string) => !(crashed + copied).includes(name),
  };
  const records = new Map(names.map((name) => [name, crashed.includes(name) ? { hasDamagedGraphs: true } : {}]));
  const deps = {
    pool,
    mirror: { instances: records, incomplete: new Set(), pendingMoves: 0, getClassName: () => "C" },
    settings: () => ({ weaviate: { replicationFactor: shards[0]?.length } }),
  };
  const readShards = () => Promise.resolve(shards.map((replicas) => ({ replicas: replicas.split("") })));
  const query = { uid: "1", filter: null, deadline: 0, allowsStale };
  const { clients, isPartial } = await new Availability(deps as never, { readShards } as never).route(
    query,
    kind as ReadKind,
  );
  return (clients as unknown as string[]).join(isPartial ? " and " : " or ");
}

test("a read goes to an instance that cannot forward it to a stale replica", async () => {
  assert.equal(await route("abc", ["abc"]), "b or c");
  assert.equal(await route("abcde", ["acd"]), "c or d");
  assert.equal(await route("abcde", ["bcd"]), "b or c or d or e");
  assert.equal(await route("abcde", ["abc", "ade", "bcd"]), "b and d");
});

test("a shard's only replica is stale only after a crash, and then only a stale read succeeds", async () => {
  assert.equal(await route("a", ["a"]), "a");
  await assert.rejects(route("a", ["a"], { crashed: "a" }), /catching up/);
  assert.equal(await route("a", ["a"], { crashed: "a", allowsStale: true }), "a");
});

test("a vector search avoids graphs that need a repair, also those of other instances", async () => {
  const search = { kind: "graph", behind: "" };
  assert.equal(await route("abc", ["abc"], { ...search, crashed: "a", copied: "b" }), "c");
  assert.equal(await route("abcde", ["abc", "ade", "bcd"], { ...search, crashed: "a" }), "b and d");
  assert.equal(await route("abc", ["abc"], { ...search, crashed: "a", copied: "bc" }), "b and c");
});

test("after all replicas have crashed, a vector search fails unless it allows stale results", async () => {
  const options = { behind: "", crashed: "abc" };
  await assert.rejects(route("abc", ["abc"], { ...options, kind: "graph" }), /being repaired after a crash/);
  assert.equal(await route("abc", ["abc"], { ...options, kind: "graph", allowsStale: true }), "a or b or c");
  assert.equal(await route("abc", ["abc"], options), "a or b or c");
});

test("before any replica has caught up, a search asks a majority of the replicas of each shard", async () => {
  for (const kind of ["ranking", "graph"]) {
    const search = { kind, behind: "abcde" };
    assert.equal(await route("abc", ["abc"], search), "a and b and c");
    assert.equal(await route("abcde", ["abc", "bcd"], { ...search, crashed: "a" }), "b and c and d");
    await assert.rejects(route("abc", ["abc"], { ...search, crashed: "a", copied: "b" }), /catching up/);
    await assert.rejects(route("abcde", ["abc", "cde"], { ...search, crashed: "de" }), /catching up/);
    await assert.rejects(route("ab", ["ab"], { ...search, crashed: "a" }), /catching up/);
  }
  await assert.rejects(route("abc", ["abc"], { behind: "abc" }), /catching up/);
});
