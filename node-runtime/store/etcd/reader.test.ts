import assert from "node:assert/strict";
import { test } from "node:test";
import { Cache } from "./cache.ts";
import { Reader } from "./reader.ts";

/** Creates a reader whose cache is at revision 1 and has evicted `log/`, while etcd is at revision 5. */
function createReader() {
  const cache = new Cache(1, 100);
  cache.load([{ key: "log/1", value: "", createRevision: 1, modRevision: 1, version: 1, lease: null }]);
  cache.enforceLimit();
  const etcd = { revision: 5, reads: 0 };
  const arrived = Promise.withResolvers<undefined>();
  const feed = {
    cache,
    get tail() {
      return cache.revision;
    },
    waitForRevision: () => arrived.promise,
  };
  const range = () => {
    etcd.reads += 1;
    return Promise.resolve({ header: { revision: etcd.revision }, kvs: [], more: false, count: 0 });
  };
  const leadership = { assertAvailable: () => undefined };
  const options = { feed, barrier: { wait: () => arrived.promise }, client: { range }, leadership };
  const reader = new Reader(options as unknown as ConstructorParameters<typeof Reader>[0]);
  const advanceFeed = (revision: number): void => {
    cache.apply(revision, []);
    arrived.resolve(undefined);
  };
  return { reader, etcd, advanceFeed };
}

for (const consistency of ["linearizable", "stale"] as const) {
  test(`a ${consistency} read uses the cache although concurrent reads from etcd are ahead`, async () => {
    const { reader, etcd, advanceFeed } = createReader();
    await reader.get("log/1", consistency);
    const cached = reader.range({ prefix: "kv/" }, {}, consistency);
    etcd.revision = 9;
    await reader.get("log/1", consistency);
    advanceFeed(5);
    assert.equal((await cached).revision, 5);
    assert.equal(etcd.reads, 2);
  });
}

test("a stale read goes to etcd if the feed does not reach the served revision", async () => {
  const { reader } = createReader();
  await reader.get("log/1", "stale");
  assert.equal((await reader.range({ prefix: "kv/" }, {}, "stale")).revision, 5);
});
