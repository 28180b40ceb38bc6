import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { beforeEach, describe, test } from "node:test";
import type { WithNodes } from "./members.ts";
import { FakeKubernetes, testContext } from "./testing/fake-kubernetes.ts";
import { planGrowth, withGrownSize } from "./volume-growth.ts";
import { parseQuantity, describeVolumes, expandVolumes, checkVolumes } from "./volumes.ts";

const { signal } = new AbortController();
const folder = "/api/v1/namespaces/default/persistentvolumeclaims";

let kubernetes: FakeKubernetes;

function claim(id: string, size: string, capacity = size, conditions: string[] = []): void {
  kubernetes.objects.set(`${folder}/data-${id}`, {
    spec: { storageClassName: "standard", resources: { requests: { storage: size } } },
    status: {
      capacity: { storage: capacity },
      conditions: conditions.map((message) => ({ type: "Resizing", message })),
    },
  });
}

function withSize(size: string, storageClass?: string) {
  const volume = { name: "data", size, option: "resources.requests.storage" };
  return {
    namespace: "default",
    nodes: [{ id: "orders-1" }, { id: "orders-2" }, { id: "orders-3" }],
    volumes: [storageClass === undefined ? volume : { ...volume, storageClass }],
  };
}

beforeEach(() => {
  kubernetes = new FakeKubernetes();
  claim("orders-1", "10Gi");
  claim("orders-2", "20Gi", "10Gi", ["waits for its pod"]);
});

describe("larger volumes", () => {
  test("expands each existing smaller claim and waits for it", async () => {
    const waiting = await expandVolumes(kubernetes, withSize("20Gi"), signal);
    const requests = { storage: "20Gi" };
    assert.deepEqual(kubernetes.patches, [[`${folder}/data-orders-1`, { spec: { resources: { requests } } }]]);
    assert.deepEqual(waiting, [
      "PVC data-orders-1 is being expanded from 10Gi to 20Gi",
      "PVC data-orders-2 is being expanded from 10Gi to 20Gi: waits for its pod",
    ]);
  });

  test("are listed in the preview", async () => {
    assert.deepEqual(await describeVolumes(kubernetes, withSize("20Gi"), signal), [
      "expands PVC data-orders-1 from 10Gi to 20Gi",
    ]);
  });

  test("are rejected if the storage class does not allow expansion", async () => {
    const path = "/apis/storage.k8s.io/v1/storageclasses/standard";
    kubernetes.objects.set(path, { allowVolumeExpansion: true });
    assert.deepEqual(await checkVolumes(kubernetes, withSize("20Gi"), signal), []);
    kubernetes.objects.set(path, {});
    const [problem, ...others] = await checkVolumes(kubernetes, withSize("20Gi"), signal);
    assert.match(
      problem?.reason ?? "",
      /^resources\.requests\.storage: .* standard cannot be expanded from 10Gi to 20Gi .*Fix: set it back to 10Gi/,
    );
    assert.deepEqual(others, []);
  });
});

describe("storage growth", () => {
  const metrics = { port: 9090, secure: false, free: "disk_free", total: "disk_total" };
  const growth = { volume: "data", threshold: 85, factor: 1.25, min: "1Gi", max: "1Ti", metrics };
  const classPath = "/apis/storage.k8s.io/v1/storageclasses/standard";

  /** orders-1 has 10Gi, orders-2 is being expanded, and both report this disk. Without a usage they respond with an error. */
  async function plan(usage: number | undefined, changes: object = {}, gibibytes = 9.8) {
    const total = gibibytes * 2 ** 30;
    await using server = createServer((_request, response) => {
      if (usage === undefined) response.writeHead(503).end();
      else response.end(`# HELP disk_free\ndisk_free ${total * (1 - usage)}\ndisk_total ${total}\n`);
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const withNodes: WithNodes = (_kubernetes, _namespace, members, work) =>
      work(members.map((member) => ({ ...member, address })));
    const { context, lines } = testContext();
    const inputs = { ...withSize("10Gi"), growth: { ...growth, ...changes } };
    return { size: await planGrowth({ ...context, kubernetes, withNodes }, inputs), log: lines.join("\n") };
  }

  beforeEach(() => {
    kubernetes.objects.set(classPath, { allowVolumeExpansion: true });
  });

  test("multiplies the size above the threshold, within min and max", async () => {
    assert.equal((await plan(0.86)).size, "13Gi");
    assert.equal((await plan(0.86, { min: "100Gi" })).size, "100Gi");
    assert.equal((await plan(0.86, { max: "12G" })).size, "12G");
  });

  test("does not apply min below the threshold", async () => {
    assert.deepEqual(await plan(0.84, { min: "100Gi" }), { size: undefined, log: "" });
  });

  test("warns and changes nothing if growing is impossible or would not help", async () => {
    const assertWarns = ({ size, log }: Awaited<ReturnType<typeof plan>>, reason: RegExp) => {
      assert.equal(size, undefined);
      assert.match(log, /^warning: [^\n]+$/);
      assert.match(log, reason);
    };
    assertWarns(await plan(undefined), /usage of orders-1 cannot be read \(status 503\)/);
    assertWarns(await plan(0.9, { metrics: undefined }), /monitoring\.enabled is false/);
    assertWarns(await plan(0.9, { max: "10Gi" }), /reached the maximum of 10Gi/);
    assertWarns(await plan(0.9, {}, 500), /has 500\.0Gi instead of 10Gi/);
    kubernetes.objects.set(classPath, {});
    assertWarns(await plan(0.9), /does not allow expansion/);
  });

  test("applies the grown size unless the spec has a larger one", () => {
    const sizeWith = (size: string) => withGrownSize({ ...withSize(size), growth, grownSize: "13Gi" }).volumes[0]?.size;
    assert.deepEqual(["10Gi", "20Gi"].map(sizeWith), ["13Gi", "20Gi"]);
  });
});

test("smaller volumes change nothing", async () => {
  assert.deepEqual(await expandVolumes(kubernetes, withSize("5Gi"), signal), []);
  assert.deepEqual(await checkVolumes(kubernetes, withSize("5Gi"), signal), []);
  assert.deepEqual(kubernetes.patches, []);
});

test("rejects a different storage class once for all volumes", async () => {
  const problems = await checkVolumes(kubernetes, withSize("10Gi", "fast"), signal);
  assert.deepEqual(
    problems.map(({ reason }) => reason),
    [
      "target.kubernetes.storage_class: the members' PVCs use storage class standard, which cannot change to fast. Fix: set it back to standard, or move the data to a new stack (docs/move.md)",
    ],
  );
  assert.deepEqual(await checkVolumes(kubernetes, withSize("10Gi", "standard"), signal), []);
});

test("parses Kubernetes quantities", () => {
  const quantities: [string, number][] = [
    ["1Gi", 2 ** 30],
    ["1.5Ki", 1_536],
    ["2k", 2_000],
    ["3G", 3e9],
    ["1e3", 1_000],
    ["10737418240", 10_737_418_240],
  ];
  for (const [text, bytes] of quantities) assert.equal(parseQuantity(text), bytes, text);
});
