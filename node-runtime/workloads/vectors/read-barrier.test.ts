import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Random } from "../../../test/support/random.ts";
import { Watermark } from "../../common/watermark.ts";
import { ReadBarrier } from "./read-barrier.ts";

/** A member whose index follows the store only when it must. A search returns the revision that it began with. */
async function createMember(pause: () => Promise<unknown> = setImmediate) {
  const store = { revision: 1, reads: 0, failure: undefined as Error | undefined };
  const range = async () => {
    const { revision, failure } = store;
    store.reads += 1;
    await pause();
    if (failure !== undefined) throw failure;
    return { revision };
  };
  const indexed = new Watermark();
  const engine = {
    get revision() {
      return indexed.value;
    },
    reach: async (revision: number) => {
      await pause();
      indexed.advance(revision);
    },
  };
  const barrier = new ReadBarrier({ range } as never, engine as never, () => ({ readConsistency: "quorum" }) as never);
  const search = (work = pause) =>
    barrier.run(
      undefined,
      () => new AbortController().signal,
      async () => {
        const { revision } = engine;
        await work();
        return revision;
      },
    );
  for (let round = 0; round < 4; round += 1) await search();
  store.reads = 0;
  return { store, engine, search };
}

test("searches that overlap share one read, although they arrive one after the other", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { store, search } = await createMember();
  const end = Promise.withResolvers();
  const searches = [];
  for (let client = 0; client < 5; client += 1) {
    searches.push(search(() => end.promise));
    await setImmediate();
  }
  end.resolve(undefined);
  assert.deepEqual([await Promise.all(searches), store.reads], [[1, 1, 1, 1, 1], 1]);
});

test("a slow search does not hold back the others", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { search } = await createMember();
  void search(() => Promise.withResolvers().promise);
  const quick = search();
  t.mock.timers.tick(10);
  assert.equal(await quick, 1);
});

test("neither the result nor the error of an outdated index counts", async () => {
  const first = await createMember();
  first.store.revision = 2;
  assert.equal(await first.search(), 2);

  const { store, engine, search } = await createMember();
  store.revision = 2;
  const requireCollection = () => (engine.revision < 2 ? Promise.reject(new Error("not found")) : Promise.resolve());
  assert.equal(await search(requireCollection), 2);
});

test("a search that has a result still fails without a quorum", async () => {
  const { store, search } = await createMember();
  store.failure = new Error("no quorum");
  await assert.rejects(search(), /no quorum/);
});

test("in random schedules, every search sees the writes that were acknowledged before it arrived", async () => {
  const random = new Random(1);
  const pause = async () => {
    while (random.number() < 0.7) await setImmediate();
  };
  const { store, search } = await createMember(pause);
  const runClient = async () => {
    for (let round = 0; round < 500; round += 1) {
      await pause();
      if (random.number() < 0.02) store.revision += 1;
      const acknowledged = store.revision;
      assert.ok((await search()) >= acknowledged);
    }
  };
  await Promise.all(Array.from({ length: 6 }, runClient));
});
