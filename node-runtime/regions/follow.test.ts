/** Tests both ends of the replication stream on real stores. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { pino } from "pino";
import { openTestStore } from "../store/testing/test-store.ts";
import type { Store } from "../store/store.ts";
import { replicatedPages } from "./replicated-keys.ts";
import { ReplicaWriter } from "./replica-writer.ts";
import { streamReplication } from "./replication-stream.ts";
import { follow } from "./follow.ts";
import { type StreamLine, streamLineSchema } from "./schemas.ts";
import { listUnreplicated } from "./unreplicated-writes.ts";
import { readState, stopWrites } from "./state.ts";

const getState = async (store: Store) => (await readState(store)).state;

async function write(store: Store, values: Record<string, string | null>): Promise<void> {
  const then = Object.entries(values).map(([key, value]) =>
    value === null ? ({ operation: "delete", key } as const) : ({ operation: "put", key, value } as const),
  );
  await store.txn({ then });
}

async function readKeys(store: Store): Promise<Record<string, string>> {
  const keys: Record<string, string> = {};
  for await (const { entries } of replicatedPages(store)) for (const { key, value } of entries) keys[key] = value;
  return keys;
}

async function promote(store: Store, epoch: number): Promise<Store> {
  const replica = await ReplicaWriter.acquire(store, await getState(store));
  const { life, position, forks } = replica.state;
  await replica.updateState({
    role: "primary",
    as_of_now: true,
    position: { epoch, life, revision: 0, shift: 0, beat: 0 },
    forks: position === null ? forks : [...forks, position],
  });
  return store;
}

/**
 * Replicates until the standby has caught up with the primary.
 * @returns whether a full image was sent
 */
async function catchUp(standby: Store, primary: Store, onLine?: (line: StreamLine) => Promise<void>): Promise<boolean> {
  let image = false;
  const state = await getState(primary);
  const { position: own } = state;
  assert.ok(own);
  await follow({
    store: standby,
    state: await getState(standby),
    log: pino({ level: "silent" }),
    async *open(position) {
      for await (const line of streamReplication(
        primary,
        { ...state, position: own },
        position,
        new AbortController().signal,
      )) {
        await onLine?.(line);
        image ||= line.type === "head" && line.image;
        yield [streamLineSchema.parse(JSON.parse(JSON.stringify(line)))];
        if (line.type === "changes" && line.position?.revision === (await readState(primary)).now) return;
      }
    },
  });
  return image;
}

async function pair(t: TestContext, values: Record<string, string> = { "kv/a": "1" }) {
  const east = await promote(await openTestStore(t), 1);
  const west = await openTestStore(t);
  await write(east, values);
  await catchUp(west, east);
  return { east, west };
}

const many = (count: number, value: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`kv/${index}`, value]));

/** Returns the unreplicated writes by key. Uncertain values are wrapped, so that every comparison also checks that flag. */
async function readUnreplicated(store: Store): Promise<Record<string, unknown>> {
  const { writes } = await listUnreplicated(store);
  return Object.fromEntries(writes.map(({ key, value, uncertain }) => [key, uncertain ? { uncertain: value } : value]));
}

async function demote(store: Store): Promise<void> {
  await stopWrites(store, await getState(store), { role: "standby" });
}

/** East fails over to west, and west to eu, before east has caught up. */
async function failOverTwice(t: TestContext, unreplicated: Record<string, string | null>) {
  const { east, west } = await pair(t, { "kv/a": "1", "kv/b": "1", "kv/c": "1" });
  const eu = await openTestStore(t);
  await write(east, unreplicated);
  await write(await promote(west, 2), { "kv/c": "2", "kv/new": "2" });
  await catchUp(eu, west);
  await promote(eu, 3);
  await demote(east);
  return { east, eu };
}

test("replicates keys and tasks, including the largest, but no regional data", async (t) => {
  const { east, west } = await pair(t, { "kv/a": "1", "tasks/task/1": "{}", "quotas/a": "1" });
  await write(east, { [`kv/${"k".repeat(4_093)}`]: `a${"😀".repeat(262_143)}`, "kv/a": null });
  await write(east, { "kv/quotes": '"\n'.repeat(524_288), "cluster/events/1": "{}" });
  assert.equal(await catchUp(west, east), false);
  assert.deepEqual(await readKeys(west), await readKeys(east));
  assert.deepEqual([await west.get("quotas/a"), await west.get("cluster/events/1")], [null, null]);
});

