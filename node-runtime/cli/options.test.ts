import assert from "node:assert/strict";
import { test } from "node:test";
import { parseConfigFiles } from "./options.ts";

test("finds a node's config files inside its container", () => {
  const program = "/usr/local/bin/quorumkit-node";
  const line = ["/usr/local/bin/node", "--flag", program, "start", "--config", "/a", "-c", "/b", ""];
  assert.deepEqual(parseConfigFiles(line.join("\0")), ["/a", "/b"]);
  assert.equal(parseConfigFiles("/sbin/init\0start\0--config\0/a\0"), undefined);
  assert.equal(parseConfigFiles(`${program}\0balance\0--config\0/a\0`), undefined);
});
