/** The ollamamax-compose stack on a real Docker daemon: Ollama next to each node, and chats through the load balancer. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { layer } from "@quorumkit/schema";
import { buildImages, provideDocker } from "../support/docker.ts";
import { imageKinds, provideImages } from "../support/images.ts";
import {
  chat,
  waitForCopies,
  waitForHealthyBackends,
  provideModel,
  fastModelOptions,
  assertSurvivesBackendLoss,
} from "../support/model-cluster.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { timed, until } from "../support/until.ts";
import { ComposeStack } from "./compose-stack.ts";

const resources = new AsyncDisposableStack();
let compose: ComposeStack;

const ids = [1, 2, 3].map((number) => `ollamamax-${number}`);
const servers = ids.map((id) => `${id}-ollama`);
const monitoringServices = ["alertmanager", "grafana", "nginx-exporter", "node-exporter", "prometheus"];

/** Monitoring is off, because the coordinator tests cover it. */
const withoutMonitoring = {
  observability: Object.fromEntries(
    ["prometheus", "alertmanager", "grafana", "node_exporter", "nginx_exporter"].map((name) => [
      name,
      { enabled: false },
    ]),
  ),
  model_servers: { requests: { memory: "128Mi" }, limits: { memory: "1Gi" } },
  // A replaced model server may not yet be detected as healthy when the next one stops.
  ...layer(fastModelOptions, { fault_tolerance: { redundancy: { default_factor: 3 } } }),
};
const up = (changes: Changes = {}) => compose.up(layer(withoutMonitoring, changes));

before(async () => {
  const docker = await provideDocker();
  resources.defer(() => docker.stop());
  await buildImages(docker);
  await provideImages(docker, [...imageKinds, "ollama"]);
  compose = await ComposeStack.open(docker, {
    name: "ollamamax-compose",
    subnet: "10.213.87.0/24",
    gateway: "10.213.87.1",
  });
  resources.defer(() => compose.remove());
});

after(() => resources.disposeAsync());

test("a preview requests GPUs that the host lacks, and does nothing else", async () => {
  const text = await compose.preview(layer(withoutMonitoring, { model_servers: { gpus: { count: 1 } } }));
  assert.match(text, /gpus *: "driver=nvidia,count=1"/);
  assert.deepEqual(await compose.states(), []);
});

test("nodes and their model servers are healthy without any privileges", async (t) => {
  await timed(t, "up of everything", () => up());
  const states = await compose.states();
  assert.deepEqual(
    states,
    ["load-balancer", ...ids, ...servers].sort().map((name) => [name, "healthy"]),
  );
  assert.ok(states.every(([name]) => !monitoringServices.includes(name)));
  for (const server of servers) {
    const text = await compose.docker.docker("inspect", compose.container(server));
    const [found] = JSON.parse(text) as {
      Config: { User: string };
      HostConfig: { ReadonlyRootfs: boolean; CapDrop: string[]; Memory: number; PortBindings: object | null };
    }[];
    assert.ok(found);
    assert.equal(found.Config.User, "10001:10001");
    const { ReadonlyRootfs, CapDrop, Memory, PortBindings } = found.HostConfig;
    assert.deepEqual([ReadonlyRootfs, CapDrop, Memory], [true, ["ALL"], 2 ** 30]);
    assert.deepEqual(PortBindings ?? {}, {});
  }
  assert.deepEqual(
    await waitForHealthyBackends(compose.balancer, 3),
    ids.map((id) => `${id}/local`),
  );
});

test("a model is uploaded through the load balancer, responds there, and is replicated", async (t) => {
  await provideModel(t, compose.stack, compose.balancer, "tiny");
  assert.deepEqual(await timed(t, "three copies", () => waitForCopies(compose.balancer, "tiny", 3)), ids);
});

test("a model server is killed: every chat succeeds, and the server recovers", async (t) => {
  const lost = await assertSurvivesBackendLoss(t, compose.balancer, "tiny", (id) =>
    compose.docker.docker("kill", compose.container(`${id}-ollama`)),
  );
  await compose.docker.docker("start", compose.container(`${lost}-ollama`));
  await waitForHealthyBackends(compose.balancer, 3);
});

test("a changed limit replaces the model servers one at a time, but no node", async (t) => {
  const nodes = await Promise.all(ids.map((id) => compose.startedAt(id)));
  const changed = { model_servers: { limits: { memory: "1100Mi" } } };
  assert.match(await compose.preview(layer(withoutMonitoring, changed)), /ollamamax-1-ollama/);
  let requested = 0;
  const over = new AbortController();
  const asking = (async () => {
    while (!over.signal.aborted) {
      await chat(compose.balancer, "tiny");
      requested += 1;
    }
  })();
  try {
    await timed(t, "rolling three model servers", () => up(changed));
  } finally {
    over.abort();
    await asking;
  }
  t.diagnostic(`${requested} chats, all answered`);
  assert.ok(requested > 0);
  assert.deepEqual(await Promise.all(ids.map((id) => compose.startedAt(id))), nodes);
  const started = await Promise.all(servers.map((server) => compose.startedAt(server)));
  assert.deepEqual(
    started.toSorted((a, b) => a - b),
    started,
  );
});

test("destroy keeps the models, and the next update reuses them", async () => {
  await compose.stack.destroy({ color: "never" });
  assert.deepEqual(await compose.states(), []);
  await up();
  await until("the model answers", 180_000, () => chat(compose.balancer, "tiny"));
  await up({ model_servers: { keep_models: false }, target: { compose: { keep_data: false } } });
  await compose.stack.destroy({ color: "never" });
  const volumes = await compose.docker.docker("volume", "ls", "--quiet");
  assert.deepEqual(
    volumes.split("\n").filter((name) => name.startsWith(compose.place.name)),
    [],
  );
});
