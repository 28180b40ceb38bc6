import assert from "node:assert/strict";
import { test } from "node:test";
import { toClassName } from "./classes.ts";
import { Topology } from "./topology.ts";

function createTopology(names = ["a", "b"]) {
  const down = new Set<string>();
  const behind = new Set<string>();
  const weaviate = { replicationFactor: 1 };
  const replicas = ["a"];
  const transfers: object[] = [];
  const removals: object[] = [];
  const definition = { class: toClassName("1", 0), replicationConfig: { factor: 1 }, vectorIndexConfig: {} };
  const status = { state: "HYDRATING" };
  const routes: Record<string, (body: object) => unknown> = {
    "replication/sharding-state": () => ({ shardingState: { shards: [{ shard: "s", replicas: [...replicas] }] } }),
    "replication/replicate": (body) => transfers.push({ ...body, status }),
    "replication/replicate/list": () => [...transfers],
    "replication/replicate/force-delete": () => transfers.pop(),
    "replication/scale": (body) => removals.push(body) && replicas.pop(),
  };
  const client = {
    listClasses: () => [definition],
    rest: (_: string, path: string, body: object) => routes[path.split("?")[0] ?? ""]?.(body),
  };
  const copyTargets: string[] = [];
  const topology = new Topology({
    mirror: {
      instances: new Map(names.map((name) => [name, { name, nodeId: name, state: "active" }])),
      collectionsByUid: new Map([["1", {}]]),
      classes: new Map([["1", { current: { generation: 0 }, lastGeneration: 0 }]]),
      getClassName: () => definition.class,
      updateInstance: (name: string) => copyTargets.push(name),
    },
    pool: {
      expected: names.map((name) => ({ name, nodeId: name })),
      readiness: (name: string) => (down.has(name) ? "down" : "ready"),
      serves: (name: string) => !down.has(name),
      isCurrent: (name: string) => !down.has(name) && !behind.has(name),
      clientOf: (name: string) => name,
      reportOutage: () => undefined,
      use: (call: (target: object) => unknown) => call(client),
    },
    cluster: { members: () => names },
    settings: () => ({ weaviate, search: {} }),
    store: { txn: () => undefined },
    log: { info: () => undefined },
  } as never);
  return { topology, weaviate, replicas, transfers, removals, status, copyTargets, down, behind };
}

test("documents are offloaded only while all replicas are complete and up", async () => {
  const { topology, weaviate, replicas, status, down } = createTopology();
  await topology.reconcile();
  assert.deepEqual(topology.listHolders("1", "all"), ["a"]);
  weaviate.replicationFactor = 2;
  assert.equal(topology.listHolders("1", "all"), undefined);
  await topology.reconcile();
  status.state = "FINALIZING";
  replicas.push("b");
  await topology.reconcile();
  assert.equal(topology.listHolders("1", "all"), undefined);
  assert.equal((await topology.readShares("b")).get("1")?.awaitedFraction, 1);
  status.state = "READY";
  await topology.reconcile();
  assert.deepEqual(topology.listHolders("1", "all"), ["a", "b"]);
  down.add("b");
  assert.equal(topology.listHolders("1", "all"), undefined);
});

test("an urgent offload needs a majority of the replicas", async () => {
  const { topology, weaviate, replicas, down } = createTopology(["a", "b", "c"]);
  replicas.push("b", "c");
  weaviate.replicationFactor = 3;
  await topology.reconcile();
  down.add("c");
  assert.deepEqual(topology.listHolders("1", "majority"), ["a", "b"]);
  down.add("b");
  assert.equal(topology.listHolders("1", "majority"), undefined);
});

test("a member that is down cannot be removed until another replica has caught up", async () => {
  const { topology, replicas, down, behind } = createTopology();
  replicas.push("b");
  down.add("a");
  behind.add("b");
  await assert.rejects(topology.drain("a"), /no other replica that is up and has caught up/);
  behind.clear();
  await topology.drain("a");
});

test("a transfer is followed to its end if the change that started it is undone", async () => {
  const { topology, weaviate, replicas, transfers, removals, status, copyTargets } = createTopology();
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
