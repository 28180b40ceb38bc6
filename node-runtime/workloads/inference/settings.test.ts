import assert from "node:assert/strict";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { testSettings } from "./fleet/testing/fixtures.ts";
import { getNodeUrl } from "./settings.ts";

function nodeUrl(api: Record<string, unknown>, node: Record<string, unknown> = {}): string {
  const read = readNodeConfig({ system: "ollamamax", node: { id: "node-1", ...node }, api });
  if (!("value" in read) || read.value === undefined) throw new Error(JSON.stringify(read));
  return getNodeUrl(read.value);
}

test("a node's API URL is the address that other nodes use", () => {
  const tls = { enabled: true, cert_file: "/c", key_file: "/k" };
  assert.equal(nodeUrl({ host: "127.0.0.1", port: 8081 }), "http://127.0.0.1:8081");
  assert.equal(nodeUrl({ host: "::1", port: 8081 }), "http://[::1]:8081");
  assert.equal(nodeUrl({ port: 8081 }, { address: "node-1.example" }), "http://node-1.example:8081");
  assert.equal(
    nodeUrl({ port: 8081, tls, tls_port: 8443 }, { address: "node-1.example" }),
    "https://node-1.example:8443",
  );
  const served = { port: 8081, tls, tls_port: 8443, plain_http: "serve" };
  assert.equal(nodeUrl(served, { address: "node-1.example" }), "http://node-1.example:8081");
});

test("reads each setting of a backend from its own option", () => {
  const backends = [
    {
      name: "a",
      url: "http://a.example",
      tier: 2,
      weight: 3,
      max_concurrent: 5,
      gpu: false,
      include_models: ["in"],
      exclude_models: ["out"],
    },
  ];
  assert.partialDeepStrictEqual(testSettings({ backends }).backends, [
    { tier: 2, weight: 3, maxConcurrent: 5, gpu: false, filter: { include: ["in"], exclude: ["out"] } },
  ]);
});
