import assert from "node:assert/strict";
import { test } from "node:test";
import { temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { StoreClosedError } from "../../store/errors.ts";
import type { StateEntry, StateImage } from "../types.ts";
import { embeddedSource } from "./embedded-source.ts";

async function readImage(image: StateImage): Promise<StateEntry[]> {
  const entries: StateEntry[] = [];
  for await (const page of image.entries()) entries.push(...page);
  return entries;
}

test("an image taken under load has the complete state of one revision", async (t) => {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  t.after(() => store.close());
  const pair = (value: number): StateEntry[] => ["left", "right"].map((key) => ({ key, value: String(value) }));
  const write = (value: number) => store.txn({ then: pair(value).map((entry) => ({ operation: "put", ...entry })) });
  const writes = Array.from({ length: 500 }, (_, value) => write(value));
  await writes[0];
  const image = await embeddedSource({ store, file: store.file, now: Date.now }).image();
  const value = (await Promise.all(writes)).findIndex(({ revision }) => revision === image.revision);
  assert.deepEqual(await readImage(image), pair(value));
  await image.close();
  await assert.rejects(readImage(image), StoreClosedError);
});
