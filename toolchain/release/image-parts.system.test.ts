/** The package `quorumkit` must yield the same build context as the repository, so that the layers are identical. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { bundleRuntime } from "./bundle.ts";
import { createBuildContext } from "../image/context.ts";
import { writeImageParts } from "./image-parts.ts";
import { contentKey } from "../installer/scripts.ts";

const folder = mkdtempSync(join(tmpdir(), "quorumkit-image-parts-"));

after(() => {
  rmSync(folder, { recursive: true, force: true });
});

test("the package and the repository produce the same build context", async () => {
  const kit = join(folder, "kit");
  const parts = join(kit, "toolchain", "image");
  const { inputs } = await bundleRuntime(join(kit, "runtime"));
  writeImageParts(parts, inputs);
  const packaged = join(folder, "packaged");
  const checkout = join(folder, "checkout");
  await createBuildContext(packaged, parts);
  await createBuildContext(checkout);
  assert.equal(contentKey([packaged], []), contentKey([checkout], []));
});
