import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { createHandlerBase } from "./inputs.ts";

const shape = z.object({ config: z.unknown(), keepData: z.boolean(), path: z.string() });
const { diffInputs, standard } = createHandlerBase(shape, ["path"]);

test("finds what was added, removed and changed, down to single keys", () => {
  const old = { config: { a: { b: 1, c: [1] }, labels: { "x/y": "1" } }, keepData: true, path: "/a", pid: 7 };
  const news = { config: { a: { b: 2, d: true }, labels: { "x/y": "2" } }, path: "/b" };
  assert.deepEqual(diffInputs(old, news as never), [
    { path: "config.a.b", kind: "update", input: true },
    { path: "config.a.c", kind: "delete", input: true },
    { path: "config.a.d", kind: "add", input: true },
    { path: 'config.labels["x/y"]', kind: "update", input: true },
    { path: "keepData", kind: "delete", input: true },
    { path: "path", kind: "replace", input: true },
  ]);
});

test("reports no changes for equal inputs, ignoring other recorded properties", () => {
  assert.deepEqual(diffInputs({ config: { a: [{ b: 1 }] }, pid: 1 }, { config: { a: [{ b: 1 }] } }), []);
});

test("a refresh keeps a state that it cannot parse, and an import finds nothing", async () => {
  const context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };
  assert.deepEqual(await standard.read(context, "id", { path: "/a" }), {
    inputs: { path: "/a" },
    state: { path: "/a" },
  });
  assert.equal(await standard.read(context, "id", {}), undefined);
});
