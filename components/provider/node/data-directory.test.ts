import assert from "node:assert/strict";
import { test } from "node:test";
import { requireDedicatedDirectory } from "./data-directory.ts";

test("only a directory that is dedicated to a node may be deleted", () => {
  const check = (directory: string) => () => {
    requireDedicatedDirectory(directory, ["/home/deploy", "/srv/apps/quorumkit"]);
  };
  for (const directory of ["/", "/data", "/data/", "/data/a/..", "/var/lib", "/home/deploy/", "/srv/apps"])
    assert.throws(check(directory), /was not deleted/, directory);
  for (const directory of ["/var/lib/orders", "/home/deploy/orders", "/srv/apps/quorumkit/data", "/home/dep"])
    assert.doesNotThrow(check(directory), directory);
});
