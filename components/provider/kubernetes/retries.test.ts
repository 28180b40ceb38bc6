import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { connectKubernetes } from "./connection.ts";
import { withRetries } from "./retries.ts";
import { serviceAddress } from "./service-address.ts";
import { testContext } from "./testing/fake-kubernetes.ts";

/** An API that fails the requests for Services with these statuses, in order. 0 resets the connection. */
async function serve(t: TestContext, failures: number[]) {
  const server = createServer(({ url = "", socket }, response) => {
    const status = (url.includes("/services") ? failures.shift() : undefined) ?? 200;
    const body = {
      items: [],
      gitVersion: "v1.35.0",
      status: { loadBalancer: { ingress: [{ hostname: "nlb.test" }] } },
    };
    if (status === 0) socket.resetAndDestroy();
    else response.writeHead(status, { "retry-after": "0.001", connection: "close" }).end(JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const kubeconfig = JSON.stringify({
    "current-context": "c",
    clusters: [{ name: "c", cluster: { server: `http://127.0.0.1:${port}`, "insecure-skip-tls-verify": true } }],
    contexts: [{ name: "c", context: { cluster: "c" } }],
  });
  const { context, lines } = testContext();
  const inputs = { connection: { kubeconfig }, namespace: "orders", service: "public" };
  const create = (timeout = "1m") =>
    withRetries(serviceAddress(connectKubernetes), 1).create(context, { ...inputs, patience: timeout });
  return { create, lines, server, api: await connectKubernetes({ kubeconfig }) };
}

test("a read survives a few errors, and a write only those that prove that it was not applied", async (t) => {
  const failures = [0, 429, 503];
  const { api } = await serve(t, failures);
  assert.ok(await api.get("/services"));
  failures.push(429, 500);
  await assert.rejects(api.post("/services", {}), { status: 500 });
});

test("an operation survives a long series of errors, and reports it once", async (t) => {
  const { create, lines } = await serve(t, Array<number>(20).fill(503));
  assert.equal((await create()).state["host"], "nlb.test");
  assert.match(lines.join("\n"), /^info: retrying after an error of the Kubernetes API: GET .*status 503$/);
});

test("it fails at its deadline if the API stays down", async (t) => {
  const { create, lines, server } = await serve(t, []);
  server.close();
  await assert.rejects(create("100ms"), /ECONNREFUSED/);
  assert.match(lines[0] ?? "", /retrying/);
});

test("rejected credentials and permissions are not retried", async (t) => {
  const { create } = await serve(t, [401, 403]);
  await assert.rejects(create(), /rejected the credentials/);
  await assert.rejects(create(), { status: 403 });
});
