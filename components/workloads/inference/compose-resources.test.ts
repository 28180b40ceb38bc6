/** The Pulumi resources of model server sidecars: which exist, their order and their volumes. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { recordResources, resolveOutput, type RegisteredResource } from "../../../test/engine/mocks.ts";
import { getInputs, getLabels } from "../../resources/docker/testing/fixtures.ts";
import type { ComposeClusterArgs } from "../../targets/compose/spec.ts";
import { ComposeCluster } from "../../targets/compose/compose-cluster.ts";

let resources: RegisteredResource[];

afterEach(() => pulumi.runtime.disconnect());

beforeEach(async () => {
  resources = await recordResources();
});

const off = { enabled: false };
const args: ComposeClusterArgs = {
  name: "models",
  system: "ollamamax",
  members: 3,
  loadBalancer: off,
  observability: { prometheus: off, alertmanager: off, grafana: off, nodeExporter: off, nginxExporter: off },
  target: { kind: "compose" },
};

async function createCluster(more: Partial<ComposeClusterArgs> = {}): Promise<ComposeCluster> {
  const cluster = new ComposeCluster("models", { ...args, ...more });
  const { nodes, members } = cluster.nodes;
  const last = nodes.flatMap(({ ready, modelServer }) => [
    ready,
    ...(modelServer === undefined ? [] : [modelServer.ready]),
  ]);
  await Promise.all([members, ...last].map(({ urn }) => resolveOutput(urn)));
  return cluster;
}

test("creates the children of a node and its model server", async () => {
  await createCluster();
  const own = resources.filter(({ name }) => name.startsWith("models-models-2"));
  assert.deepEqual(own.map(({ type, name }) => `${type} ${name}`).sort(), [
    "docker:index/container:Container models-models-2",
    "docker:index/container:Container models-models-2-ollama",
    "docker:index/remoteImage:RemoteImage models-models-2-ollama-image",
    "docker:index/volume:Volume models-models-2-data",
    "docker:index/volume:Volume models-models-2-models",
    "quorumkit:docker:ServiceReady models-models-2-ollama-ready",
    "quorumkit:host:NodeConfigFile models-models-2-config",
    "quorumkit:host:NodeReady models-models-2-ready",
  ]);
  const others = await recordResources();
  const coordinator = new ComposeCluster("orders", { ...args, name: "orders", system: "coordinator" });
  await resolveOutput(coordinator.nodes.members.urn);
  assert.ok(others.every(({ name }) => !name.includes("ollama") && !name.endsWith("-models")));
});

test("model servers start one at a time, each after its node's container and within start_timeout", async () => {
  await createCluster({ target: { kind: "compose", compose: { startTimeout: "4m" } } });
  for (const name of ["models-models-1-ready", "models-models-1-ollama-ready"]) {
    assert.equal(getInputs(resources, name)["startTimeout"], "4m", name);
  }
  assert.equal(getInputs(resources, "models-members")["readyTimeout"], "4m");
  const order = resources.map(({ name }) => name);
  const at = (name: string) => {
    const position = order.indexOf(name);
    assert.ok(position >= 0, name);
    return position;
  };
  for (const number of [1, 2, 3]) assert.ok(at(`models-models-${number}`) < at(`models-models-${number}-ollama`));
  for (const number of [1, 2])
    assert.ok(at(`models-models-${number}-ollama-ready`) < at(`models-models-${number + 1}-ollama`));
});

test("both mount the model volume, and the model server is not published", async () => {
  await createCluster();
  const getVolumeMounts = (name: string) =>
    (getInputs(resources, name)["mounts"] as { type: string; source: string; target: string }[]).filter(
      ({ type }) => type === "volume",
    );
  const models = { type: "volume", source: "stack-models-2-models", target: "/var/lib/quorumkit/models" };
  assert.deepEqual(getVolumeMounts("models-models-2"), [
    { type: "volume", source: "stack-models-2-data", target: "/var/lib/quorumkit" },
    models,
  ]);
  assert.deepEqual(getVolumeMounts("models-models-2-ollama"), [models]);
  const server = getInputs(resources, "models-models-2-ollama");
  assert.deepEqual(server["ports"], []);
  assert.deepEqual(server["networksAdvanced"], [{ name: "stack-models", aliases: ["models-2-ollama"] }]);
  assert.deepEqual(
    [server["user"], server["readOnly"], server["capabilities"], server["securityOpts"], server["gpus"]],
    ["10001:10001", true, { drops: ["ALL"] }, ["no-new-privileges:true"], undefined],
  );
  assert.deepEqual(server["envs"], [
    "HOME=/tmp",
    "NVIDIA_VISIBLE_DEVICES=void",
    "OLLAMA_HOST=0.0.0.0:11434",
    "OLLAMA_MODELS=/var/lib/quorumkit/models",
    "OLLAMA_NO_CLOUD=1",
    "OLLAMA_NUM_PARALLEL=2",
  ]);
});

test("requests GPUs, and a new image replaces the model servers but no node", async () => {
  await createCluster();
  const checksums = () =>
    ["models-models-1", "models-models-1-ollama"].map((name) => getLabels(resources, name)["quorumkit.checksum"]);
  const before = checksums();
  assert.ok(before.every((checksum) => /^[0-9a-f]{64}$/.test(checksum ?? "")));
  resources = await recordResources();
  await createCluster({ modelServers: { image: "ollama/ollama:0.9.7", gpus: { deviceIds: ["0", "1"] } } });
  assert.equal(getInputs(resources, "models-models-1-ollama")["gpus"], 'driver=nvidia,"device=0,1"');
  const [node, server] = checksums();
  assert.equal(node, before[0]);
  assert.notEqual(server, before[1]);
});
