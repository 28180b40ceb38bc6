/** End-to-end smoke test: `pulumi up` bootstraps three nodes with etcd, they store client writes, and destroy stops them. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { findNodes } from "../../components/provider/process/process-table.ts";
import { createProject } from "../support/pulumi-project.ts";
import { freePortBlock } from "../support/ports.ts";
import { runtimeVersion } from "../support/runtime.ts";
import { Violation } from "../support/violation.ts";

const name = "smoke";
const step = 10;
const ids = [1, 2, 3].map((number) => `${name}-${number}`);

test("up bootstraps a cluster, every write is readable on all nodes, a second up changes nothing, destroy stops it", async (t) => {
  const project = await createProject();
  t.after(project.remove);
  const base = await freePortBlock(5, step, ids.length);
  const addresses = ids.map((_, index) => `http://127.0.0.1:${base + index * step}`);
  const nodeFile = (id: string, file: string) => join(project.nodeDirectory(name), id, file);
  const pids = async () => {
    const nodes = await Promise.all(ids.map((id) => findNodes(nodeFile(id, "node.yaml"))));
    return nodes.map((found) => found.map(({ pid }) => pid));
  };
  const cluster = {
    name,
    system: "coordinator",
    preset: "development",
    members: ids.length,
    target: { kind: "local-cluster", local_cluster: { port_step: step, start_timeout: "5m" } },
    api: { port: base },
    monitoring: { metrics_port: base + 1 },
    p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
    consensus: { client_port: base + 3, peer_port: base + 4 },
  };
  await project.write(name, { cluster });
  const stack = await project.stack(name);

  const created = await stack.up({ color: "never" });
  assert.deepEqual(created.outputs["addresses"]?.value, addresses);
  const running = await pids();
  assert.deepEqual(
    running.map((found) => found.length),
    ids.map(() => 1),
  );
  const ready = (await (await fetch(`${addresses[0] ?? ""}/api/v1/ready`)).json()) as { version: string };
  assert.equal(ready.version, runtimeVersion);

  for (const [index, address] of addresses.entries()) {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${address}/api/v1/kv/from-${index}`, { method: "PUT", headers, body: `${index}` });
    assert.equal(response.status, 200, await response.text());
  }
  for (const [index] of addresses.entries()) {
    for (const address of addresses) {
      const response = await fetch(`${address}/api/v1/kv/from-${index}`);
      const text = await response.text();
      if (response.status === 404) throw new Violation(`${address} has lost the write from-${index}: ${text}`);
      assert.equal((JSON.parse(text) as { value: unknown }).value, index, text);
    }
  }

  const again = await stack.up({ color: "never" });
  assert.deepEqual(Object.keys(again.summary.resourceChanges ?? {}), ["same"]);
  assert.deepEqual(await pids(), running);

  await project.write(name, { cluster: { ...cluster, api: { port: base, body_limit: "2Mi" } } });
  const change = await stack.preview({ diff: true, color: "never" });
  assert.match(change.stdout, /\+ onChange: \{\n\s+\+ api\.body_limit: "rolling, restarts the node"/);

  const token = await readFile(nodeFile(ids[0] ?? "", "join-token"), "utf8");
  const written = [created.stdout, created.stderr, again.stdout, await project.readBackend()].join("\n");
  if (written.includes(token)) throw new Violation("Pulumi shows or stores the join token");

  await stack.destroy({ color: "never" });
  assert.deepEqual(
    await pids(),
    ids.map(() => []),
  );
});
