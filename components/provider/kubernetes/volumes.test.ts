import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import { FakeKubernetes } from "./testing/fake-kubernetes.ts";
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
      "target.kubernetes.storage_class: the members' PVCs use storage class standard, which cannot change to fast. Fix: set it back to standard",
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
