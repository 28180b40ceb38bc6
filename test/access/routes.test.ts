/** Checks with real requests which roles a node authorizes for each route. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { requestJson } from "../support/json-request.ts";
import { startBalancer } from "../support/balancer.ts";
import { freePorts } from "../support/ports.ts";
import { createNodeSetup, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import {
  type AuthSettings,
  probeAccessTable,
  callers,
  expectedTable,
  getCallerApiKeys,
  formatTable,
  readOperations,
} from "./table.ts";

/**
 * Starts a single node on loopback and stops it after the test.
 * @returns its address
 */
async function startNode(t: TestContext, config: Readonly<Record<string, unknown>>): Promise<string> {
  const location = await createNodeSetup(config);
  t.after(location.remove);
  const node = await spawnNode(location);
  t.after(async () => {
    node.process.kill("SIGTERM");
    await node.ended;
  });
  return location.url;
}

const api_keys = getCallerApiKeys();

for (const { name, system = "coordinator", security, asked: requested } of [
  { name: "without credentials", security: {}, asked: { auth: false, admin: "everybody" } },
  {
    name: "as components make it",
    security: { api_keys, local_admin: true },
    asked: { auth: false, admin: "without a key" },
  },
  { name: "with auth", security: { api_keys, auth: { enabled: true } }, asked: { auth: true } },
  {
    name: "with auth and models",
    system: "ollamamax" as const,
    security: { api_keys, auth: { enabled: true } },
    asked: { auth: true },
  },
] satisfies { name: string; system?: "coordinator" | "ollamamax"; security: object; asked: AuthSettings }[]) {
  test(`a single node on loopback, ${name}`, async (t) => {
    const operations = await readOperations(system);
    const found = await probeAccessTable(operations, await startNode(t, { system, security }));
    for (const line of [`${t.name}:`, ...formatTable(found)]) t.diagnostic(line);
    assert.deepEqual(found, expectedTable(operations, requested));
  });
}

test("a cluster behind its load balancer, with the client's address preserved", async (t) => {
  const client = "127.0.0.2";
  const cluster = await RunningCluster.start(t, 3, {
    api: { trusted_proxies: ["127.0.0.1"] },
    security: { auth: { enabled: true }, api_keys: getCallerApiKeys({ ip_allowlist: [`${client}/32`] }) },
  });
  const [http_port = 0, status = 0, metrics = 0, requests = 0] = await freePorts(4);
  const { value: spec } = readClusterSpec({
    name: "test",
    system: "coordinator",
    members: 3,
    load_balancer: { http_port, rate_limits: { enabled: false } },
  });
  assert.ok(spec);
  const { url } = await startBalancer(t, spec, cluster.cluster.members, { status, metrics, requests });
  const operations = await readOperations("coordinator");
  const found = await probeAccessTable(operations, url, { localAddress: client });
  for (const line of [`${t.name}:`, ...formatTable(found)]) t.diagnostic(line);
  assert.deepEqual(found, expectedTable(operations, { auth: true }));
  const elsewhere = await requestJson(`${url}/api/status`, {
    headers: { authorization: `Bearer ${callers.at(-1)?.key ?? ""}` },
  });
  assert.equal(elsewhere.status, 403, "the same key from another address");
});
