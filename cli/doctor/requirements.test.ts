import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import { readStack } from "../stack.ts";
import { getRequirements } from "./requirements.ts";

async function needs(options: string, system = "coordinator") {
  const { plan } = await readStack(
    { text: `config: { "quorumkit:cluster": { name: orders, system: ${system}, ${options} } }` },
    "/state",
  );
  assert.ok(plan);
  return getRequirements(plan);
}

test("a single node needs its ports and a disk", async () => {
  const { ports, ...others } = await needs("resources: { requests: { cpu: 250m, memory: 512Mi } }");
  assert.deepEqual(
    ports.map(({ option }) => option),
    ["api.port", "monitoring.metrics_port"],
  );
  assert.deepEqual(others, {
    etcd: false,
    engine: undefined,
    docker: undefined,
    kubernetes: undefined,
    eks: undefined,
    ssh: undefined,
    dataDirectories: ["/state/data"],
    certificates: [],
    resources: { cores: 0.25, memory: 512 * 1024 ** 2 },
  });
});

test("several nodes on one host need etcd", async () => {
  const { etcd, dataDirectories } = await needs("members: 3, target: { kind: local-cluster }");
  assert.equal(etcd, true);
  assert.equal(dataDirectories.length, 3);
});

test("nodes need their workload's engine only if they run it on this host", async () => {
  const engineOn = async (kind: string) =>
    (await needs(`model_servers: { placement: beside }, target: { kind: ${kind} }`, "ollamamax")).engine?.name;
  assert.equal(await engineOn("single-node"), "ollama");
  assert.equal(await engineOn("compose"), undefined);
});

test("containers need Docker, and remote nodes need no resources on this host", async () => {
  const compose = await needs("members: 3, target: { kind: compose }");
  assert.equal(compose.etcd, false);
  assert.ok(compose.docker?.images.includes(defaultImages.node));
  assert.ok(compose.ports.some(({ option }) => option === "load_balancer.http_port"));
  const unit = await needs("target: { single_node: { run_on: systemd, systemd: { host: orders.example.com } } }");
  assert.deepEqual([unit.ssh, unit.ports, unit.resources], ["orders.example.com", [], undefined]);
  const kubernetes = await needs("members: 3, target: { kind: kubernetes, kubernetes: { context: mine } }");
  assert.deepEqual([kubernetes.kubernetes, kubernetes.resources], [{ context: "mine" }, undefined]);
});
