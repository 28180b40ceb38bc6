import assert from "node:assert/strict";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { createHostAllowlist } from "./host-allowlist.ts";

test("a node on any loopback address accepts only its own host names", () => {
  for (const host of ["127.0.0.1", "localhost", "::1"]) {
    const { value: config } = readNodeConfig({ system: "coordinator", node: { id: "node-1" }, api: { host } });
    assert.ok(config);
    const names = createHostAllowlist(config, host);
    assert.equal(names?.has("rebound.example.com:8080"), false, host);
    assert.ok(names.has("localhost:8080") && names.has("[::1]:8080"), host);
  }
});
