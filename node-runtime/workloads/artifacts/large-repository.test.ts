import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Random, testSeed } from "../../../test/support/random.ts";
import { temporaryFolder } from "../../../test/support/temporary.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { encodeBlockList } from "./blocks/block.ts";
import { ChangeFeed } from "./change-feed.ts";
import { Content } from "./content.ts";
import { keys, put, readAll, remove } from "./layout.ts";
import { list } from "./listings.ts";
import { ReverseIndex } from "./reverse-index.ts";

async function open(t: TestContext) {
  const folder = temporaryFolder();
  const store = await openEmbeddedStore({ directory: folder.path });
  const feed = new ChangeFeed(store);
  const index = new ReverseIndex(store, feed);
  const stop = new AbortController();
  const following = feed.follow(stop.signal);
  const stopFollowing = () => (stop.abort(), following);
  t.after(async () => {
    await stopFollowing();
    await store.close();
    folder[Symbol.dispose]();
  });
  for (let first = 0; first < 1_000; first += 50) {
    const numbers = Array.from({ length: 50 }, (_, at) => first + at);
    await store.txn({
      then: numbers.flatMap((at) => [
        put(keys.tag("a", `t${at}`), { digest: `d${at}`, version: at }),
        put(keys.repository(`r${at}`), { lastVersion: 0, updatedAt: 0 }),
      ]),
    });
  }
  const ranges = t.mock.method(store, "range").mock;
  const gets = t.mock.method(store, "get").mock;
  /** Returns the number of records that were read since the previous call. */
  const countReads = async () => {
    let count = gets.callCount();
    for (const { result } of ranges.calls) count += (await result)?.entries.length ?? 0;
    for (const spy of [ranges, gets]) spy.resetCalls();
    return count;
  };
  const findTags = async (digest: string) => (await index.open(store, keys.tag("a")))(digest);
  return { store, findTags, countReads, stopFollowing };
}

test("only the first lookup reads the whole repository", async (t) => {
  const { store, findTags, countReads } = await open(t);
  assert.deepEqual([await findTags("d7"), await countReads()], [["t7"], 1_001]);
  await store.txn({ then: [put(keys.tag("a", "latest"), { digest: "d8", version: 8 })] });
  assert.deepEqual([await findTags("d8"), await countReads()], [["latest", "t8"], 2]);
});

test("a lookup sees every earlier change, during the first scan and after the watch has ended", async (t) => {
  const { store, findTags, stopFollowing } = await open(t);
  const random = new Random(testSeed);
  for (let step = 0; step < 60; step += 1) {
    if (step === 50) await stopFollowing();
    const key = keys.tag("a", `t${random.below(10)}`);
    const digest = `d${random.below(3)}`;
    const change = random.below(4) === 0 ? remove(key) : put(key, { digest, version: 0 });
    await Promise.all([findTags(digest), store.txn({ then: [change] })]);
    const found = await findTags(digest);
    const expected = [...(await readAll(store, keys.tag("a")))].filter(([, tag]) => tag.digest === digest);
    assert.deepEqual(
      found,
      expected.map(([name]) => name),
    );
  }
});

test("a list for a limited credential reads only its own repositories", async (t) => {
  const { store, countReads } = await open(t);
  const within = ["r99*", "r5", "r991", "r99"];
  const names = async (options: object) => [
    ...(await list(store, keys.repository(), { within, limit: 4, ...options })).items.keys(),
  ];
  assert.deepEqual(await names({}), ["r5", "r99", "r990", "r991"]);
  assert.equal(await countReads(), 12);
  assert.deepEqual(await names({ after: "r997" }), ["r998", "r999"]);
  assert.deepEqual(await names({ prefix: "r5" }), ["r5"]);
});

test("downloads share a memory budget, which those that end early give back", async (t) => {
  const { store } = await open(t);
  const size = 1024 * 1024;
  const blocks = Array.from({ length: 20 }, () => ({ id: "b", hash: "0".repeat(64), size, mac: Buffer.alloc(32) }));
  await store.txn({ then: [{ operation: "put", key: keys.blockList("b", 0), value: encodeBlockList(blocks) }] });
  let held = 0;
  let most = 0;
  const read = () => Promise.resolve(Buffer.alloc(1, (most = Math.max(most, (held += 1)))));
  const content = new Content({ readStored: read } as never, 3 * size);
  const download = async (count: number) => {
    let received = 0;
    for await (const bytes of content.readStored(store, "b", 20 * size)) {
      held -= 1;
      if ((received += bytes.length) === count) break;
    }
    return received;
  };
  assert.deepEqual(await Promise.all([0, 0, 0, 0, 0].map(download)), [20, 20, 20, 20, 20]);
  assert.equal(most, 3);
  assert.deepEqual(await Promise.all([1, 2, 1, 2, 0].map(download)), [1, 2, 1, 2, 20]);
});
