import assert from "node:assert/strict";
import { test } from "node:test";
import { toClassName } from "./objects.ts";
import { Topology } from "./topology.ts";

test("a transfer is followed to its end if the change that started it is undone", async () => {
  const names = ["a", "b"];
  const weaviate = { replicationFactor: 1 };
  const replicas = ["a"];
  const transfers: object[] = [];
  const removals: object[] = [];
  const definition = { class: toClassName("1"), replicationConfig: { factor: 1 }, vectorIndexConfig: {} };
  const status = { state: "HYDRATING" };
  const routes: Record<string, (body: object) => unknown> = {
    schema: () => ({ classes: [definition] }),
    "replication/sharding-state": () => ({ shardingState: { shards: [{ shard: "s", replicas: [...replicas] }] } }),
    "replication/replicate": (body) => transfers.push({ ...body, status }),
    "replication/replicate/list": () => [...transfers],
    "replication/replicate/force-delete": () => transfers.pop(),
    "replication/scale": (body) => removals.push(body) && replicas.pop(),
  };
  const client = { rest: (_: string, path: string, body: object) => routes[path.split("?")[0] ?? ""]?.(body) };
  const copyTargets: string[] = [];
  const topology = new Topology({
    mirror: {
      instances: new Map(names.map((name) => [name, { name, nodeId: name, state: "active" }])),
      collectionsByUid: new Map([["1", {}]]),
      updateInstance: (name: string) => copyTargets.push(name),
    },
    pool: {
      readiness: () => "ready",
      reportOutage: () => undefined,
      use: (call: (target: object) => unknown) => call(client),
    },
    cluster: { members: () => names },
    settings: () => ({ weaviate, search: {} }),
    store: { txn: () => undefined },
    log: { info: () => undefined },
  } as never);

  await topology.reconcile();
  weaviate.replicationFactor = 2;
  await topology.reconcile();
  assert.equal(transfers.length, 1);

  weaviate.replicationFactor = 1;
  status.state = "READY";
  replicas.push("b");
  await topology.reconcile();
  await topology.reconcile();
  assert.deepEqual([copyTargets, removals.length, topology.isTransferring], [["b"], 1, false]);
});
