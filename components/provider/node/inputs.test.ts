import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import { configInputs } from "../../resources/host/inputs/nodes.ts";
import type { Properties } from "../core/handler.ts";
import { checkNode } from "./inputs.ts";

const node = (options: Properties = {}) => ({ config: { system: "coordinator", node: { id: "a" }, ...options } });
const check = (olds: Properties, news: Properties) =>
  checkNode({ shape: z.object(configInputs), identity: "path" }, olds, news).map(({ property }) => property);

for (const [title, options] of Object.entries({
  "breaks a rule of this release": { api: { port: 9000 }, monitoring: { metrics_port: 9000 } },
  "has an option that this release does not know": { storage: { tiering: true } },
  "has a value that this release rejects": { monitoring: { log_level: "verbose" } },
})) {
  test(`a recorded config that ${title} can be repaired, but not migrated`, () => {
    assert.notDeepEqual(check(node(), node(options)), []);
    assert.deepEqual(check(node(options), node()), []);
    assert.deepEqual(check(node(options), node({ storage: { data_dir: "/srv/new" } })), ["config.storage.data_dir"]);
  });
}

test("fails if the recorded config does not say where the data is", () => {
  assert.throws(() => check(node({ storage: { data_dir: 7 } }), node()), /cannot read storage\.data_dir/);
  assert.throws(() => check({ config: "text" }, node()), /config: /);
});
