import assert from "node:assert/strict";
import { test } from "node:test";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

const initialMembers = ["node-1", "node-2", "node-3"];

/** Adds and starts a node that has only one address of the cluster. */
async function join(nodes: RunningCluster, through: string, more: Readonly<Record<string, unknown>> = {}) {
  const location = await nodes.cluster.addSetup();
  const address = `127.0.0.1:${location.ports.peer}`;
  await nodes.expectOk(through, "/api/v1/cluster/add-node", {
    method: "POST",
    body: { node_id: location.id, address },
  });
  await location.write({
    cluster: { peers: [], join_address: nodes.setup(through).url },
    p2p: { enabled: true },
    ...more,
  });
  nodes.launch(location.id);
  await nodes.ready([location.id]);
  return location.id;
}

test("a fourth and a fifth node join with one address, vote and serve, with and without peer-to-peer, and leave", async (t) => {
  const nodes = await RunningCluster.start(t, 3, { p2p: { enabled: true } });
  await nodes.put("node-1", "shared", 1);
  const fourth = await join(nodes, "node-2");
  await nodes.waitForVoters("node-1", [...initialMembers, fourth]);
  const fifth = await join(nodes, fourth, { p2p: { enabled: false } });
  await nodes.waitForVoters("node-1", [...initialMembers, fourth, fifth]);
  assert.equal((await nodes.expectOk(fifth, "/api/v1/kv/shared"))["value"], 1);
  await nodes.put(fifth, "shared", 2);
  for (const id of nodes.others()) assert.equal((await nodes.expectOk(id, "/api/v1/kv/shared"))["value"], 2);

  assert.deepEqual((await nodes.expectOk(fifth, "/api/v1/p2p/peers"))["peers"], []);
  for (const id of [...initialMembers, fourth]) {
    const others = nodes.others(id, fifth);
    await until(`${id} is connected with ${others.join(", ")}`, 90_000, async () => {
      const { peers } = await nodes.expectOk(id, "/api/v1/p2p/peers");
      const names = (peers as { node_id: string | null }[]).map(({ node_id: name }) => name);
      return others.every((other) => names.includes(other)) && !names.includes(fifth) ? true : undefined;
    });
  }

  for (const id of [fifth, fourth]) {
    // etcd rejects membership changes until all members have been connected for a while.
    await until(`${id} leaves`, 90_000, async () => {
      const { status, body } = await nodes.request(id, "/api/v1/cluster/leave", { method: "POST" });
      if (status !== 200) throw new Error(JSON.stringify(body));
      return true;
    });
    await nodes.readiness(id, ({ status }) => status === 503);
    assert.equal(await nodes.stop(id), 0);
  }
  await nodes.waitForVoters("node-1", initialMembers);
  await nodes.put("node-1", "shared", 3);
  assert.equal((await nodes.expectOk("node-3", "/api/v1/kv/shared"))["value"], 3);
});
