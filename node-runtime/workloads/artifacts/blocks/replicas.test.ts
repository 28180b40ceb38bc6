import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import pino from "pino";
import { Metrics } from "../../../metrics/metrics.ts";
import { testConfig } from "../../../node/testing/in-process-node.ts";
import type { ClusterNode, WorkloadContext } from "../../workload.ts";
import { createArtifactMetrics } from "../metrics.ts";
import { diskFull } from "../problems.ts";
import { artifactSettings } from "../settings.ts";
import { createId } from "./block.ts";
import { Replicas } from "./replicas.ts";
import { Topology } from "./topology.ts";

const block = { id: createId("public"), hash: "0".repeat(64), size: 1 };

/** A gateway whose writes to the members finish when the test says so. */
function setUp(members: number, artifacts: object) {
  const config = testConfig("/unused", { system: "maif", artifacts });
  const nodes = Array.from({ length: members }, (_, index): ClusterNode => ({
    nodeId: `m${index}`,
    isMember: true,
    isReachable: true,
    apiUrl: "",
    region: undefined,
  }));
  const context = {
    nodeId: "gateway",
    config: () => config,
    cluster: { nodes: () => nodes },
  } as unknown as WorkloadContext;
  const topology = new Topology(context, () => artifactSettings(config));
  const writes: (PromiseWithResolvers<void> & { nodeId: string })[] = [];
  const write = ({ nodeId }: ClusterNode): Promise<void> =>
    writes[writes.push({ ...Promise.withResolvers(), nodeId }) - 1]?.promise ?? assert.fail();
  const peers = { write, read: () => assert.fail(), hasIntactCopy: () => assert.fail() };
  const metrics = createArtifactMetrics(new Metrics(""));
  const replicas = new Replicas({
    ...context,
    directory: undefined,
    onUnreadable: () => undefined,
    topology,
    peers,
    metrics,
    log: pino({ level: "silent" }),
  });
  const start = (): (() => Promise<string>) => {
    let state = "pending";
    replicas.write(block, Buffer.of(1)).then(
      () => (state = "acknowledged"),
      (error: unknown) => (state = (error as { code: string }).code),
    );
    return () => nextTurn().then(() => state);
  };
  return { writes, start, nodes, topology };
}

for (const [level, required] of [
  ["one", 1],
  ["quorum", 2],
  ["all", 3],
] as const) {
  test(`consistency ${level} is acknowledged at ${required} of 3 copies`, async () => {
    const { writes, start } = setUp(5, { consistency_level: level });
    const state = start();
    for (const write of writes.slice(0, required)) {
      assert.equal(await state(), "pending");
      write.resolve();
    }
    assert.deepEqual([await state(), writes.length], ["acknowledged", 3]);
  });
}

test("a spare member takes a failed copy, and too few copies fail the write", async () => {
  for (const [failure, code] of [
    [new Error("down"), "storage-unavailable"],
    [diskFull(), "insufficient-storage"],
  ] as const) {
    const { writes, start } = setUp(4, {});
    const state = start();
    writes[0]?.resolve();
    for (const write of writes.slice(1)) write.reject(failure);
    assert.deepEqual([await state(), new Set(writes.map(({ nodeId }) => nodeId)).size], ["pending", 4]);
    writes[3]?.reject(failure);
    assert.equal(await state(), code);
  }
});

test("a member that lags gets only the writes that need it, until it catches up", async () => {
  const { writes, start } = setUp(3, {});
  const toSlow = () => writes.filter(({ nodeId }) => nodeId === "m0");
  const writeOne = async (): Promise<void> => {
    const state = start();
    for (const write of writes) if (write.nodeId !== "m0") write.resolve();
    assert.equal(await state(), "acknowledged");
  };
  for (let count = 0; count < 20; count += 1) await writeOne();
  assert.equal(toSlow().length, 5);
  const needsIt = start();
  writes.at(-1)?.reject(new Error("down"));
  writes.at(-2)?.resolve();
  assert.deepEqual([await needsIt(), toSlow().length], ["pending", 6]);
  for (const write of toSlow()) write.resolve();
  await nextTurn();
  await writeOne();
  assert.deepEqual([await needsIt(), toSlow().length], ["acknowledged", 7]);
});

test("a new member takes copies only for itself", () => {
  const { nodes, topology } = setUp(5, {});
  const ids = Array.from({ length: 200 }, (_, index) => `${index}`);
  const owners = () => ids.map((id) => topology.owners(id).map(({ nodeId }) => nodeId));
  const before = owners();
  nodes.push({ nodeId: "new", isMember: true, isReachable: true, apiUrl: "", region: undefined });
  const gained = owners().flatMap((after, index) => after.filter((nodeId) => before[index]?.includes(nodeId) !== true));
  assert.deepEqual(new Set(gained), new Set(["new"]));
  assert.ok(gained.length > 70 && gained.length < 130, `${gained.length} of 600 copies moved`);
});
