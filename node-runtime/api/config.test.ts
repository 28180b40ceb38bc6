import assert from "node:assert/strict";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { call, startTestNode, temporaryDirectory } from "../node/testing/in-process-node.ts";

type Sections = Record<string, Record<string, unknown>>;

test("shows the effective config without secrets, and the security section only to admins", async (t) => {
  const reader = { key: "sk-reader-0123456789abcdef", name: "Billing", permissions: ["data:read"] };
  const token = "the-admin-token-of-this-test";
  const { url } = await startTestNode(t, { security: { admin_token: token, api_keys: [reader] } });
  const fetchConfig = async (credential?: string) => {
    const headers: Record<string, string> = credential === undefined ? {} : { authorization: `Bearer ${credential}` };
    const { body } = await call(url, "/api/v1/config", { headers });
    assert.doesNotMatch(JSON.stringify(body), /the-admin-token|sk-reader/);
    return body["config"] as Sections;
  };
  assert.equal((await fetchConfig(token))["security"]?.["admin_token"], "(hidden)");
  for (const credential of [undefined, reader.key, "a-token-that-nobody-knows"]) {
    const config = await fetchConfig(credential);
    assert.equal(config["monitoring"]?.["log_level"], "info");
    assert.equal(config["security"], undefined);
    assert.doesNotMatch(JSON.stringify(config), /Billing/);
  }
});

test("ready-shows-file: shows why a reload was rejected in the config response, but not in the readiness response", async (t) => {
  const { node, file, text } = await nodeWithFile(t);
  const lastReloads = async (headers: Record<string, string> = {}) => {
    const ready = await call(node.url, "/api/v1/ready", { headers });
    const shown = await call(node.url, "/api/v1/config", { headers });
    return [(ready.body["config"] as Sections)["last_reload"], shown.body["last_reload"] as Record<string, unknown>];
  };
  await writeFile(file, `${text}monitoring: { log_level: loud }\n`);
  await node.config.reload();
  const [ready, config] = await lastReloads();
  assert.deepEqual(Object.keys(ready ?? {}), ["ok", "at"]);
  assert.match(String(config?.["error"]), /monitoring\.log_level/);

  await writeFile(file, `${text}security: { users: [{ username: "ada!", password_hash: x }] }\n`);
  await node.config.reload();
  assert.match(String((await lastReloads())[1]?.["error"]), /ada!/, "this machine administers the node");
  const [, elsewhere] = await lastReloads({ via: "1.1 proxy" });
  assert.doesNotMatch(String(elsewhere?.["error"]), /ada/);
  const checks = JSON.stringify((await call(node.url, "/api/v1/health/detailed")).body["checks"]);
  assert.match(checks, /the latest reload was rejected: the error concerns security settings/);
  assert.doesNotMatch(checks, /ada!/);
});

test("never echoes a secret that was given instead of its file path", async (t) => {
  const { node, file, text } = await nodeWithFile(t);
  const secret = "pasted-secret-0123456789abcdef0123456789";
  for (const option of [
    `security: { admin_token_file: ${secret} }`,
    `security: { api_keys_file: ${secret} }`,
    `cluster: { join_token_file: ${secret} }`,
    `api: { tls: { enabled: true, cert_file: /node.crt, key_file: ${secret} } }`,
  ]) {
    await writeFile(file, `${text}${option}\n`);
    const refused = await call(node.url, "/api/v1/config/reload", { method: "POST" });
    assert.equal(refused.body["code"], "config-invalid");
    assert.match(String(refused.body["detail"]), /_file must be an absolute path/);
    const shown = await call(node.url, "/api/v1/config");
    assert.doesNotMatch(JSON.stringify([refused.body, shown.body, node.records]), /pasted-secret/);
  }
});

async function nodeWithFile(t: TestContext, more = "") {
  const dataDirectory = await temporaryDirectory(t);
  const file = join(dataDirectory, "node.yaml");
  const text = `system: coordinator\nnode: { id: node-1 }\nstorage: { data_dir: ${dataDirectory} }\n${more}`;
  await writeFile(file, text);
  const node = await startTestNode(
    t,
    { fault_tolerance: more === "" ? {} : { retry_attempts: 7 } },
    { dataDirectory, configFile: file },
  );
  return { node, file, text };
}

test("reloads over the API: applies hot options, and names and rejects others", async (t) => {
  const { node, file, text } = await nodeWithFile(t);
  await writeFile(file, `${text}monitoring: { log_level: error }\n`);
  const applied = await call(node.url, "/api/v1/config/reload", { method: "POST" });
  assert.equal(applied.status, 200);
  assert.equal(applied.body["outcome"], "applied");
  assert.equal(applied.body["generation"], 2);
  assert.equal(node.log.level, "error");
  await writeFile(file, `${text}api: { port: 8099 }\n`);
  const cold = await call(node.url, "/api/v1/config/reload", { method: "POST" });
  assert.equal(cold.status, 409);
  assert.equal(cold.body["code"], "config-not-hot");
  assert.match(String(cold.body["detail"]), /api\.port \(rolling\)/);
  await writeFile(file, `${text}api: { port: none }\n`);
  const bad = await call(node.url, "/api/v1/config/reload", { method: "POST" });
  assert.equal(bad.status, 422);
  assert.equal(bad.body["code"], "config-invalid");
  const ready = await call(node.url, "/api/v1/ready");
  assert.equal(ready.status, 200);
  const { last_reload: last, generation } = ready.body["config"] as Record<string, Record<string, unknown>>;
  assert.equal(generation, 2);
  assert.equal(last?.["ok"], false);
});

test("resets a component over the API", async (t) => {
  const { node, file } = await nodeWithFile(t, "fault_tolerance:\n  retry_attempts: 7 # many\n");
  const reset = await call(node.url, "/api/v1/config/reset", {
    method: "POST",
    body: { component: "fault-tolerance" },
  });
  assert.equal(reset.status, 200);
  assert.equal(reset.body["outcome"], "applied");
  assert.equal(node.config.current.faultTolerance.retryAttempts, 3);
  assert.match(await readFile(file, "utf8"), /retry_attempts: 3 # many/);
  const unknown = await call(node.url, "/api/v1/config/reset", { method: "POST", body: { component: "nope" } });
  assert.equal(unknown.status, 400);
});

test("a node without a file has nothing to reload", async (t) => {
  const { url } = await startTestNode(t);
  const { status, body } = await call(url, "/api/v1/config/reload", { method: "POST" });
  assert.equal(status, 409);
  assert.equal(body["code"], "conflict");
});

test("reset-of-broken-file: every route that reads the file responds with 422 and the error location", async (t) => {
  const { node, file, text } = await nodeWithFile(t);
  const routes = { reset: { component: "fault-tolerance" }, reload: undefined, "fault-tolerance/disable": undefined };
  for (const more of ["tasks: { sweep_interval: 500 }", "tasks: }", undefined]) {
    await (more === undefined ? rm(file) : writeFile(file, `${text}${more}\n`));
    for (const [route, body] of Object.entries(routes)) {
      const response = await call(node.url, `/api/v1/config/${route}`, { method: "POST", body });
      assert.deepEqual(
        [response.status, response.body["code"]],
        [422, "config-invalid"],
        `${route} with ${String(more)}`,
      );
      assert.match(String(response.body["detail"]), more === undefined ? /node\.yaml: / : /node\.yaml:4:\d+: /);
    }
    if (more !== undefined) assert.equal(await readFile(file, "utf8"), `${text}${more}\n`);
  }
});
