/** How the load balancer handles requests to the artifact store (system maif). */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { test, type TestContext } from "node:test";
import { until } from "../support/until.ts";
import { createTempDirectory, type RunningBalancer, startBalancer } from "./running-balancer.ts";
import { expectProblem, readEcho, StubNode } from "./stub-node.ts";

const blob = "/v2/team/app/blobs/sha256:00";
const upload = "/v2/team/app/blobs/uploads/1";
const file = "/api/v1/artifacts/team/app";

/** Only the first health check runs, so only nginx notices what a test does to a node. */
const singleCheck = { health_check: { interval: "10m", timeout: "10s" }, rate_limits: { enabled: false } };

async function start(
  t: TestContext,
  count: number,
  loadBalancer: Record<string, unknown> = {},
): Promise<{ leader: StubNode; nodes: StubNode[]; balancer: RunningBalancer }> {
  const nodes = await StubNode.startAll(t, count);
  const balancer = await startBalancer(t, {
    backends: nodes.map(({ backend }) => backend),
    loadBalancer: { ...singleCheck, ...loadBalancer },
    more: { system: "maif", artifacts: { max_artifact_size: "2Mi" } },
  });
  for (const { id } of nodes) {
    await until(`${id} is ready`, 60_000, async () =>
      (await balancer.metric(`load_balancer_backend_ready{node_id="${id}"}`)) === 1 ? true : undefined,
    );
  }
  return { leader: nodes[0] ?? assert.fail(), nodes, balancer };
}

/** Asserts that a response has the error format of the OCI specification, and returns its message. */
async function expectOciError(response: Response, status: number, code: string): Promise<string> {
  assert.deepEqual([response.status, response.headers.get("content-type")], [status, "application/json"]);
  const body = (await response.json()) as { errors: { code: string; message: string }[] };
  const message = body.errors[0]?.message ?? "";
  assert.deepEqual(body, { errors: [{ code, message }] });
  return message;
}

test("its own errors have the OCI format under /v2/, and are problem documents elsewhere", async (t) => {
  const { leader, balancer } = await start(t, 1, { timeouts: { read: "1s" } });
  const { url } = balancer;
  const oversized = { method: "PUT", body: new Uint8Array(3 * 2 ** 20) };
  const message = await expectOciError(await fetch(`${url}${upload}`, oversized), 413, "SIZE_INVALID");
  assert.match(message, /^the body is larger than artifacts\.max_artifact_size, or load_balancer/);
  assert.equal((await expectProblem(await fetch(`${url}${file}`, oversized)))["detail"], message);
  await expectOciError(await fetch(`${url}${blob}`, { method: "PROPFIND" }), 405, "UNSUPPORTED");
  leader.handler = () => undefined;
  await expectOciError(await fetch(`${url}${blob}`), 504, "UNAVAILABLE");
  await leader.close();
  const unreachable = await fetch(`${url}/v2/`);
  assert.equal(unreachable.headers.get("retry-after"), "1");
  await expectOciError(unreachable, 502, "UNAVAILABLE");
  assert.equal((await expectProblem(await fetch(`${url}${file}`)))["code"], "peer-unreachable");
});

test("429 and 503 have the OCI format too", async (t) => {
  const { leader, balancer } = await start(t, 1, {
    health_check: { interval: "1s", timeout: "500ms" },
    rate_limits: { api: { requests_per_second: 1, burst: 0 } },
  });
  const waitForStatus = (status: number): Promise<Response> =>
    until(`status ${status}`, 60_000, async () => {
      const response = await fetch(`${balancer.url}${blob}`, { method: "DELETE" });
      return response.status === status ? response : response.body?.cancel().then(() => undefined);
    });
  await expectOciError(await waitForStatus(429), 429, "TOOMANYREQUESTS");
  await leader.close();
  await expectOciError(await waitForStatus(503), 503, "UNAVAILABLE");
});

test("Basic credentials reach the node, and its challenge reaches the client", async (t) => {
  const { leader, balancer } = await start(t, 1);
  const authorization = `Basic ${btoa("user:key")}`;
  for (const method of ["GET", "POST", "PUT", "PATCH", "DELETE"]) {
    const { headers } = await readEcho(await fetch(`${balancer.url}${upload}`, { method, headers: { authorization } }));
    assert.equal(headers["authorization"], authorization, method);
  }
  leader.handler = (_request, response) => response.writeHead(401, { "www-authenticate": 'Basic realm="a"' }).end("no");
  const response = await fetch(`${balancer.url}/v2/`);
  assert.deepEqual([response.headers.get("www-authenticate"), await response.text()], ['Basic realm="a"', "no"]);
});

test("uploads are streamed, and may exceed load_balancer.max_body_size", async (t) => {
  const { leader, balancer } = await start(t, 1, { max_body_size: "64Ki" });
  leader.handler = (_request, response, body) => response.end(String(body.length));
  const half = new Uint8Array(2 ** 19);
  for (const [method, path] of [
    ["PATCH", upload],
    ["PUT", upload],
    ["PUT", file],
  ]) {
    const received = Promise.withResolvers<undefined>();
    leader.onData = () => {
      received.resolve(undefined);
    };
    const sent = request(`${balancer.url}${path}`, { method });
    sent.write(half);
    await received.promise;
    const [response] = (await once(sent.end(half), "response")) as [IncomingMessage];
    assert.equal((await response.toArray()).join(""), String(2 * half.length));
  }
});

test("downloads are streamed, and neither compressed nor cached", async (t) => {
  const { leader, balancer } = await start(t, 1, { cache: { enabled: true, path: await createTempDirectory(t) } });
  for (const path of [blob, blob, file, file]) {
    let end = (): void => undefined;
    leader.handler = (_request, response) => {
      response.writeHead(200, { "content-type": "text/html", "content-length": 2_000, "cache-control": "max-age=60" });
      response.write("a");
      end = () => response.end("b".repeat(1_999));
    };
    const { headers, body } = await fetch(`${balancer.url}${path}`, { headers: { "accept-encoding": "gzip" } });
    assert.deepEqual([headers.get("content-encoding"), headers.get("content-length")], [null, "2000"]);
    const chunks = (body ?? assert.fail()).pipeThrough(new TextDecoderStream()).values();
    assert.equal((await chunks.next()).value, "a");
    end();
    let rest = "";
    for await (const chunk of chunks) rest += chunk;
    assert.equal(rest, "b".repeat(1_999));
  }
  assert.equal(leader.received.length, 4);
});

test("an upload is never sent twice, whatever its size", async (t) => {
  for (const method of ["PUT", "PATCH", "POST"]) {
    const { nodes, balancer } = await start(t, 2);
    for (const node of nodes) node.handler = ({ socket }) => socket.destroy();
    for (const size of [0, 10, 2 ** 20]) {
      const init = { method, headers: { "if-none-match": "*" }, body: new Uint8Array(size) };
      const { status, outcome } = await expectProblem(await fetch(`${balancer.url}${file}`, init));
      const attempts = nodes.flatMap(({ received }) => received.splice(0)).length;
      assert.deepEqual([status, outcome, attempts], [502, "unknown", 1], `${method} of ${size} bytes`);
    }
  }
});
