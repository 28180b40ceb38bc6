/** MAIF as a cluster of local processes, on the real Pulumi engine. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { assertPulled, pushFile } from "../support/artifact-files.ts";
import { freePortBlock } from "../support/ports.ts";
import { createProject } from "../support/pulumi-project.ts";

const name = "registry";
const step = 10;

test("a file survives the loss of the member that received it, and an update restarts that member", async (t) => {
  const project = await createProject();
  t.after(project.remove);
  const base = await freePortBlock(step, step, 3);
  await project.write(name, {
    cluster: {
      name,
      members: 3,
      system: "maif",
      preset: "development",
      target: { kind: "local-cluster", local_cluster: { port_step: step, start_timeout: "5m" } },
      api: { port: base },
      monitoring: { metrics_port: base + 1 },
      p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
      consensus: { client_port: base + 3, peer_port: base + 4, heartbeat_interval: "100ms", election_timeout: "1s" },
    },
  });
  const stack = await project.stack(name);
  const { outputs } = await stack.up();
  const [first = "", ...others] = outputs["addresses"]?.value as string[];
  assert.equal(others.length, 2);
  const file = await pushFile(first, "models/embedder");

  const [node = assert.fail()] = await findNodes(join(project.nodeDirectory(name), `${name}-1`, "node.yaml"));
  await signalProcess(node, "SIGKILL");
  assert.ok(await waitForExit(node, 10_000));
  for (const address of others) await assertPulled(address, [file]);

  await stack.up({ refresh: true });
  await assertPulled(first, [file]);
  await stack.destroy();
});
