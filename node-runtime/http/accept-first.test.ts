import assert from "node:assert/strict";
import { type AddressInfo, connect } from "node:net";
import { test } from "node:test";
import { fastify } from "fastify";
import { acceptConnectionsFirst } from "./accept-first.ts";

test("accepts the waiting connections before it works on their requests", async (t) => {
  const app = fastify({ forceCloseConnections: true });
  t.after(() => app.close());
  acceptConnectionsFirst(app);
  let accepted = 0;
  app.server.on("connection", () => (accepted += 1));
  const first = Promise.withResolvers<number>();
  app.get("/", () => (first.resolve(accepted), ""));
  await app.listen({ host: "127.0.0.1", port: 0 });
  for (let count = 0; count < 50; count += 1) {
    const socket = connect((app.server.address() as AddressInfo).port, "127.0.0.1").on("error", () => undefined);
    socket.resume().write("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
  }
  // Without the hook, it is 2 or 3.
  assert.ok((await first.promise) > 10);
});
