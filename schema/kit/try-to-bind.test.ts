import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { test } from "node:test";
import { tryToBind } from "./try-to-bind.ts";

test("returns the error code for a port in use and for an address that the host does not have", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  assert.equal(await tryToBind("127.0.0.1", port), "EADDRINUSE");
  server.close();
  await once(server, "close");
  assert.equal(await tryToBind("127.0.0.1", port), undefined);
  assert.equal(await tryToBind("203.0.113.7", port), "EADDRNOTAVAIL");
});