test("the initial sync is correct even if keys change during it", async (t) => {
  const east = await promote(await openTestStore(t), 1);
  const west = await openTestStore(t);
  await write(east, many(120, "old"));
  let page = 0;
  await catchUp(west, east, async ({ type }) => {
    if (type !== "entries") return;
    page += 1;
    await write(east, { "kv/0": `${page}`, "kv/99": `${page}`, [`kv/${page}`]: null, [`kv/new-${page}`]: "new" });
  });
  assert.ok(page > 2);
  assert.deepEqual(await readKeys(west), await readKeys(east));
});

for (const compacted of [false, true]) {
  test(`a replica that is interrupted at any write has the old or the new state (${compacted ? "all keys" : "changes"})`, async (t) => {
    const { east, west } = await pair(t, many(128, "0"));
    const seen = new Set<string>();
    for (let allowed = 1; ; allowed += 1) {
      await write(east, many(128, `${allowed}`));
      await write(east, { "regions/beat": "1" });
      if (compacted) await east.compact((await readState(east)).now);
      let left = allowed;
      const failing = new Proxy(west, {
        get: (store, name: keyof Store) => {
          if (name === "txn" && (left -= 1) < 0) return () => Promise.reject(new Error("cut short"));
          return name === "limits" ? store.limits : store[name].bind(store);
        },
      });
      const whole = await catchUp(failing, east).then(
        () => true,
        () => false,
      );
      await ReplicaWriter.acquire(west, await getState(west));
      const values = new Set(Object.values(await readKeys(west)));
      assert.equal(values.size, 1);
      seen.add(values.has(`${allowed}`) ? "new" : "old");
      assert.deepEqual((await west.range({ prefix: "regions/staged/" })).entries, []);
      if (whole) break;
      await catchUp(west, east);
    }
    assert.deepEqual([...seen], ["old", "new"]);
    assert.deepEqual(await readUnreplicated(west), {});
  });
}

test("after a switchover, the old primary resumes from its last position", async (t) => {
  const { east, west } = await pair(t);
  await write(east, { "kv/b": "2" });
  await stopWrites(east, await getState(east), { role: "leaving" });
  await catchUp(west, east);
  await write(await promote(west, 2), { "kv/c": "3" });
  assert.equal(await catchUp(east, west), false);
  assert.deepEqual(await readKeys(east), { "kv/a": "1", "kv/b": "2", "kv/c": "3" });
});

test("the old primary and a standby that was ahead save exactly the writes that the new primary never received", async (t) => {
  const { east, west } = await pair(t, { "kv/a": "1", "kv/b": "1", "kv/c": "1", "kv/d": "1" });
  const eu = await openTestStore(t);
  await catchUp(eu, east);
  await write(east, { "kv/a": "lost", "kv/b": null, "kv/e": "lost", "tasks/task/1": "lost", "tasks/queue/1": "" });
  await catchUp(eu, east);
  await write(await promote(west, 2), { "kv/c": "2", "kv/d": null, "kv/e": "2", "kv/f": "2" });
  await stopWrites(east, await getState(east), { role: "standby" });
  for (const store of [east, eu]) {
    assert.equal(await catchUp(store, west), true);
    assert.deepEqual(await readKeys(store), await readKeys(west));
    assert.deepEqual(await readUnreplicated(store), {
      "kv/a": "lost",
      "kv/b": null,
      "kv/e": "lost",
      "tasks/task/1": "lost",
    });
  }
});

test("after two failovers, keys that the intermediate primary created are not listed as deleted", async (t) => {
  const { east, eu } = await failOverTwice(t, { "kv/a": "lost", "kv/b": null });
  await catchUp(east, eu);
  assert.deepEqual(await readKeys(east), await readKeys(eu));
  assert.deepEqual(await readUnreplicated(east), { "kv/a": "lost", "kv/b": null });
});

