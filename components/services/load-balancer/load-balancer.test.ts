import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec, systemNames, type ClusterSpec } from "@quorumkit/schema";
import { parse } from "yaml";
import { defaultImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import { nginxConfig } from "./nginx-config.ts";
import { planLoadBalancer, getRoleWeight } from "./load-balancer.ts";
import type { BalancedNode } from "./topology.ts";

function createSpec(loadBalancer: Record<string, unknown> = {}, overrides: Record<string, unknown> = {}): ClusterSpec {
  const wire = { name: "orders", system: "coordinator", members: 3, ...overrides, load_balancer: loadBalancer };
  const { value, errors } = readClusterSpec(wire);
  assert.ok(value, JSON.stringify(errors));
  return value;
}

const nodes: BalancedNode[] = [1, 2, 3].map((number) => ({
  id: `orders-${number}`,
  host: `orders-${number}`,
  port: 8080,
  secure: false,
  role: "member",
  weight: 1,
}));

const tls = { enabled: true, cert_file: "/srv/tls/a.crt", key_file: "/srv/tls/a.key" };

test("plans the load balancer service", () => {
  const service = planLoadBalancer(createSpec({ tls }), nodes, { publishAddress: "127.0.0.1" });
  assert.deepEqual(service.command, ["balance", "--config", "/etc/quorumkit/balancer.yaml"]);
  assert.deepEqual(service.user, { uid: 10_001, gid: 10_001 });
  assert.deepEqual(service.image, { name: defaultImages.loadBalancer, option: "load_balancer.image" });
  assert.deepEqual(service.after, ["orders-1", "orders-2", "orders-3"]);
  assert.deepEqual(
    service.hostPaths,
    ["/srv/tls/a.crt", "/srv/tls/a.key"].map((path) => ({ host: path, path })),
  );
  assert.deepEqual(
    service.files.map(({ directory, files, reload }) => [directory, files.map(({ name }) => name), reload?.kind]),
    [
      ["/etc/quorumkit", ["balancer.yaml"], "signal"],
      ["/etc/nginx/quorumkit", ["nginx.conf"], "signal"],
    ],
  );
  assert.deepEqual(service.ports, [
    { name: "http", port: 80, publish: { address: "127.0.0.1", port: 80, option: "load_balancer.http_port" } },
    { name: "https", port: 443, publish: { address: "127.0.0.1", port: 443, option: "load_balancer.https_port" } },
    { name: "status", port: 8088 },
    { name: "metrics", port: 9101 },
  ]);
  assert.deepEqual(
    service.temporary.map(({ path }) => path),
    ["/run/quorumkit", "/tmp/nginx"],
  );
});

test("the memory limit covers the in-memory directories", () => {
  const service = planLoadBalancer(
    createSpec({ cache: { enabled: true, max_size: "1Gi" }, max_body_size: "1Mi" }),
    nodes,
  );
  assert.deepEqual(service.temporary.at(-1), { path: "/var/cache/nginx", size: "1040m" });
  assert.equal(service.limits.memory, `${384 + Math.ceil(8_000 / 12) + 8 + 64 + 1_040}Mi`);
});

test("only downloads have a large buffer, and the memory limit covers one for each transfer", () => {
  const createMaif = (transfers: number): ClusterSpec => createSpec({ connections: { transfers } }, { system: "maif" });
  const getLimit = (transfers: number): number =>
    parseInt(planLoadBalancer(createMaif(transfers), nodes).limits.memory);
  assert.equal(getLimit(2_400) - getLimit(1_200), 1_200 / 12 + 1_200 / 4);
  const locations = nginxConfig(createMaif(1_200), nodes).split("location ");
  const large = locations.filter((location) => location.includes("proxy_buffer_size 256k;"));
  assert.deepEqual(new Set(large.map((location) => location.split(" ")[0])), new Set(["@download"]));
});

test("the checksum changes only for settings that cannot be reloaded", () => {
  const before = planLoadBalancer(createSpec(), nodes).checksum;
  assert.equal(planLoadBalancer(createSpec({ strategy: "round_robin" }), nodes).checksum, before);
  assert.equal(planLoadBalancer(createSpec({ rate_limits: { enabled: false } }), nodes).checksum, before);
  assert.equal(planLoadBalancer(createSpec(), nodes.slice(1)).checksum, before);
  for (const change of [{ http_port: 81 }, { tls }, { image: "other" }, { access: { admin_password_file: "/a" } }]) {
    assert.notEqual(planLoadBalancer(createSpec(change), nodes).checksum, before, JSON.stringify(change));
  }
});

test("the balancer config has the nodes, the health check and a keep-alive shorter than the nodes'", () => {
  const spec = createSpec({ health_check: { interval: "1s" } }, { api: { keep_alive_timeout: "10s" } });
  const [file] = planLoadBalancer(spec, nodes).files;
  const [config] = file?.files ?? [];
  assert.ok(config !== undefined && "text" in config.content);
  const wire = parse(config.content.text) as Record<string, Record<string, unknown>>;
  assert.deepEqual(wire["nodes"], nodes);
  assert.equal(wire["health_check"]?.["interval"], "1s");
  assert.equal(wire["upstreams"]?.["keep_alive_timeout"], "8000ms");
});

test("rejects a path that nginx would misread and names its option", () => {
  const spec = createSpec({ access: { admin_password_file: "/etc/$name" } });
  assert.throws(() => planLoadBalancer(spec, nodes), /load_balancer\.access\.admin_password_file: nginx cannot use/);
});

test("derives admin routes from the system's paths", () => {
  for (const system of systemNames) {
    const text = nginxConfig(createSpec({}, { system }), nodes);
    assert.match(text, /admin;/);
    assert.ok(!text.includes(system), `${system} is not named`);
  }
});

test("never retries writes that are unsafe to retry", () => {
  const text = nginxConfig(createSpec(), nodes);
  // An SQS receive loses nothing if it is sent twice.
  const resending = text.split("location ").filter((location) => location.includes("non_idempotent"));
  assert.deepEqual(
    resending.map((location) => location.split(" ")[0]),
    ["@receive"],
  );
  assert.match(text, /location @once \{[^]*?proxy_next_upstream off;[^]*?error_page 502 504 = @unsent;/);
});

test("weights nodes by role", () => {
  const spec = createSpec({ member_weight: 3, gateway_weight: 7 });
  assert.deepEqual([getRoleWeight(spec, "member"), getRoleWeight(spec, "gateway")], [3, 7]);
});

test("every route has exactly one location, including the route classes of workloads", () => {
  for (const system of systemNames) {
    const text = nginxConfig(createSpec({}, { system }), nodes);
    const routeMaps = text.match(/\$(?:path|request)_route \{\n[^]*?\n +\}/g)?.join("\n") ?? "";
    const routes = new Set([...routeMaps.matchAll(/ (\w+);$/gm)].map(([, name]) => name));
    assert.ok(routes.has("write"), system);
    for (const name of routes) assert.equal(text.split(`location @${name} {`).length - 1, 1, `${system}: ${name}`);
  }
});

test("the limit of open files grows with the long polls, but not with the usual values of per_worker", () => {
  const plan = (loadBalancer: Record<string, unknown>) => planLoadBalancer(createSpec(loadBalancer), nodes);
  assert.equal(plan({ connections: { long_polls: 20_000 } }).openFiles, 2 * (20_000 + 2_000) + 2_048);
  assert.equal(plan({ connections: { per_worker: 8_192 } }).checksum, plan({}).checksum);
});
