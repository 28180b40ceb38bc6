import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import { createHandler } from "./create-handler.ts";
import type { Properties } from "./handler.ts";

const shape = z.object({ config: z.unknown(), keepData: z.boolean().optional(), path: z.string() });
const handler = createHandler(shape, { replacing: ["path"], getId: ({ path }) => path });
const context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };
const diffInputs = async (old: Properties, news: Properties) => (await handler.diff(context, "id", old, news)).changes;

test("finds what was added, removed and changed, down to single keys", async () => {
  const old = { config: { a: { b: 1, c: [1] }, labels: { "x/y": "1" } }, keepData: true, path: "/a", pid: 7 };
  const news = { config: { a: { b: 2, d: true }, labels: { "x/y": "2" } }, path: "/b" };
  assert.deepEqual(await diffInputs(old, news), [
    { path: "config.a.b", kind: "update", input: true },
    { path: "config.a.c", kind: "delete", input: true },
    { path: "config.a.d", kind: "add", input: true },
    { path: 'config.labels["x/y"]', kind: "update", input: true },
    { path: "keepData", kind: "delete", input: true },
    { path: "path", kind: "replace", input: true },
  ]);
});

test("reports no changes for equal inputs, ignoring other recorded properties", async () => {
  const inputs = { config: { a: [{ b: 1 }] }, path: "/a" };
  assert.deepEqual(await diffInputs({ ...structuredClone(inputs), pid: 1 }, inputs), []);
});

test("a refresh keeps a state that it cannot parse, and an import finds nothing", async () => {
  assert.deepEqual(await handler.read(context, "id", { path: 7 }), {
    inputs: { path: 7 },
    state: { path: 7 },
  });
  assert.equal(await handler.read(context, "id", {}), undefined);
});

test("reports drift only if no input has changed, and a state-only preview skips the live steps", async () => {
  const failure = { property: "path", reason: "in use" };
  const live = createHandler(shape, {
    getId: ({ path }) => path,
    checkLive: () => [failure],
    completeInputsLive: () => ({ uid: 1 }),
    diffLive: () => ({ drift: "status" }),
  });
  const inputs = { config: 1, path: "/a" };
  const listPaths = async (news: Properties) =>
    (await live.diff(context, "id", inputs, news)).changes.map(({ path }) => path);
  assert.deepEqual(await listPaths(inputs), ["status"]);
  assert.deepEqual(await listPaths({ ...inputs, config: 2 }), ["config"]);
  assert.deepEqual(await live.check?.(context, undefined, inputs), [failure]);
  assert.deepEqual(await live.byState?.check(context, undefined, inputs), []);
  assert.deepEqual(await live.byState?.completeInputs(context, undefined, inputs), {});
  assert.deepEqual(await live.byState?.diff(context, "id", inputs, inputs), { changes: [], notes: [] });
});
