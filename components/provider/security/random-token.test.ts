import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Context } from "../core/handler.ts";
import { randomToken } from "./random-token.ts";

const context: Context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };
const generate = async (length: number) => (await randomToken.create(context, { length })).state;

test("generates a fresh token of the requested length that is a valid join token", async () => {
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 32, max: 512 }), async (length) => {
      const { token } = await generate(length);
      assert.match(String(token), new RegExp(`^[A-Za-z0-9]{${length}}$`));
      assert.notEqual(token, (await generate(length))["token"]);
    }),
  );
});

test("keeps the token unless its length changes", async () => {
  const state = await generate(48);
  assert.deepEqual(await randomToken.diff(context, "id", state, {}), { changes: [], notes: [] });
  assert.deepEqual(await randomToken.update(context, "id", state, {}), state);
  assert.deepEqual(await randomToken.read(context, "id", state), { state, inputs: { length: 48 } });
  assert.deepEqual((await randomToken.diff(context, "id", state, { length: 64 })).changes, [
    { path: "length", kind: "replace", input: true },
  ]);
});

test("marks the token as secret and rejects a short length", async () => {
  assert.deepEqual(randomToken.secrets, ["token", "given"]);
  assert.equal((await randomToken.check?.(context, undefined, { length: 16 }))?.[0]?.property, "length");
});

test("generates a new token for a new generation, but not if the input is removed", async () => {
  const state = await generate(48);
  const difference = await randomToken.diff(context, "id", state, { generation: 2 });
  assert.deepEqual(difference.changes, [{ path: "generation", kind: "add", input: true }]);
  assert.match(difference.notes.join(), /generates a new token/);
  const next = await randomToken.update(context, "id", state, { generation: 2 });
  assert.notEqual(next["token"], state["token"]);
  assert.deepEqual(await randomToken.update(context, "id", next, { generation: 2 }), next);
  assert.equal((await randomToken.update(context, "id", next, {}))["token"], next["token"]);
});

test("uses a given token instead of a generated one", async () => {
  const given = "a".repeat(64);
  const next = "b".repeat(64);
  const { state } = await randomToken.create(context, { given });
  assert.equal(state["token"], given);
  assert.deepEqual(await randomToken.diff(context, "id", state, { given }), { changes: [], notes: [] });
  assert.equal((await randomToken.update(context, "id", state, { given: next }))["token"], next);
});
