/** `pulumi up` grows a local grape cluster from one member to three, while clients write. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { freePortBlock } from "../support/ports.ts";
import { createProject } from "../support/pulumi-project.ts";
import { timed } from "../support/until.ts";
import { assertFound, batchOf, dimension, seedsOf, Writers } from "./grape-cluster.ts";

const name = "growth";
const step = 10;

test("an update moves the documents to Weaviate, and loses no acknowledged write", async (t) => {
  const project = await createProject();
  t.after(() => project.remove());
  const base = await freePortBlock(step, step, 3);
  const stack = await project.stack(name);
  const configure = (members: number) =>
    project.write(name, {
      cluster: {
        name,
        members,
        system: "grape",
        preset: "development",
        target: { kind: "local-cluster", local_cluster: { port_step: step, start_timeout: "5m" } },
        api: { port: base },
        monitoring: { metrics_port: base + 1 },
        p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
        ...(members > 1 && { consensus: { client_port: base + 3, peer_port: base + 4 } }),
        vectors: { dimension, weaviate: { port: base + 5 } },
      },
    });
  const clients = [0, 1, 2].map((at) => new VectorClient(`http://127.0.0.1:${base + at * step}`));
  await configure(1);
  await stack.up();
  for (const batch of seedsOf(0, 2)) await clients[0]?.post("documents/batch", batchOf(2_000 * batch, 2_000));
  const writers = new Writers(t, () => clients, 2, 200);

  await configure(3);
  assert.match((await stack.preview({ color: "never" })).stdout, /growth-1, the only member/);
  await timed(t, "the update", () => stack.up());
  await writers.untilWritten(50);
  const sample = [...seedsOf(0, 4_000).filter((seed) => seed % 10 === 0), ...(await writers.stop())];
  for (const client of clients) {
    await assertFound(client, sample);
    const { body } = await client.send("GET", "collections/default");
    assert.ok(Number(body["documents"]) >= 4_000 + writers.acknowledged.length);
  }
  await stack.preview({ expectNoChanges: true });

  await configure(1);
  await assert.rejects(stack.preview(), /Set consensus\.engine to etcd/);
});
