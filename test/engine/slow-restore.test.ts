/** `pulumi up` waits for a restore for as long as it makes progress, and no longer. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { createImage, testWriter } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { MockS3 } from "../../node-runtime/backup/repository/testing/mock-s3.ts";
import { freePortBlock } from "../support/ports.ts";
import { createProject } from "../support/pulumi-project.ts";

const timeoutSeconds = 30;
const timeout = { start_timeout: `${timeoutSeconds}s` };
const parts = 1.5 * timeoutSeconds;
const keys = 5_000;

/** Restores from a bucket that sends one part of the backup per second, or never sends it. */
async function deploy(
  t: TestContext,
  spec: (port: number) => object,
  stalls = false,
): Promise<{ code: number; text: string; port: number }> {
  const s3 = await MockS3.start(t);
  const state = new Map(Array.from({ length: keys }, (_, at) => [`kv/${at}`, `"${randomBytes(200).toString("hex")}"`]));
  await (await s3.repository()).writeFull(createImage(state, 10, new Date()), testWriter);
  s3.intercept = async ({ name }, response) => {
    const body = s3.objects.get(name)?.body;
    if (body === undefined || !name.endsWith(".data")) return;
    response.writeHead(200, { "content-length": body.length });
    // The headers are not flushed, so the node keeps retrying for longer than start_timeout.
    if (stalls) return;
    const size = Math.ceil(body.length / parts);
    for (let part = 0; part < parts; part += 1) {
      response.write(body.subarray(part * size, (part + 1) * size));
      await delay(1_000);
    }
    response.end();
  };
  const project = await createProject();
  t.after(() => project.remove());
  const port = await freePortBlock(5, 10, 3);
  const { endpoint } = s3.settings().storage;
  const storage = {
    type: "s3",
    bucket: "backups",
    endpoint,
    encryption: false,
    access_key_id: "test-key",
    secret_access_key: "test-secret",
  };
  await project.write("slow", {
    cluster: {
      name: "orders",
      system: "coordinator",
      preset: "development",
      api: { port },
      monitoring: { metrics_port: port + 1 },
      backup: { enabled: false, storage },
      restore: { from: "s3://backups/orders" },
      ...spec(port),
    },
  });
  await project.stack("slow");
  return { ...(await project.pulumi("up", "--stack", "slow", "--yes", "--skip-preview")), port };
}

const singleNode = (): object => ({ target: { single_node: timeout } });
const cluster = (port: number): object => ({
  members: 3,
  target: { kind: "local-cluster", local_cluster: { ...timeout, port_step: 10 } },
  p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${port + 2}` },
  consensus: { client_port: port + 3, peer_port: port + 4 },
});

for (const [name, spec] of [
  ["a single node", singleNode],
  ["a cluster", cluster],
] as const) {
  test(`the restore of ${name} outlasts start_timeout, and shows its progress`, async (t) => {
    const { code, text, port } = await deploy(t, spec);
    assert.equal(code, 0, text);
    t.diagnostic(/progress: .* keys written on orders-1.*/.exec(text)?.[0] ?? assert.fail(text));
    assert.equal((await fetch(`http://127.0.0.1:${port}/api/v1/kv/${keys - 1}`)).status, 200);
  });
}

test("a restore that stalls times out", async (t) => {
  const { code, text } = await deploy(t, singleNode, true);
  assert.notEqual(code, 0, text);
  assert.match(text, /was not ready within 30 s .*restore: /);
});
