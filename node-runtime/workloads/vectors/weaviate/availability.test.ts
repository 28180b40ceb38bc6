import assert from "node:assert/strict";
import { test } from "node:test";
import { Availability, type ReadKind } from "./availability.ts";
import { findLimitation } from "./limitation.ts";
import { InstancePool } from "./pool.ts";

/**
 * Each instance is a letter, and each shard a string of its replicas. By default, instance `a` is catching up.
 * `passed` have passed a check since their last start, and `passedEarlier` before it.
 */
function createDeps(
  instances: string,
  shards: string[],
  { behind = "a", crashed = "", copied = "", passed = "", passedEarlier = "" } = {},
) {
  const names = instances.split("");
  const describe = (name: string) => ({
    name,
    nodeId: name,
    state: "active",
    launch: passedEarlier.includes(name) ? 2 : 1,
    ...(behind.includes(name) && { catchUp: 0 }),
    ...(crashed.includes(name) && { hasDamagedGraphs: true, unrepairedCrashes: 1 }),
    ...(copied.includes(name) && { unrepairedCopies: 1 }),
  });
  const checkedLaunches = Object.fromEntries((passed + passedEarlier).split("").map((name) => [name, 1]));
  const mirror = {
    instances: new Map(names.map((name) => [name, describe(name)])),
    collectionsByUid: new Map([["1", {}]]),
    classes: new Map([["1", { checkedLaunches }]]),
    incomplete: new Set(),
    skipped: {},
    pendingMoves: 0,
    getClassName: () => "C",
  };
  const probed = { ready: names, readiness: () => "ready", clientOf: (name: string) => name };
  const pool = Object.assign(new InstancePool(mirror as never, ""), probed);
  return { pool, mirror, settings: () => ({ weaviate: { replicationFactor: shards[0]?.length } }) };
}

async function route(
  instances: string,
  shards: string[],
  {
    allowsStale = false,
    kind = "exact",
    ...state
  }: Parameters<typeof createDeps>[2] & { allowsStale?: boolean; kind?: string } = {},
) {
  const deps = createDeps(instances, shards, state);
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

test("after a crash, replicas that have passed a check serve searches, but no lists or counts", async () => {
  const state = { behind: "abc", crashed: "abc", passed: "ab" };
  assert.equal(await route("abc", ["abc"], { ...state, kind: "graph" }), "a and b");
  await assert.rejects(route("abc", ["abc"], state), /catching up/);
  for (const change of [{ passed: "a" }, { passed: "a", passedEarlier: "bc" }, { copied: "b" }])
    await assert.rejects(route("abc", ["abc"], { ...state, ...change, kind: "graph" }), /catching up/);
});

test("health reports an outage in exactly the states in which a vector search is refused", async () => {
  const subsets = ["", "a", "c", "ab", "abc"];
  for (const behind of subsets) {
    for (const crashed of subsets) {
      for (const passed of subsets) {
        const state = { behind, crashed, passed };
        const isRefused = await route("abc", ["abc"], { ...state, kind: "graph" }).then(
          () => false,
          () => true,
        );
        const limitation = findLimitation(createDeps("abc", ["abc"], state) as never);
        assert.equal(limitation?.isOutage === true, isRefused, JSON.stringify(state));
        assert.equal(limitation !== undefined, isRefused || crashed !== "");
      }
    }
  }
});
