import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { ConfigError } from "./problems.ts";
import { readValidOptions } from "./valid-options.ts";

async function read(t: TestContext, ...texts: string[]) {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-valid-options-"));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const file = texts.map((_, index) => join(directory, `${index}.yaml`));
  await Promise.all(texts.map((text, index) => writeFile(join(directory, `${index}.yaml`), text)));
  return readValidOptions({ file });
}

const base = "{ system: coordinator, node: { id: a }, api: { port: 8123 } }";

test("ignores unknown options and incomplete sections, and keeps the other options", async (t) => {
  const { config, ignored } = await read(t, base, "{ api: { from_a_later_release: 1 }, multi_region: {} }");
  assert.deepEqual(ignored.toSorted(), ["api.from_a_later_release", "multi_region"]);
  assert.deepEqual([config.node.id, config.api.port], ["a", 8123]);
});

test("reports the original problems if no valid config remains", async (t) => {
  await assert.rejects(read(t, "{ system: other, node: { id: a } }"), (error) => {
    assert.ok(error instanceof ConfigError);
    assert.match(error.message, /other/);
    return true;
  });
});
