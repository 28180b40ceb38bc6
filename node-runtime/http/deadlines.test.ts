import assert from "node:assert/strict";
import { request } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import fastify from "fastify";
import { Deadlines, provideClientSignal } from "./deadlines.ts";
import { registerErrorHandlers } from "./error-handlers.ts";

test("the signal of a POST aborts when the client disconnects, not when its body has been read", async (t) => {
  const app = fastify();
  t.after(() => app.close());
  const entered = Promise.withResolvers<AbortSignal>();
  app.post(
    "/wait",
    {
      onRequest: (incoming, reply, done) => {
        provideClientSignal(incoming, reply);
        done();
      },
    },
    async ({ signal, raw }) => {
      if (!raw.closed) await new Promise((resolve) => raw.once("close", resolve));
      entered.resolve(signal);
      await new Promise((resolve) => {
        signal.addEventListener("abort", resolve);
      });
      return {};
    },
  );
  await app.listen({ port: 0, host: "127.0.0.1" });
  const { port } = app.server.address() as AddressInfo;
  const client = request({ port, path: "/wait", method: "POST", headers: { "content-type": "application/json" } });
  client.on("error", () => undefined);
  client.end("{}");
  const signal = await entered.promise;
  assert.equal(signal.aborted, false);
  const aborted = new Promise((resolve) => {
    signal.addEventListener("abort", resolve);
  });
  client.destroy();
  await aborted;
});

test("a request that times out gets 504, and a fast one gets its response", async (t) => {
  const app = fastify();
  t.after(() => app.close());
  const deadlines = new Deadlines(app, 50);
  registerErrorHandlers(app);
  app.addHook("onRequest", (_request, reply, done) => {
    const deadline = deadlines.begin(reply);
    reply.raw.once("close", () => {
      deadlines.end(deadline);
    });
    done();
  });
  app.get("/never", () => new Promise<never>(() => undefined));
  app.get("/soon", () => ({ answered: true }));
  const [never, soon] = await Promise.all([app.inject("/never"), app.inject("/soon")]);
  assert.equal(never.statusCode, 504);
  assert.equal(never.json<{ code: string }>().code, "deadline-exceeded");
  assert.deepEqual(soon.json(), { answered: true });
});
