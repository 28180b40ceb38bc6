import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { BackupError } from "../backup/errors.ts";
import { singleChunk } from "../backup/repository/content.ts";
import { backupStoreOwner } from "../backup/repository/location.ts";
import { TimeoutObjectStore } from "./timeout-store.ts";
import type { ObjectStore } from "./object-store.ts";

const minute = 60_000;

/** A store that does not respond until it is woken, like a network file system whose server is down. */
function hangingStore(description: string): { place: ObjectStore; wake: () => void; taken: () => string } {
  let wake = (): void => undefined;
  let taken = "";
  const awake = new Promise<void>((resolve) => {
    wake = resolve;
  });
  const location: ObjectStore = {
    owner: backupStoreOwner,
    description,
    concurrency: 1,
    prepare: () => awake.then(() => true),
    put: async (_name, content) => {
      for await (const block of content) {
        taken += Buffer.from(block).toString();
        await awake;
      }
      taken += ".";
    },
    putIfAbsent: () => awake.then(() => true),
    get: () => Promise.resolve(singleChunk(Buffer.from("stored"))),
    list: () => awake.then(() => []),
    remove: () => awake,
    abortUploads: () => awake,
    close: () => Promise.resolve(),
  };
  return { place: location, wake, taken: () => taken };
}

/** Advances the mock clock and lets all resulting callbacks run. */
async function advanceTime(t: TestContext, milliseconds: number): Promise<void> {
  await turn();
  t.mock.timers.tick(milliseconds);
  await turn();
}

test("a hanging write fails, releases its content, and never appears complete afterwards", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { place: location, wake, taken } = hangingStore("/mnt/hangs");
  const store = new TimeoutObjectStore(location, minute);
  let released = false;
  async function* content(): AsyncGenerator<Uint8Array> {
    try {
      yield* singleChunk(Buffer.from("one"));
      yield* singleChunk(Buffer.from("two"));
    } finally {
      released = true;
    }
  }
  const refused = assert.rejects(store.put("full/x.data", content()), {
    code: "backup-storage-unavailable",
    message:
      "the backup storage /mnt/hangs has transferred no data for 60 s: check that its server is running and reachable (writing full/x.data)",
  });
  await advanceTime(t, minute);
  await refused;
  assert.ok(released);

  // Each call would block one of the few threads that the node needs for its other files.
  await assert.rejects(store.list("full"), { message: /has not responded to an earlier request yet/ });
  wake();
  await turn();
  assert.equal(taken(), "one");
  assert.deepEqual(await store.list("full"), []);
});

test("a slow operation does not fail while it progresses or while its content is being produced", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { place: location, wake, taken } = hangingStore("/mnt/slow");
  wake();
  async function* content(): AsyncGenerator<Uint8Array> {
    for (const text of ["one", "two", "three"]) {
      await advanceTime(t, 2 * minute);
      yield Buffer.from(text);
    }
  }
  await new TimeoutObjectStore(location, minute).put("full/x.data", content());
  assert.equal(taken(), "onetwothree.");
});

test("a read that hangs fails", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  async function* stuck(): AsyncGenerator<Uint8Array> {
    yield* singleChunk(Buffer.from("one"));
    await new Promise(() => undefined);
  }
  const { place: location } = hangingStore("/mnt/stuck");
  const content = await new TimeoutObjectStore({ ...location, get: () => Promise.resolve(stuck()) }, minute).get(
    "full/x.data",
  );
  const blocks = content?.[Symbol.asyncIterator]();
  assert.equal((await blocks?.next())?.done, false);
  const refused = assert.rejects(blocks?.next() ?? Promise.resolve(), { message: /has transferred no data for 60 s/ });
  await advanceTime(t, minute);
  await refused;
});

test("a retry fails fast if the store is still unavailable", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { place: location, wake } = hangingStore("/mnt/away");
  let failure: BackupError | undefined = new BackupError("backup-storage-unavailable", "it timed out");
  const list = (): Promise<never[]> => (failure === undefined ? Promise.resolve([]) : Promise.reject(failure));
  const store = new TimeoutObjectStore({ ...location, list }, minute);
  await assert.rejects(store.list("full"), { message: "it timed out" });
  const refused = assert.rejects(store.list("full"), { message: /has transferred no data for 10 s/ });
  await advanceTime(t, minute / 6);
  await refused;
  failure = undefined;
  wake();
  await turn();
  assert.deepEqual(await store.list("full"), []);
});

test("a listing may take any time while it advances", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const list: ObjectStore["list"] = async (_folder, onProgress) => {
    for (let page = 0; page < 5; page += 1) {
      await advanceTime(t, minute - 1);
      onProgress?.();
    }
    return [];
  };
  const store = new TimeoutObjectStore({ ...hangingStore("/mnt/large").place, list }, minute);
  assert.deepEqual(await store.list("datasets"), []);
});
