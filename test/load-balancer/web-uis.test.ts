/** The load balancer's other roles: serving the web UIs of other services, and running behind proxies. */
import assert from "node:assert/strict";
import { get } from "node:https";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { webUiUsers, formatWebUiUsers } from "../../components/services/load-balancer/web-uis.ts";
import { writeTestCertificate } from "../../node-runtime/tls/testing/certificates.ts";
import { freePorts } from "../support/ports.ts";
import { until } from "../support/until.ts";
import { launchBalancer, createTempDirectory, createSpec, startBalancer } from "./running-balancer.ts";
import { readEcho, StubNode } from "./stub-node.ts";

const calm = { health_check: { interval: "10m", timeout: "10s" }, rate_limits: { enabled: false } };

/** Requests a web UI over HTTPS. */
function requestUi(
  port: number,
  credentials?: string,
): Promise<{ status: number; text: string; challenge: string | undefined }> {
  const headers = credentials === undefined ? {} : { authorization: `Basic ${btoa(credentials)}` };
  return new Promise((resolve, reject) => {
    get({ host: "127.0.0.1", port, path: "/graph?g0.expr=up", headers, rejectUnauthorized: false }, (response) => {
      let text = "";
      response.on("data", (chunk: Buffer) => (text += chunk.toString()));
      response.on("end", () => {
        resolve({ status: response.statusCode ?? 0, text, challenge: response.headers["www-authenticate"] });
      });
    }).once("error", reject);
  });
}

test("serves the monitoring UIs over TLS, with a password if they have no authentication of their own", async (t) => {
  const [node, behind] = await StubNode.startAll(t, 2);
  assert.ok(node && behind);
  const [prometheus = 0, grafana = 0] = await freePorts(2);
  const pages = (["prometheus", "grafana"] as const).map((name, index) => {
    const listen = [prometheus, grafana][index] ?? 0;
    const publish = { address: "127.0.0.1", port: listen, option: `observability.${name}.port` };
    return { name, host: "127.0.0.1", port: behind.backend.port, listen, publish };
  });
  const { certFile, keyFile } = await writeTestCertificate(await createTempDirectory(t));
  const loadBalancer = { ...calm, tls: { cert_file: certFile, key_file: keyFile } };
  const balanced = await launchBalancer(t, { backends: [node.backend], loadBalancer, pages }, (directory) =>
    writeFile(join(directory, webUiUsers), formatWebUiUsers(createSpec({}), "the-drawn-password")),
  );
  const opened = await until("the page answers", 60_000, () => requestUi(prometheus, "admin:the-drawn-password"));
  assert.equal(opened.status, 200, balanced.errors());
  const { url, headers } = JSON.parse(opened.text) as { url: string; headers: Record<string, string> };
  assert.deepEqual([url, headers["authorization"]], ["/graph?g0.expr=up", undefined]);
  const refused = await requestUi(prometheus);
  assert.deepEqual([refused.status, refused.challenge], [401, 'Basic realm="prometheus"']);
  assert.equal((await requestUi(prometheus, "admin:another-password")).status, 401);
  // Grafana has its own accounts.
  assert.equal((await requestUi(grafana)).status, 200);

  // nginx reads the file for each request.
  await writeFile(join(balanced.directory, webUiUsers), formatWebUiUsers(createSpec({}), "before:after"));
  assert.equal((await requestUi(prometheus, "admin:before:after")).status, 200);
  assert.equal((await requestUi(prometheus, "admin:before")).status, 401);
});

test("behind a trusted proxy, uses the client address that the proxy reports, not the proxy's own", async (t) => {
  const nodes = await StubNode.startAll(t, 1);
  const start = async (trusted: string[]) => {
    const loadBalancer = { ...calm, trusted_proxies: trusted };
    const { url } = await startBalancer(t, { backends: nodes.map(({ backend }) => backend), loadBalancer });
    const response = await fetch(`${url}/a`, { headers: { "x-forwarded-for": "192.0.2.1, 203.0.113.9, 10.0.0.7" } });
    return (await readEcho(response)).headers["x-forwarded-for"];
  };
  assert.equal(await start(["127.0.0.1/32", "10.0.0.0/8"]), "203.0.113.9");
  assert.equal(await start([]), "127.0.0.1");
});
