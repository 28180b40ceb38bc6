import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { NodeApiClient } from "./node-api-client.ts";

test("preserves the path prefix of a node's address", async (t) => {
  const paths: unknown[] = [];
  const server = createServer((request, response) => {
    paths.push(request.url);
    response.end("{}");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const asker = NodeApiClient.forAddresses([host, `http://${host}/`, `http://${host}/orders/`]);
  for (const target of asker.targets) await asker.request(target, { path: "/api/v1/ready" });
  assert.deepEqual(paths, ["/api/v1/ready", "/api/v1/ready", "/orders/api/v1/ready"]);
});
