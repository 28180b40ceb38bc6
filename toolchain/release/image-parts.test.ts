import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../test/support/temporary.ts";
import { buildImageParts } from "./image-parts.ts";

test("builds the image parts, which list exactly the bundled packages", async (t) => {
  const folder = folderFor(t);
  const names = (await buildImageParts(folder)).bundle.components.map(({ name }) => name);
  for (const name of ["@quorumkit/schema", "fastify", "libp2p"]) assert.ok(names.includes(name), name);
  for (const name of ["esbuild", "typescript"]) assert.ok(!names.includes(name), name);
  const directories = readFileSync(join(folder, "data-directories"), "utf8").split("\n");
  for (const path of ["/var/lib/coordinator", "/var/lib/quorumkit/models"]) assert.ok(directories.includes(path), path);
});
