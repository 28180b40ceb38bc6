import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { call, startTestNode } from "../node/testing/in-process-node.ts";
import { problemCodes } from "../http/problem.ts";

/** Sends raw bytes and returns everything received until the connection closes. */
function sendRaw(port: number, text: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const socket = connect(port, "127.0.0.1", () => socket.write(text));
    socket.on("data", (chunk) => chunks.push(chunk));
    socket.on("end", () => {
      resolve(Buffer.concat(chunks).toString());
    });
    socket.on("error", reject);
  });
}

test("every error is a problem document with a stable code", async (t) => {
  const { url } = await startTestNode(t);
  const json = { "content-type": "application/json" };
  const cases: [string, Parameters<typeof call>[2], number, keyof typeof problemCodes][] = [
    ["/nowhere", {}, 404, "not-found"],
    ["/api/v1/kv/a", { method: "POST" }, 405, "method-not-allowed"],
    ["/api/v1/kv?limit=0", {}, 400, "invalid-request"],
    ["/api/v1/kv/a", { method: "PUT", body: "{", headers: json }, 400, "invalid-request"],
    [
      "/api/v1/kv/a",
      { method: "PUT", body: "x", headers: { "content-type": "text/plain" } },
      415,
      "unsupported-media-type",
    ],
    [
      "/api/v1/kv/a",
      { method: "PUT", body: JSON.stringify("x".repeat(2_000_000)), headers: json },
      413,
      "body-too-large",
    ],
    ["/api/v1/kv/%E0%A4%A", {}, 400, "invalid-request"],
    ["/api/v1/config/reset", { method: "POST", body: "nonsense", headers: json }, 400, "invalid-request"],
  ];
  for (const [path, options, status, code] of cases) {
    const response = await call(url, path, options);
    assert.equal(response.status, status, path);
    assert.equal(response.headers.get("content-type"), "application/problem+json; charset=utf-8", path);
    assert.equal(response.body["code"], code, path);
    assert.equal(response.body["status"], status, path);
    assert.equal(response.body["type"], `urn:quorumkit:problem:${code}`, path);
    assert.equal(response.body["title"], problemCodes[code].title, path);
    assert.equal(
      response.body["instance"],
      `urn:quorumkit:request:${response.headers.get("x-request-id") ?? ""}`,
      path,
    );
  }
});

test("reports the location of each invalid field", async (t) => {
  const { url } = await startTestNode(t);
  const { body } = await call(url, "/api/v1/kv?limit=5000&consistency=maybe");
  assert.deepEqual(body["errors"], [
    { in: "query", field: "limit", message: "must be between 1 and 1000" },
    { in: "query", field: "consistency", message: "must be linearizable or stale" },
  ]);
});

test("lists the allowed methods if the method is wrong", async (t) => {
  const { url } = await startTestNode(t);
  const { headers } = await call(url, "/api/v1/kv/some/key", { method: "PATCH" });
  assert.equal(headers.get("allow"), "DELETE, GET, HEAD, PUT");
});

test("accepts a valid request ID and replaces an invalid one", async (t) => {
  const { url } = await startTestNode(t);
  const getRequestId = async (id: string) =>
    (await call(url, "/api/v1/version", { headers: { "x-request-id": id } })).headers.get("x-request-id");
  assert.equal(await getRequestId("trace-42:a/b"), "trace-42:a/b");
  const uuid = /^[0-9a-f]{8}-[0-9a-f-]{27}$/;
  for (const id of ["a b", "x".repeat(129), '"quoted"', "-dash"]) assert.match((await getRequestId(id)) ?? "", uuid);
});

test("responds to malformed HTTP with a problem document", async (t) => {
  const { apiPort } = await startTestNode(t);
  const broken = await sendRaw(apiPort ?? 0, "NONSENSE\r\n\r\n");
  assert.match(broken, /^HTTP\/1\.1 400 Bad Request\r\n/);
  assert.match(broken, /application\/problem\+json/);
  const wide = await sendRaw(apiPort ?? 0, `GET / HTTP/1.1\r\nhost: a\r\nx: ${"y".repeat(20_000)}\r\n\r\n`);
  assert.match(wide, /^HTTP\/1\.1 431 /);
  assert.match(wide, /"code":"headers-too-large"/);
});

test("responds with 408 if a request does not arrive in time", async (t) => {
  const { apiPort } = await startTestNode(t, { api: { request_timeout: "1s" } });
  const response = await sendRaw(
    apiPort ?? 0,
    "PUT /api/v1/kv/a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 10\r\ncontent-type: application/json\r\n\r\n1",
  );
  assert.match(response, /^HTTP\/1\.1 (?:408|504) /);
  assert.match(response, /application\/problem\+json/);
});

test("sends browser security headers", async (t) => {
  const { url } = await startTestNode(t);
  const { headers } = await call(url, "/");
  assert.match(headers.get("content-security-policy") ?? "", /default-src 'none'/);
  assert.match(headers.get("content-security-policy") ?? "", /frame-ancestors 'none'/);
  const value = await call(url, "/api/v1/kv");
  assert.equal(value.headers.get("x-content-type-options"), "nosniff");
});

test("the status page and the OpenAPI document can be disabled", async (t) => {
  const on = await startTestNode(t);
  assert.equal((await call(on.url, "/")).status, 200);
  const document = await call(on.url, "/api/v1/openapi.json");
  assert.equal(document.body["openapi"], "3.1.0");
  const off = await startTestNode(t, { api: { status_page: false, docs: false } });
  assert.equal((await call(off.url, "/")).status, 404);
  assert.equal((await call(off.url, "/api/v1/openapi.json")).status, 404);
});

test("serves status page files with their content type and security headers, and only if they have changed", async (t) => {
  const { url } = await startTestNode(t);
  const types = {
    "/": "text/html",
    "/main.js": "text/javascript",
    "/style.css": "text/css",
    "/favicon.svg": "image/svg+xml",
  };
  for (const [path, type] of Object.entries(types)) {
    const { headers } = await call(url, path);
    assert.equal(headers.get("content-type")?.split(";")[0], type);
    assert.match(headers.get("content-security-policy") ?? "", /^default-src 'none';/);
    const again = (etag: string) => call(url, path, { headers: { "if-none-match": etag } });
    assert.equal((await again(headers.get("etag") ?? "")).status, 304);
    assert.equal((await again('"of another release"')).status, 200);
  }
  for (const path of ["/responses.ts", "/format.test.mjs"]) assert.equal((await call(url, path)).status, 404);
});

test("label-refusals: reports the limit if a label name or a body is too long", async (t) => {
  const { url } = await startTestNode(t, { api: { body_limit: "300Ki" } });
  const submit = (more: object) => call(url, "/api/tasks", { method: "POST", body: { type: "report", ...more } });
  const label = await submit({ labels: { ["a".repeat(64)]: "v" } });
  assert.equal(label.status, 400);
  assert.match(String(label.body["detail"]), /^body labels\.a{64}: a label name must have 1 to 63 characters$/);
  const large = "x".repeat(300 * 1_024);
  for (const { status, body } of [
    await submit({ payload: large }),
    await call(url, "/api/v1/kv/a", { method: "PUT", body: [large] }),
  ]) {
    assert.deepEqual([status, body["detail"]], [413, "body: exceeds the limit of 307200 bytes (api.body_limit)"]);
  }
});
