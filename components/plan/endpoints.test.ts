import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { readNodeConfig, type NodeConfig } from "@quorumkit/schema";
import { apiAddress, healthCheckCommand, listEndpoints, metricsAddress, formatTryItCommand } from "./endpoints.ts";

function parseConfig(wire: Record<string, unknown>): NodeConfig {
  const { value, errors } = readNodeConfig({ system: "coordinator", node: { id: "a" }, ...wire });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

const tls = { enabled: true, cert_file: "/etc/a.crt", key_file: "/etc/a.key" };

test("plain HTTP", () => {
  const config = parseConfig({});
  assert.equal(apiAddress(config), "http://127.0.0.1:8080");
  assert.equal(metricsAddress(config), "http://127.0.0.1:9090/metrics");
  assert.equal(formatTryItCommand(config, apiAddress(config)), "curl -sS http://127.0.0.1:8080/api/health");
  assert.equal(
    formatTryItCommand(config, apiAddress(config), { login: "ssh -p 22 root@db-1" }),
    "ssh -p 22 root@db-1 curl -sS http://127.0.0.1:8080/api/health",
  );
});

test("a wildcard address is reached on the loopback address", () => {
  const config = parseConfig({ api: { host: "0.0.0.0", port: 8090 } });
  assert.equal(apiAddress(config), "http://127.0.0.1:8090");
  assert.equal(apiAddress(config, "2001:db8::1"), "http://[2001:db8::1]:8090");
});

test("with TLS, returns the address that serves the API and not the one that redirects", () => {
  const config = parseConfig({ api: { tls } });
  assert.equal(apiAddress(config), "https://127.0.0.1:8443");
  assert.deepEqual(
    listEndpoints(config).map(({ option, port }) => [option, port]),
    [
      ["api.port", 8080],
      ["api.tls_port", 8443],
      ["monitoring.metrics_port", 9090],
    ],
  );
  assert.match(formatTryItCommand(config, apiAddress(config)), /^curl -sS --cacert \/etc\/a\.crt https:/);
  assert.match(healthCheckCommand(config).join(" "), /node:https.*https:\/\/127\.0\.0\.1:8443\/api\/v1\/health/);
});

test("TLS only", () => {
  const config = parseConfig({ api: { tls, tls_port: 9443, plain_http: "off" } });
  assert.deepEqual(
    listEndpoints(config).map(({ option }) => option),
    ["api.tls_port", "monitoring.metrics_port"],
  );
});

test("has no metrics address if metrics are disabled", () => {
  assert.equal(metricsAddress(parseConfig({ monitoring: { enabled: false } })), undefined);
});

test("P2P ports", () => {
  const config = parseConfig({ p2p: { enabled: true, listen_addr: "/ip4/127.0.0.1/tcp/4100" } });
  assert.deepEqual(listEndpoints(config).at(-1), {
    option: "p2p.listen_addr",
    purpose: "p2p",
    host: "127.0.0.1",
    port: 4100,
  });
});

/** Runs a command line with a fake curl that prints its arguments and any CA certificate piped to it. */
function runWithFakeCurl(line: string): string[] {
  const programs = [
    `curl() { for word; do case $word in /dev/*) cat "$word";; *) printf '%s\\n' "$word";; esac; done; }`,
    // Like ssh, this passes its arguments to another shell.
    'ssh() { shift; eval "$*"; }',
  ];
  return execFileSync("bash", ["-c", [...programs, line].join("\n")], { encoding: "utf8" })
    .trimEnd()
    .split("\n");
}

test("path-in-try-it: curl receives the certificate path unchanged, locally and through ssh", () => {
  const path = "/srv/Clés d'été; $HOME `id`/node.crt";
  const config = parseConfig({ api: { host: "::1", tls: { ...tls, cert_file: path } } });
  for (const login of [undefined, "ssh db-1"]) {
    const words = (caCommand?: string) =>
      runWithFakeCurl(formatTryItCommand(config, apiAddress(config), { login, caCommand }));
    assert.deepEqual(words(), ["-sS", "--cacert", path, "https://[::1]:8443/api/health"]);
    assert.equal(words("echo the-authority")[2], "the-authority");
  }
});
