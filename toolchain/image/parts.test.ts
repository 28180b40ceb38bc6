import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { makeParts } from "./parts.ts";

test("the parts of the images can be made, and name the packages that are in the program and no others", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quorumkit-parts-"));
  t.after(() => {
    rmSync(folder, { recursive: true, force: true });
  });
  const names = (await makeParts(folder)).bundle.components.map(({ name }) => name);
  for (const name of ["@quorumkit/schema", "fastify", "libp2p"]) assert.ok(names.includes(name), name);
  for (const name of ["@fastify/ajv-compiler", "ajv", "esbuild"]) assert.ok(!names.includes(name), name);
});
