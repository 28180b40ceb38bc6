import assert from "node:assert/strict";
import { test } from "node:test";
import type { z } from "zod";
import { clusterSpecSchema, readClusterSpec } from "../cluster-spec.ts";
import { readNodeConfig } from "../node-config.ts";
import { etcdUrl, host, httpUrl, imageName, registryHost } from "./address.ts";
import { listOptions } from "./walk.ts";

function assertAccepts(schema: z.ZodType, accepted: string[], rejected: string[]): void {
  assert.deepEqual(
    [...accepted, ...rejected].filter((text) => schema.safeParse(text).success),
    accepted,
  );
}

const tracingTo = (endpoint: string) =>
  readNodeConfig({ system: "coordinator", node: { id: "node-1" }, monitoring: { tracing: { endpoint } } });

test("an http or https URL is a host with an optional port and path", () => {
  assertAccepts(
    httpUrl(),
    ["http://127.0.0.1:11434", "https://a.example.com.", "http://[::1]:9000/base/", "https://a/b"],
    [
      "ftp://a",
      "https://",
      "https://user:secret@a",
      "https://a/?token=b",
      "https://a/#b",
      "a.example.com",
      "https://a b",
    ],
  );
});

test("explains why a URL is rejected and hides its password and query", () => {
  const reasons = {
    "collector:4318": ', for example https://service.example.com, got "collector:4318"',
    "http://ada:pass@a":
      ' without a user name or password, for example https://service.example.com, got "http://(hidden)@a"',
    "http://a?key=1":
      ' without a query, because paths are appended to it, for example https://service.example.com, got "http://a?(hidden)"',
    "http://a/#b": " without a fragment",
    "http://::1/": " with a host name or an IP address (IPv6 in brackets)",
    "http://a..b/": " with a host name or an IP address",
    "http://a:70000": " with a port from 1 to 65535",
    "http://a/b c": " in which spaces and other special characters are percent-encoded",
  };
  for (const [url, reason] of Object.entries(reasons)) {
    const start = `endpoint must be an http or https URL${reason}`;
    assert.deepEqual(
      tracingTo(url).errors.map(({ message }) => message.slice(0, start.length)),
      [start],
    );
  }
});

test("address-with-query: URLs that are called as is may have a query, and secret ones a password", () => {
  const jwt = { type: "jwt", algorithm: "RS256", jwks_url: "https://login.example.com/keys?appid=1234" };
  const receivers = [{ name: "on-call", url: "https://ada:p%40ss@alerts.example.com?token=6f9c&to[]=a/b" }];
  const { errors } = readClusterSpec({
    name: "orders",
    system: "coordinator",
    security: { auth: { providers: [jwt] } },
    observability: { alertmanager: { receivers, watchdog_url: "https://example.com/ping?create=1" } },
  });
  assert.deepEqual(errors, []);
  assertAccepts(
    httpUrl({ query: true }),
    ["https://a/b?"],
    ["https://a/?b c", "https://a/?b#c", "https://ada@a/", "https://a/?{{b}}"],
  );
});

test("host-with-underscore: every kind of address accepts an underscore", () => {
  assert.equal(
    tracingTo("http://otel_collector:4318").value?.monitoring.tracing.endpoint,
    "http://otel_collector:4318",
  );
  assertAccepts(
    host(),
    ["shop_node_1", "a.b-c.example.com", "10.0.0.1", "::", "fd00::1", "::ffff:10.0.0.1"],
    ["10.0.0.1:8080", "db:5432", "[::1]", "a..b", "-a", "...", "a b", "http://a"],
  );
  assertAccepts(etcdUrl(), ["http://etcd_1:2379", "https://[::1]:2379"], ["http://etcd_1", "http://etcd:99999"]);
  assertAccepts(registryHost(), ["hf.co", "model_registry:5000", "10.0.0.1:5000"], ["https://hf.co", "hf.co/owner"]);
});

test("image-with-space: every image option accepts exactly what a container engine accepts", () => {
  const digest = `sha256:${"0a".repeat(32)}`;
  assertAccepts(
    imageName(),
    [
      "nginx",
      "localhost:5000/a/b__c:V1.0-rc_1",
      "Registry.example.com/a--b",
      "[::1]:5000/a",
      `a/b:1@${digest}`,
      digest,
    ],
    [
      "My registry/prom:v2 ",
      "prom:v2 ",
      "Prom/prometheus",
      "a/B",
      "https://example.com/a",
      "a:",
      "a//b",
      "a:1+2",
      "a@sha256:1",
    ],
  );
  const images = listOptions(clusterSpecSchema).filter(({ path }) => path.at(-1) === "image");
  assert.equal(images.length, 10);
  for (const { schema } of images)
    assertAccepts(schema as z.ZodType, ["example.com/prom:v2"], ["example.com/prom:v2 "]);
});