test("after two failovers and a compaction, deletions are marked as uncertain", async (t) => {
  const { east, eu } = await failOverTwice(t, { "kv/a": "lost", "kv/b": null });
  await east.compact((await readState(east)).now);
  await catchUp(east, eu);
  const deleted = { uncertain: null };
  assert.deepEqual(await readUnreplicated(east), { "kv/a": "lost", "kv/b": deleted, "kv/new": deleted });
});

test("after one failover, a deletion is certain without the history", async (t) => {
  const { east, west } = await pair(t);
  await write(east, { "kv/a": null });
  await write(await promote(west, 2), { "kv/new": "2" });
  await demote(east);
  await east.compact((await readState(east)).now);
  await catchUp(east, west);
  assert.deepEqual(await readUnreplicated(east), { "kv/a": null });
});

test("a deletion is listed although the new primary has changed the key; a task removed by retention is not", async (t) => {
  const { east, west } = await pair(t, { "kv/a": "1", "tasks/task/1": "{}" });
  await write(east, { "kv/a": null, "tasks/task/1": null });
  await write(await promote(west, 2), { "kv/a": "2" });
  await demote(east);
  await catchUp(east, west);
  assert.deepEqual(await readUnreplicated(east), { "kv/a": null });
});

test("a primary that its successor never followed lists only its own writes", async (t) => {
  const { east, west } = await pair(t, { "kv/a": "1", "kv/b": "1", "kv/c": "1" });
  const eu = await openTestStore(t);
  await write(east, { "kv/only-eu": "1" });
  await catchUp(eu, east);
  await write(await promote(west, 2), { "kv/a": "lost", "kv/b": null });
  await write(await promote(eu, 3), { "kv/c": "3" });
  await demote(west);
  await catchUp(west, eu);
  assert.deepEqual(await readUnreplicated(west), { "kv/a": "lost", "kv/b": null });
});

test("a standby marks a value as uncertain if its batch spans the fork and the new primary has changed the key", async (t) => {
  const { east, west } = await pair(t);
  const eu = await openTestStore(t);
  await write(east, { "kv/replicated": "1" });
  await catchUp(west, east);
  await write(east, { "kv/a": "lost" });
  await catchUp(eu, east);
  await write(east, { "kv/later": "lost" });
  await catchUp(eu, east);
  await write(await promote(west, 2), { "kv/replicated": "2" });
  await catchUp(eu, west);
  assert.deepEqual(await readUnreplicated(eu), {
    "kv/a": "lost",
    "kv/later": "lost",
    "kv/replicated": { uncertain: "1" },
  });
});

test("everything that differs from a restored primary is uncertain", async (t) => {
  const { east } = await pair(t, { "kv/a": "1", "kv/b": "1" });
  await write(east, { "kv/a": "undone", "kv/b": null });
  const restored = await openTestStore(t);
  await write(restored, { "kv/a": "1", "kv/b": "1" });
  await demote(east);
  await catchUp(east, await promote(restored, 2));
  assert.deepEqual(await readUnreplicated(east), { "kv/a": { uncertain: "undone" }, "kv/b": { uncertain: null } });
});

test("entries that an earlier version stored are listed as uncertain", async (t) => {
  const store = await openTestStore(t);
  await write(store, { "regions/set-aside/keys/0000000001/digest": "kv/a" });
  assert.deepEqual(await readUnreplicated(store), { "kv/a": { uncertain: null } });
});

test("saves the data that a standby had before it first replicated, instead of dropping it", async (t) => {
  const { east } = await pair(t);
  const eu = await openTestStore(t);
  await write(eu, { "kv/own": "1" });
  await catchUp(eu, east);
  assert.deepEqual(
    [await readKeys(eu), await readUnreplicated(eu)],
    [{ "kv/a": "1" }, { "kv/own": { uncertain: "1" } }],
  );
});

test("a former leader cannot write to the replica", async (t) => {
  const { west } = await pair(t);
  const old = await ReplicaWriter.acquire(west, await getState(west));
  await ReplicaWriter.acquire(west, await getState(west));
  await assert.rejects(old.commit([["kv/a", "late"]], {}), { name: "StateChangedError" });
});
