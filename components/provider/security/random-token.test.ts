import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Context } from "../core/handler.ts";
import { randomToken } from "./random-token.ts";

const context: Context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };
const draw = async (length: number) => (await randomToken.create(context, { length })).state;

test("a token has the length that was asked for, fits a join token, and is drawn anew each time", async () => {
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 32, max: 512 }), async (length) => {
      const { token } = await draw(length);
      assert.match(String(token), new RegExp(`^[A-Za-z0-9]{${length}}$`));
      assert.notEqual(token, (await draw(length))["token"]);
    }),
  );
});

test("it never changes, but with its length", async () => {
  const state = await draw(48);
  assert.deepEqual(await randomToken.diff(context, "id", state, {}), { changes: [], notes: [] });
  assert.deepEqual(await randomToken.update(context, "id", state, {}), state);
  assert.deepEqual(await randomToken.read(context, "id", state), { state, inputs: { length: 48 } });
  assert.deepEqual((await randomToken.diff(context, "id", state, { length: 64 })).changes, [
    { path: "length", kind: "replace", input: true },
  ]);
});

test("it is secret, and can't be too short", async () => {
  assert.deepEqual(randomToken.secrets, ["token", "given"]);
  assert.equal((await randomToken.check?.(context, undefined, { length: 16 }))?.[0]?.property, "length");
});

test("another generation draws another one, taking the input away doesn't", async () => {
  const state = await draw(48);
  const difference = await randomToken.diff(context, "id", state, { generation: 2 });
  assert.deepEqual(difference.changes, [{ path: "generation", kind: "add", input: true }]);
  assert.match(difference.notes.join(), /draws another token/);
  const next = await randomToken.update(context, "id", state, { generation: 2 });
  assert.notEqual(next["token"], state["token"]);
  assert.deepEqual(await randomToken.update(context, "id", next, { generation: 2 }), next);
  assert.equal((await randomToken.update(context, "id", next, {}))["token"], next["token"]);
});

test("one that is given takes the place of a drawn one", async () => {
  const [given, next] = ["a".repeat(64), "b".repeat(64)];
  const { state } = await randomToken.create(context, { given });
  assert.equal(state["token"], given);
  assert.deepEqual(await randomToken.diff(context, "id", state, { given }), { changes: [], notes: [] });
  assert.equal((await randomToken.update(context, "id", state, { given: next }))["token"], next);
});
