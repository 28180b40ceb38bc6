/** The grape-compose stack on a real Docker daemon: a single node grows to three members with Weaviate. */
import { layer } from "@quorumkit/schema";
import assert from "node:assert/strict";
import { test } from "node:test";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { buildImages, provideDocker } from "../support/docker.ts";
import { imageKinds, provideImages } from "../support/images.ts";
import { timed, until } from "../support/until.ts";
import {
  assertFound,
  assertQdrantApi,
  batchOf,
  dimension,
  seedsOf,
  untilFound,
  Writers,
} from "../vectors/grape-cluster.ts";
import { ComposeStack } from "./compose-stack.ts";

/** Monitoring is off, because the coordinator tests cover it. */
const options = {
  observability: Object.fromEntries(
    ["prometheus", "alertmanager", "grafana", "node_exporter", "nginx_exporter"].map((name) => [
      name,
      { enabled: false },
    ]),
  ),
  security: { auth: { enabled: true }, api_keys: [{ name: "app", permissions: ["writer"] }] },
  vectors: { dimension, weaviate: { offload_after: "1s" } },
};

test("documents written through the load balancer survive the growth to three members, and the loss of one", async (t) => {
  await using resources = new AsyncDisposableStack();
  const docker = await provideDocker();
  resources.defer(() => docker.stop());
  await buildImages(docker);
  await provideImages(docker, [...imageKinds]);
  const compose = await ComposeStack.open(docker, {
    name: "grape-compose",
    subnet: "10.213.97.0/24",
    gateway: "10.213.97.1",
  });
  resources.defer(() => compose.remove());

  await timed(t, "one member", () => compose.up(layer(options, { members: 1 })));
  const { app } = (await compose.stack.outputs())["apiKeys"]?.value as { app: string };
  const client = new VectorClient(compose.balancer, app);
  assert.equal((await client.withKey("wrong").sendQdrant("GET", "/collections")).status, 401);
  const write = (first: number) =>
    until("a batch is written", 90_000, () => client.post("documents/batch", batchOf(first, 100)));

  await write(0);
  await assertQdrantApi(client, 5_001);
  const writers = new Writers(t, () => [client], 2, 1_000);
  assert.match(await compose.preview(options), /Weaviate has no TLS between members/);
  await timed(t, "three members", () => compose.up(options));
  await write(100);
  await assertFound(client, [...seedsOf(0, 200), ...(await writers.stop())]);
  await assertQdrantApi(client, 5_003);

  await docker.docker("kill", compose.container("grape-1"));
  await write(200);
  await untilFound(client, seedsOf(0, 300));
});
