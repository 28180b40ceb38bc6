import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry, WatchEvent } from "../store.ts";
import { Cache } from "./cache.ts";

const limit = 100_000;

/** Creates entries of about 1,000 bytes each, so 100 of them fill the cache. */
function createEntries(prefix: string, count: number): Entry[] {
  const common = { value: "v".repeat(800), createRevision: 1, modRevision: 1, version: 1, lease: null };
  return Array.from({ length: count }, (_, index) => ({ key: `${prefix}${index}`, ...common }));
}

function createCache(...entries: Entry[][]): Cache {
  const cache = new Cache(1, limit);
  cache.load(entries.flat());
  cache.enforceLimit();
  return cache;
}

function toDeletion(previous: Entry): WatchEvent {
  return { type: "delete", key: previous.key, modRevision: 2, previous };
}

test("evicts the largest child of the largest prefix, and covers only intervals beside it", () => {
  const cache = createCache(createEntries("kv/", 30), createEntries("t/log/", 70), createEntries("t/queue/", 5));
  assert.equal(cache.findEvictedPrefix("t/log/1"), "t/log/");
  assert.equal(cache.get("t/log/1"), null);
  assert.equal(cache.get("t/queue/1")?.key, "t/queue/1");
  assert.equal(cache.covers({ start: "", end: "t/log/" }), true);
  assert.equal(cache.covers({ start: "t/log0", end: null }), true);
  assert.equal(cache.covers({ start: "t/log/1", end: "t/log/2" }), false);
  assert.equal(cache.covers({ start: "", end: null }), false);
  assert.equal(cache.findRestorablePrefix(), undefined);
});

test("evicts a top-level prefix that has no large child", () => {
  const children = Array.from({ length: 20 }, (_, index) => createEntries(`kv/${index}/`, 5));
  const cache = createCache(...children, createEntries("t/", 5));
  assert.equal(cache.findEvictedPrefix("kv/0/0"), "kv/");
  assert.equal(cache.findEvictedPrefix("t/0"), undefined);
});

test("evicts everything if the keys have no slash or the limit is 0", () => {
  for (const cache of [createCache(createEntries("key", 101)), new Cache(1, 0)]) {
    cache.apply(2, createEntries("key", 1).map(toDeletion));
    assert.equal(cache.findEvictedPrefix("a/b"), "");
    assert.equal(cache.findRestorablePrefix(), undefined);
  }
});

test("takes previous entries from the cache, and from the event if the key is evicted", () => {
  const cached = createEntries("kv/", 1);
  const evicted = createEntries("t/log/", 101);
  const cache = createCache(cached, evicted);
  const events = [...cached.map((entry) => ({ ...toDeletion(entry), previous: null })), ...evicted.map(toDeletion)];
  assert.deepEqual(cache.apply(2, events), [...cached, ...evicted].map(toDeletion));
});

test("restores a prefix that has shrunk while another stays evicted", () => {
  const queue = createEntries("t/queue/", 101);
  const cache = createCache(createEntries("t/log/", 200), queue);
  cache.apply(2, queue.slice(10).map(toDeletion));
  assert.equal(cache.findRestorablePrefix(), "t/queue/");
  cache.restore("t/queue/", createCache(queue.slice(0, 10)));
  assert.equal(cache.range({ start: "t/queue/", end: null }, {}).entries.length, 10);
  assert.equal(cache.findEvictedPrefix("t/queue/1"), undefined);
  assert.equal(cache.findEvictedPrefix("t/log/1"), "t/log/");
});

test("does not retry a prefix that turned out to be too large", () => {
  const log = createEntries("t/log/", 200);
  const cache = createCache(log.slice(0, 101));
  cache.apply(2, log.slice(0, 50).map(toDeletion));
  assert.equal(cache.findRestorablePrefix(), "t/log/");
  cache.restore("t/log/", createCache(log.slice(50)));
  assert.equal(cache.findEvictedPrefix("t/log/1"), "t/log/");
  assert.equal(cache.findRestorablePrefix(), undefined);
});

test("does not restore a child of an evicted prefix", () => {
  const log = createEntries("t/log/", 101);
  const cache = createCache(log);
  cache.load(createEntries("t/", 101));
  cache.enforceLimit();
  cache.apply(2, log.map(toDeletion));
  assert.equal(cache.findRestorablePrefix(), undefined);
  cache.restore("t/log/", createCache(log.slice(0, 1)));
  assert.equal(cache.freeBytes, limit);
});
