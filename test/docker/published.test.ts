/** A container cluster that is exposed to other hosts, on an address in a network that the test creates. */
import assert from "node:assert/strict";
import { request } from "node:https";
import { after, before, test } from "node:test";
import { buildImages, provideDocker } from "../support/docker.ts";
import { runDoctor } from "../support/doctor.ts";
import { provideImages } from "../support/images.ts";
import { freePorts } from "../support/ports.ts";
import { until } from "../support/until.ts";
import { ComposeStack, coordinators } from "./compose-stack.ts";

const resources = new AsyncDisposableStack();
/** This host's address in that network, which has no other hosts. */
const address = "10.213.87.1";
const key = "the-key-of-the-billing-service";
let compose: ComposeStack;
let https: number;

before(async () => {
  const docker = await provideDocker();
  resources.defer(() => docker.stop());
  await buildImages(docker);
  await provideImages(docker);
  await docker.docker("network", "create", "--subnet", "10.213.87.0/24", "others");
  resources.defer(async () => {
    await docker.docker("network", "rm", "others");
  });
  compose = await ComposeStack.open(docker);
  resources.defer(() => compose.remove());
  [https = 0] = await freePorts(1);
});

after(() => resources.disposeAsync());

/** Publishes everything, with no access settings other than one API key. */
const changes = () => ({
  load_balancer: { https_port: https },
  // The load balancer and the nodes see this host at this address.
  security: {
    api_keys: [{ key, name: "Billing", permissions: ["admin"], ip_allowlist: [`${coordinators.gateway}/32`] }],
  },
  target: { compose: { publish_address: address, pages_address: address } },
});

interface HttpResponse {
  status: number;
  text: string;
}

/** Sends an HTTPS request that trusts the CA from the stack's outputs. */
function httpsGet(port: number, path: string, headers: Record<string, string>, ca: string): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: address, port, path, headers, ca, agent: false }, (response) => {
      let text = "";
      response.on("data", (part: Buffer) => (text += part.toString()));
      response.on("end", () => {
        resolve({ status: response.statusCode ?? 0, text });
      });
    });
    sent.once("error", reject).end();
  });
}

async function output(name: string): Promise<string> {
  return String((await compose.stack.outputs())[name]?.value);
}

test("a preview lists what is exposed to whom, and how to keep it open", async () => {
  const text = await compose.preview(changes());
  assert.match(text, /the cluster is reachable from other hosts:/);
  assert.match(text, new RegExp(`load-balancer on ${address}:${https} for other hosts: authentication required, TLS`));
  assert.match(text, new RegExp(`prometheus on ${address}:\\d+ for other hosts: password required, TLS`));
  assert.match(text, /security\.auth\.enabled and load_balancer\.tls\.enabled control authentication and TLS/);
});

test("remote clients need a credential and TLS, and nodes see their real addresses", async () => {
  await compose.up(changes());
  const ca = await output("caCertificate");
  const token = await output("adminToken");
  const status = (path: string, headers = {}) => httpsGet(https, path, headers, ca).then((response) => response.status);
  assert.equal(await status("/api/v1/kv"), 401);
  assert.equal(await status("/api/v1/kv", { authorization: `Bearer ${token}` }), 200);
  assert.equal(await status("/api/v1/config", { authorization: `Bearer ${token}` }), 200);
  // The key is valid only from the client's address, not from the load balancer's.
  assert.equal(await status("/api/v1/kv", { "x-api-key": key }), 200);
  const direct = await fetch(`${compose.nodeAddress(1)}/api/v1/kv`, { headers: { "x-api-key": key } });
  assert.equal(direct.status, 200);
  const plain = await fetch(`http://${address}:${compose.ports.http}/api/v1/kv`, { redirect: "manual" });
  assert.deepEqual([plain.status, plain.headers.get("location")], [308, `https://${address}:${https}/api/v1/kv`]);
  await status("/api/v1/kv", { "x-api-key": "a-key-that-nobody-has" });
  await until("the refusal is in the audit log of a node", 90_000, async () => {
    const logs = await Promise.all(
      [1, 2, 3].map((number) => compose.docker.docker("logs", compose.container(`coordinator-${number}`))),
    );
    const rejections = logs.join("\n").match(/\{.*"outcome":"unauthorized".*\}/g) ?? [];
    return rejections.some((line) => line.includes(`"from":"${coordinators.gateway}"`)) ? true : undefined;
  });
});

test("doctor verifies the load balancer's certificate and writes through it", async () => {
  const { code, findings, text } = await runDoctor(compose.project, compose.stack.name);
  const passed = findings.filter(({ state }) => state === "ok").map(({ name }) => name);
  assert.equal(code, 0, text);
  for (const name of ["TLS", "Endpoint", "Members", "Write and read"]) assert.ok(passed.includes(name), text);
});

test("the monitoring UIs require a password", async () => {
  const ca = await output("caCertificate");
  const password = await output("grafanaPassword");
  const authorization = `Basic ${btoa(`admin:${password}`)}`;
  const { prometheus, alertmanager, grafana } = compose.ports;
  for (const [port, path] of [
    [prometheus, "/api/v1/query?query=up"],
    [alertmanager, "/api/v2/status"],
  ] as const) {
    assert.equal((await httpsGet(port, path, {}, ca)).status, 401);
    assert.equal((await httpsGet(port, path, { authorization }, ca)).status, 200);
  }
  assert.equal((await httpsGet(grafana, "/api/health", {}, ca)).status, 200);
  assert.equal(await output("prometheusAddress"), `https://${address}:${prometheus}`);
});

test("explicitly requested open access works, and is reported", async () => {
  const open = {
    load_balancer: { https_port: https, tls: { enabled: false } },
    security: { auth: { enabled: false } },
  };
  const text = await compose.up({ ...changes(), ...open });
  assert.match(text, /any client that can reach the API can read and write all data/);
  const url = `http://${address}:${compose.ports.http}`;
  assert.equal((await fetch(`${url}/api/v1/kv`)).status, 200);
  assert.equal((await fetch(`${url}/api/debug/raft_log`)).status, 401);
});
