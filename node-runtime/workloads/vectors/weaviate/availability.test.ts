import assert from "node:assert/strict";
import { test } from "node:test";
import { Availability } from "./availability.ts";

/** Each instance is a letter, and each shard a string of its replicas. Instance `a` is catching up. */
async function route(instances: string, shards: string[], { allowsStale = false, hasCrashed = false } = {}) {
  const names = instances.split("");
  const pool = {
    ready: names,
    expected: names.map((name) => ({ name })),
    readiness: () => "ready",
    clientOf: (name: string) => name,
    listCurrent: () => names.filter((name) => name !== "a"),
    isIntact: () => !hasCrashed,
  };
  const deps = {
    pool,
    mirror: { instances: new Set(names), incomplete: new Set(), pendingMoves: 0, getClassName: () => "C" },
    settings: () => ({ weaviate: { replicationFactor: shards[0]?.length } }),
  };
  const readShards = () => Promise.resolve(shards.map((replicas) => ({ replicas: replicas.split("") })));
  const { clients, isPartial } = await new Availability(deps as never, { readShards } as never).route(
    "1",
    0,
    allowsStale,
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
  await assert.rejects(route("a", ["a"], { hasCrashed: true }), /catching up/);
  assert.equal(await route("a", ["a"], { hasCrashed: true, allowsStale: true }), "a");
});
