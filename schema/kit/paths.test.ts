import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeConfigSchema } from "../node-config.ts";
import { listPaths } from "./paths.ts";

test("files that are read are found in lists too, and not in a group that is off", () => {
  const config = {
    api: { tls: { enabled: false, certFile: "/a.crt" } },
    p2p: { tls: { enabled: true, certFile: "/b.crt" } },
    security: { auth: { providers: [{ type: "api_key" }, { type: "jwt", publicKeyFile: "/c.pem" }] } },
    monitoring: { logFile: "/d.log" },
  };
  assert.deepEqual(listPaths(nodeConfigSchema, config, "reads"), [
    { option: "p2p.tls.cert_file", path: "/b.crt", kind: "file" },
    { option: "security.auth.providers[1].public_key_file", path: "/c.pem", kind: "file" },
  ]);
});

test("nothing is written where a planned option says", () => {
  const config = { storage: { walDir: "/wal", database: { path: "/a.db" } } };
  assert.deepEqual(listPaths(nodeConfigSchema, config, "writes"), [
    { option: "storage.wal_dir", path: "/wal", kind: "directory" },
  ]);
});
