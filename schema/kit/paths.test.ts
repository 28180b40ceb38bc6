import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeConfigSchema } from "../node-config.ts";
import { listPaths } from "./paths.ts";

test("finds read files in lists, but not in disabled sections", () => {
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

test("lists the written paths", () => {
  const config = { storage: { walDir: "/wal", database: { path: "/a.db" } } };
  assert.deepEqual(listPaths(nodeConfigSchema, config, "writes"), [
    { option: "storage.wal_dir", path: "/wal", kind: "directory" },
    { option: "storage.database.path", path: "/a.db", kind: "optional-file" },
  ]);
});
