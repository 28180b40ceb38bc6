import assert from "node:assert/strict";
import { mkdir, readFile, rename, stat } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { startNode } from "../node/start.ts";
import { call, recordingLog, startTestNode, temporaryDirectory, testConfig } from "../node/testing/in-process-node.ts";

const key = "sk-operator-0123456789abcdef";
const credentials = {
  admin_token: "the-admin-token-of-this-test",
  api_keys: [{ key, name: "Operator", permissions: ["data:read"] }],
};
const asAdmin = { authorization: `Bearer ${credentials.admin_token}` };

const json = { "content-type": "application/json" };

async function readRecords(path: string): Promise<Record<string, unknown>[]> {
  const text = await readFile(path, "utf8");
  return text
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

test("records who did what from where, in a file that only its owner can access", async (t) => {
  const file = join(await temporaryDirectory(t), "audit.log");
  const node = await startTestNode(t, { security: { ...credentials, audit: { file } } });
  const post = (headers: Record<string, string>) =>
    call(node.url, "/api/v1/config/reload?secret=in-the-query", { method: "POST", headers });
  await post({ ...asAdmin, "x-request-id": "request-1" });
  await post({ "x-api-key": key, "x-request-id": "request-2" });
  await post({ "x-request-id": "request-3" });
  await call(node.url, "/api/debug/raft_log", { headers: asAdmin });
  await call(node.url, "/api/v1/kv/a", { method: "PUT", body: "1", headers: { ...json, "x-request-id": "request-4" } });
  const common = { node_id: "node-1", from: "127.0.0.1", method: "POST", path: "/api/v1/config/reload" };
  const lines = (await readRecords(file)).map(({ time, ...line }) => {
    assert.ok(!Number.isNaN(Date.parse(String(time))));
    return line;
  });
  assert.deepEqual(lines, [
    // A node that was started without a config file has nothing to reload.
    {
      ...common,
      outcome: "failed",
      holder: "admin token",
      credential: "admin-token",
      status: 409,
      request_id: "request-1",
      msg: "admin request",
    },
    {
      ...common,
      outcome: "forbidden",
      holder: "Operator",
      credential: "api-key",
      status: 403,
      request_id: "request-2",
      msg: "request refused",
    },
    {
      ...common,
      outcome: "unauthorized",
      holder: null,
      credential: null,
      status: 401,
      request_id: "request-3",
      msg: "request refused",
    },
    {
      ...common,
      outcome: "ok",
      holder: null,
      credential: null,
      method: "PUT",
      path: "/api/v1/kv/a",
      status: 200,
      request_id: "request-4",
      msg: "data request",
    },
  ]);
  assert.equal((await stat(file)).mode & 0o777, 0o600);
  assert.ok(!node.records.some(({ audit }) => audit === true));
});

test("aggregates frequent requests without losing any or hiding others", async (t) => {
  const file = join(await temporaryDirectory(t), "audit.log");
  const node = await startTestNode(t, { security: { ...credentials, auth: { enabled: true }, audit: { file } } });
  const write = (name: string, headers: Record<string, string>) =>
    call(node.url, `/api/v1/kv/${name}?secret=in-the-query`, { method: "PUT", body: "secret-in-the-body", headers });
  for (let count = 0; count < 50; count += 1) await write(`a-${count}`, { ...json, ...asAdmin });
  for (let count = 0; count < 30; count += 1) await write("b", { ...json, "x-api-key": "sk-secret-of-nobody" });
  await call(node.url, "/api/v1/kv/a-1", { method: "DELETE", headers: asAdmin });
  await call(node.url, "/api/v1/config/reload", { method: "POST", headers: asAdmin });
  await node.stop();
  const lines = await readRecords(file);
  const countLogged = (wanted: Record<string, unknown>) => {
    const found = lines.filter((line) => Object.entries(wanted).every(([name, value]) => line[name] === value));
    return [found.length, found.reduce((sum, { count = 1 }) => sum + Number(count), 0)];
  };
  assert.deepEqual(countLogged({ method: "PUT", holder: "admin token", outcome: "failed" }), [11, 50]);
  assert.deepEqual(countLogged({ method: "PUT", from: "127.0.0.1", outcome: "unauthorized" }), [11, 30]);
  assert.deepEqual(countLogged({ method: "DELETE", holder: "admin token" }), [1, 1]);
  assert.deepEqual(countLogged({ msg: "admin request", path: "/api/v1/config/reload" }), [1, 1]);
  assert.doesNotMatch(await readFile(file, "utf8"), /secret/);
});

test("the operations log names the submitter, or the address if unauthenticated", async (t) => {
  const keys = { api_keys: [{ key, name: "Operator", permissions: ["data:*"] }] };
  for (const [enabled, actor] of [
    [true, "Operator"],
    [false, "client 127.0.0.1"],
  ]) {
    const { url } = await startTestNode(t, { security: { ...keys, auth: { enabled } } });
    const headers = { "x-api-key": key };
    await call(url, "/api/v1/tasks", { method: "POST", body: { type: "build" }, headers });
    const { body } = await call(url, "/api/v1/operations", { headers });
    assert.deepEqual(
      (body["operations"] as { actor: string }[]).map((operation) => operation.actor),
      [actor],
    );
  }
});

test("audits reads if configured, and nothing if auditing is disabled", async (t) => {
  const reading = await startTestNode(t, { security: { ...credentials, audit: { reads: true } } });
  await call(reading.url, "/api/debug/raft_log", { headers: asAdmin });
  const records = reading.records.filter(({ audit }) => audit === true);
  assert.deepEqual(
    records.map(({ outcome, method, holder }) => [outcome, method, holder]),
    [["ok", "GET", "admin token"]],
  );
  const off = await startTestNode(t, { security: { ...credentials, audit: { enabled: false } } });
  await call(off.url, "/api/debug/raft_log");
  assert.ok(!off.records.some(({ audit }) => audit === true));
});

test("reopens a rotated file on reload, even if the reload is rejected", async (t) => {
  const directory = await temporaryDirectory(t);
  const file = join(directory, "audit.log");
  const node = await startTestNode(t, { security: { ...credentials, audit: { file } } });
  const sendRejected = () => call(node.url, "/api/debug/raft_log");
  await sendRejected();
  await rename(file, `${file}.1`);
  await sendRejected();
  await node.config.reload();
  await sendRejected();
  assert.equal((await readRecords(`${file}.1`)).length, 2);
  assert.equal((await readRecords(file)).length, 1);
  // A failure to reopen the file does not stop the log.
  await rename(file, `${file}.2`);
  await mkdir(file);
  await node.config.reload();
  await sendRejected();
  assert.equal((await readRecords(`${file}.2`)).length, 2);
  assert.ok(node.records.some(({ msg }) => String(msg).includes("cannot reopen the audit log")));
});

test("startup fails if the file cannot be opened", async (t) => {
  const directory = await temporaryDirectory(t);
  const config = testConfig(directory, { security: { audit: { file: join(directory, "none", "audit.log") } } });
  const { log } = recordingLog();
  await assert.rejects(
    startNode(config, { log, ports: { api: 0, metrics: 0 } }),
    /phase security: security\.audit\.file: cannot open .*audit\.log: no such file/,
  );
});

test("names every successful deletion at any log level, even if there are many", async (t) => {
  const { log, records } = recordingLog();
  const { url } = await startTestNode(t, { security: credentials }, { log });
  log.level = "warn";
  const expected: string[] = [];
  const send = (method: string, path: string, body?: object) =>
    call(url, path, { method, ...(body && { body: JSON.stringify(body), headers: json }) });
  for (let index = 0; index < 12; index += 1) {
    const entry = `/api/v1/kv/order-${index}`;
    await send("PUT", entry, {});
    await send("DELETE", entry);
    assert.equal((await send("DELETE", "/api/v1/kv/missing")).status, 404);
    const { body } = await send("POST", "/api/v1/tasks", { type: "work" });
    const cancel = `/api/v1/tasks/${(body as { id: string }).id}/cancel`;
    await send("POST", cancel, {});
    const purge = cancel.replace("cancel", "purge");
    await call(url, purge, { method: "POST", headers: asAdmin });
    expected.push(entry, cancel, purge);
  }
  assert.deepEqual(
    records.filter((record) => record["audit"] === true).map((record) => record["path"]),
    expected,
  );
});

test("names the documents of a deletion that has them in its body", async (t) => {
  const { log, records } = recordingLog();
  const { url } = await startTestNode(t, { system: "grape" }, { log });
  const deletions = [
    { collection: "default", ids: ["a", "b"] },
    { collection: "default", filter: { tenant: "acme" } },
  ];
  for (const body of deletions)
    await call(url, "/api/v1/documents/delete", { method: "POST", body: JSON.stringify(body), headers: json });
  assert.deepEqual(
    records.flatMap((record) => record["deletion"] ?? []),
    deletions,
  );
});
