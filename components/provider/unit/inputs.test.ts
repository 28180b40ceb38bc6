import assert from "node:assert/strict";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { listWritableDirectories } from "./inputs.ts";

test("lets a unit write to its log and audit log directories, but not to those of keys or planned options", () => {
  const { value: config } = readNodeConfig({
    system: "coordinator",
    node: { id: "node-1" },
    storage: { data_dir: "/srv/data", temp_dir: "/var/tmp" },
    p2p: { identity_file: "/etc/keys/p2p.key" },
    security: { audit: { file: "/var/log/audit-of-orders/audit.log" } },
    monitoring: { log_file: "/var/log/orders/node.log" },
  });
  assert.ok(config);
  assert.deepEqual(listWritableDirectories(config), ["/srv/data", "/var/log/audit-of-orders", "/var/log/orders"]);
});
