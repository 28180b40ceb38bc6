import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import { getPublicPasswordId } from "@quorumkit/schema/internal/backup-password.ts";
import type { ListedMember, NodeApi } from "../cluster/node-api.ts";
import type { Properties } from "../core/handler.ts";
import type { ReadyResponse } from "../node/ready.ts";
import { membersReady, type MembersReadyDeps } from "./members-ready.ts";
import type { WithNodes } from "./members.ts";
import { FakeKubernetes, podObject, testContext, type PodOptions } from "./testing/fake-kubernetes.ts";

const ids = ["orders-1", "orders-2", "orders-3"];
const setPath = "/apis/apps/v1/namespaces/default/statefulsets/orders";

let kubernetes: FakeKubernetes;
let responses: Map<string, Partial<ReadyResponse>>;
/** The voters that have no pod. */
let surplus: ListedMember[];
let { context, lines } = testContext();

const api: NodeApi = {
  ready: ({ id }) => {
    const own = responses.get(id);
    const usual = { ready: true, nodeId: id, reasons: [], waitingForMembers: false, checksum: "x" };
    const rest = { generation: 1, lastReload: undefined, version: "" };
    return Promise.resolve(own === undefined ? undefined : { ...usual, ...rest, ...own });
  },
  view: () =>
    Promise.resolve({
      clusterId: "c1",
      leader: "orders-1",
      members: [...ids.map((id) => ({ id, voter: true })), ...surplus],
    }),
  remove: (_via, id) => {
    surplus = surplus.filter((member) => member.id !== id);
    return Promise.resolve(undefined);
  },
  transfer: () => assert.fail("the leadership does not move"),
};

const withNodes: WithNodes = (_kubernetes, _namespace, members, work) =>
  work(members.map(({ id, checksum }) => ({ id, address: "http://127.0.0.1:4711", checksum })));

const deps: MembersReadyDeps = {
  connect: () => Promise.resolve(kubernetes),
  withNodes,
  api: () => api,
  timings: { pollMs: 5, reportMs: 20, stuckMs: 40, configSyncMs: 60_000, failingMs: 30 },
};
const handler = membersReady(deps);
/** Does not give up early. */
const longGraceHandler = membersReady({ ...deps, timings: { ...deps.timings, stuckMs: 60_000 } });

function inputs(more: Properties = {}): Properties {
  return {
    connection: {},
    namespace: "default",
    statefulSet: "orders",
    cluster: "orders",
    rolls: "a",
    nodes: ids.map((id) => ({ id, port: 8080, secure: false, checksum: "x" })),
    volumes: [],
    joinToken: "t".repeat(48),
    readyTimeout: "60s",
    ...more,
  };
}

function pod(id: string, parts: PodOptions = {}): void {
  kubernetes.objects.set(`/api/v1/namespaces/default/pods/${id}`, podObject(id, parts));
}

function statefulSet(status: object = {}, generation = 2, type = "RollingUpdate"): void {
  const all = { observedGeneration: 2, replicas: 3, readyReplicas: 3, updatedReplicas: 3, updateRevision: "r1" };
  kubernetes.objects.set(setPath, {
    metadata: { name: "orders", uid: "s1", generation },
    spec: { replicas: 3, updateStrategy: { type } },
    status: { ...all, ...status },
  });
}

const runningNode = { containerStatuses: [{ name: "node", restartCount: 0, state: { running: {} } }] };

const noImage: PodOptions = {
  ready: false,
  status: {
    phase: "Pending",
    containerStatuses: [
      { name: "node", restartCount: 0, state: { waiting: { reason: "ImagePullBackOff", message: "Back-off" } } },
    ],
  },
};

function crashed(restartCount: number, exitCode = 78, message = "quorumkit-node: api.port: no"): PodOptions {
  const lastState = { terminated: { exitCode, message, reason: "Error" } };
  const state = { waiting: { reason: "CrashLoopBackOff" } };
  return { ready: false, status: { containerStatuses: [{ name: "node", restartCount, state, lastState }] } };
}

beforeEach(() => {
  kubernetes = new FakeKubernetes();
  surplus = [];
  responses = new Map(ids.map((id) => [id, {}]));
  ({ context, lines } = testContext());
  statefulSet();
  for (const id of ids) pod(id);
});

describe("possible", () => {
  test("until all members form one cluster", async () => {
    const { id, state } = await handler.create(context, inputs());
    assert.deepEqual([id, state["clusterId"]], ["default/orders", "c1"]);
  });

  test("until Kubernetes has observed the change and the rollout is complete", async () => {
    let polls = 0;
    statefulSet({}, 3);
    kubernetes.onGet = (path) => {
      if (path !== setPath) return;
      polls += 1;
      if (polls === 2) statefulSet({ observedGeneration: 3, updateRevision: "r2" }, 3);
      if (polls === 4) for (const id of ids) pod(id, { revision: "r2" });
    };
    await handler.update(context, "id", {}, inputs());
    assert.equal(polls, 4);
  });

  test("and logs what it is waiting for", async () => {
    let polls = 0;
    pod("orders-2", { revision: "r0" });
    pod("orders-3", noImage);
    kubernetes.onGet = (path) => {
      polls += path === setPath ? 1 : 0;
      if (lines.length > 0) for (const id of ids) pod(id);
    };
    await longGraceHandler.update(context, "id", {}, inputs());
    assert.deepEqual(lines, [
      "info: waiting: orders-3: ImagePullBackOff: Back-off (image quorumkit/node:9); orders-2: its pod has not been replaced yet",
    ]);
    assert.ok(polls > 1);
  });

  test("and reports the node's own reasons", async () => {
    pod("orders-2", { ready: false });
    responses.set("orders-2", { ready: false, reasons: ["the store is not open"] });
    const wait = handler.update(context, "id", {}, inputs({ readyTimeout: "50ms" }));
    await assert.rejects(
      wait,
      /^Error: the members of orders did not form a healthy cluster within 50ms of their last progress \(target\.kubernetes\.start_timeout\):\norders-2: not ready: the store is not open\nFix: /,
    );
  });

  test("until every member has loaded a new backup password, and every location has it", async () => {
    const news = inputs({ backupPassword: "new", readyTimeout: "40ms" });
    const update = () => handler.update(context, "id", { backupPassword: "old" }, news);
    const backupPasswordId = getPublicPasswordId("new", String(news["joinToken"])) ?? assert.fail();
    for (const id of ids) responses.set(id, { backupPasswordId: id === "orders-2" ? "00000000" : backupPasswordId });
    await assert.rejects(update(), /:\norders-2 has not loaded the new backup password yet\nFix/);
    responses.set("orders-2", {
      backupPasswordId,
      pendingRotations: ["backup password: waiting for the copy offsite"],
    });
    await assert.rejects(update(), /the copy offsite/);
    responses.set("orders-2", { backupPasswordId });
    await update();
  });

  test("beyond the timeout while a restore makes progress, but not while it keeps starting over", async (t) => {
    t.mock.timers.enable({ apis: ["Date"] });
    const restore = (counts: number[]): Promise<unknown> => {
      kubernetes.onGet = (path) => {
        if (path !== setPath) return;
        t.mock.timers.tick(40_000);
        const keys = counts.shift();
        pod("orders-1", { ready: keys === undefined });
        responses.set("orders-1", keys === undefined ? {} : { ready: false, progress: { keys } });
      };
      return handler.update(context, "id", {}, inputs());
    };
    await restore([1, 2, 3, 4]);
    assert.ok(lines.includes("info: progress: 4 keys"));
    await assert.rejects(restore([3, 1, 2, 3]), /within 60s of their last progress/);
  });

  test("for the gateways that Pulumi does not await", async () => {
    const metadata = { name: "orders-gateway", uid: "g1", annotations: { "pulumi.com/skipAwait": "true" } };
    const status = { updatedReplicas: 2, readyReplicas: 1 };
    kubernetes.objects.set(`${setPath}-gateway`, { metadata, spec: { replicas: 2 }, status });
    await assert.rejects(handler.create(context, inputs({ readyTimeout: "20ms" })), /1 of 2 gateways are ready/);
    status.readyReplicas = 2;
    await handler.create(context, inputs());
  });

  test("for a config, after triggering the kubelet to sync it", async () => {
    responses.set("orders-2", { checksum: "old" });
    const wait = handler.update(context, "id", {}, inputs({ readyTimeout: "40ms" }));
    await assert.rejects(wait, /orders-2 is not running the desired config/);
    const [[path, part] = ["", {}], ...others] = kubernetes.patches;
    assert.equal(path, "/api/v1/namespaces/default/pods/orders-2");
    assert.match(JSON.stringify(part), /^{"metadata":{"annotations":{"quorumkit\.io\/config-nudge":"2/);
    assert.deepEqual(others, []);
  });

  test("for an unschedulable pod only while an autoscaler adds a Kubernetes node for it", async () => {
    const unschedulable = { type: "PodScheduled", status: "False", reason: "Unschedulable", message: "no nodes" };
    pod("orders-3", { status: { phase: "Pending", conditions: [unschedulable] } });
    const noGraceHandler = membersReady({ ...deps, timings: { ...deps.timings, stuckMs: 0 } });
    await assert.rejects(noGraceHandler.create(context, inputs()), /orders-3: Pending: no nodes/);
    kubernetes.objects.set("/api/v1/namespaces/default/events", { items: [{ type: "Normal", reason: "Nominated" }] });
    let polls = 0;
    kubernetes.onGet = (path) => {
      if (path === setPath && (polls += 1) === 4) pod("orders-3");
    };
    assert.equal((await noGraceHandler.create(context, inputs())).id, "default/orders");
  });

  test("and reports why the StatefulSet cannot create a pod", async () => {
    kubernetes.objects.delete("/api/v1/namespaces/default/pods/orders-3");
    kubernetes.objects.set("/api/v1/namespaces/default/events", {
      items: [
        { reason: "FailedCreate", message: "exceeded quota", lastTimestamp: "2026-11-21T08:00:01Z" },
        { reason: "Old", message: "no", lastTimestamp: "2026-11-21T08:00:00Z" },
      ],
    });
    const wait = handler.update(context, "id", {}, inputs({ readyTimeout: "20ms" }));
    await assert.rejects(wait, /orders-3: its pod does not exist yet: FailedCreate: exceeded quota/);
  });
});

describe("with the OnDelete strategy", () => {
  /** Recreates deleted pods at the newest revision. `started` determines whether they become ready. */
  function simulateReplacement(started: (id: string) => boolean = () => true): void {
    statefulSet({ updateRevision: "r2", availableReplicas: 3 }, 2, "OnDelete");
    kubernetes.onRemove = (path) => {
      const id = path.split("/").at(-1) ?? "";
      pod(id, started(id) ? { revision: "r2", uid: "new" } : { ...noImage, revision: "r2", uid: "new" });
    };
  }
  const removed = () => kubernetes.removed.map((path) => path.replace(/.*\//, ""));

  test("replaces pods one at a time, the leader last", async () => {
    simulateReplacement();
    await handler.update(context, "id", {}, inputs());
    assert.deepEqual(removed(), ["orders-3 uid-orders-3", "orders-2 uid-orders-2", "orders-1 uid-orders-1"]);
    const replaced = lines.filter((line) => line.startsWith("info: replacing pod"));
    assert.deepEqual(replaced, [
      "info: replacing pod orders-3",
      "info: replacing pod orders-2",
      "info: replacing pod orders-1",
    ]);
  });

  test("replaces the pod of a removed member once, so that it reads its new admission", async () => {
    simulateReplacement();
    for (const id of ids) pod(id, { revision: "r2", ...(id === "orders-3" && { ready: false, status: runningNode }) });
    responses.set("orders-3", { ready: false, reasons: ["orders-3 was removed from cluster orders"] });
    await assert.rejects(handler.update(context, "id", {}, inputs({ readyTimeout: "1s" })), /was removed from cluster/);
    assert.deepEqual(removed(), ["orders-3 uid-orders-3"]);
  });

  test("stops if a replaced pod does not come back", async () => {
    simulateReplacement((id) => id !== "orders-3");
    await assert.rejects(
      handler.update(context, "id", {}, inputs()),
      /orders-3: ImagePullBackOff.*still serving: orders-1, orders-2/s,
    );
    assert.deepEqual(removed(), ["orders-3 uid-orders-3"]);
  });

  test("stops if a pod has not been ready for long enough", async () => {
    simulateReplacement();
    statefulSet({ updateRevision: "r2", availableReplicas: 2 }, 2, "OnDelete");
    await assert.rejects(handler.update(context, "id", {}, inputs({ readyTimeout: "40ms" })));
    assert.deepEqual(removed(), []);
  });

  test("replaces a standalone node only once all new members wait for it", async () => {
    statefulSet({ updateRevision: "r2", availableReplicas: 1 }, 2, "OnDelete");
    const waiting = { ready: false, waitingForMembers: true };
    responses = new Map<string, Partial<ReadyResponse>>()
      .set("orders-1", { standalone: true })
      .set("orders-2", waiting);
    for (const id of ids.slice(1)) pod(id, { revision: "r2", ready: false, status: runningNode });
    await assert.rejects(handler.update(context, "id", {}, inputs({ readyTimeout: "80ms" })));
    assert.deepEqual(removed(), []);

    responses.set("orders-3", waiting);
    kubernetes.onRemove = () => {
      responses = new Map(ids.map((id) => [id, {}]));
      for (const id of ids) pod(id, { revision: "r2" });
    };
    await handler.update(context, "id", {}, inputs());
    assert.deepEqual(removed(), ["orders-1 uid-orders-1"]);
  });

  test("applies the timeout to each pod", async (t) => {
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
    simulateReplacement();
    let polls = 0;
    kubernetes.onGet = (path) => {
      if (path !== setPath) return;
      polls += 1;
      t.mock.timers.tick(20);
      // Each pod uses most of the timeout.
      statefulSet({ updateRevision: "r2", availableReplicas: polls % 6 === 0 ? 3 : 2 }, 2, "OnDelete");
    };
    await handler.update(context, "id", {}, inputs({ readyTimeout: "150ms" }));
    assert.equal(removed().length, 3);
  });

  test("replaces all pods if none has been ready for a long time", async () => {
    simulateReplacement();
    for (const id of ids) pod(id, { ready: false, status: runningNode });
    responses.clear();
    kubernetes.onRemove = (path) => {
      const id = path.split("/").at(-1) ?? "";
      pod(id, { revision: "r2" });
      responses.set(id, {});
    };
    await handler.update(context, "id", {}, inputs());
    assert.deepEqual(removed().length, 3);
  });
});

describe("a redeployment over the volumes of more members", () => {
  const left = (more: Partial<ListedMember>): ListedMember[] =>
    ["orders-4", "orders-5"].map((id) => ({ id, voter: true, unreachable: true, addedByApi: false, ...more }));

  test("removes the voters that no longer exist", async () => {
    surplus = left({});
    await handler.create(context, inputs());
    assert.deepEqual(lines, ["info: removed member orders-5", "info: removed member orders-4"]);
  });

  test("fails and names them if their volumes may have the only copies", async () => {
    surplus = left({ redundancy: { missingCopies: null, acceptsWrites: true } });
    await assert.rejects(
      handler.create(context, inputs()),
      /^Error: orders-4 is a voter, .* only copies .*; orders-5 is/,
    );
    assert.equal(surplus.length, 2);
  });
});

test("reports an unreachable Kubernetes node, with the fix", async () => {
  pod("orders-2", { ready: false });
  const object = kubernetes.objects.get("/api/v1/namespaces/default/pods/orders-2") as { spec: { nodeName?: string } };
  object.spec.nodeName = "worker-2";
  const since = "2026-11-21T08:00:00Z";
  const conditions = [{ type: "Ready", status: "Unknown", lastTransitionTime: since }];
  kubernetes.objects.set("/api/v1/nodes/worker-2", { status: { conditions } });
  const wait = handler.update(context, "id", {}, inputs());
  await assert.rejects(
    wait,
    /orders-2: its Kubernetes node worker-2 has been NotReady since 2026-11-21T08:00:00Z.*out-of-service/,
  );
});

test("warns if losing one Kubernetes node would lose the quorum", async () => {
  for (const [index, id] of ids.entries()) {
    const object = kubernetes.objects.get(`/api/v1/namespaces/default/pods/${id}`) as { spec: { nodeName?: string } };
    object.spec.nodeName = index === 0 ? "worker-1" : "worker-2";
  }
  await handler.create(context, inputs());
  assert.match(
    lines.join(),
    /^warning: orders-2 and orders-3 run on the same Kubernetes node, worker-2: if that node fails, the cluster loses its quorum/,
  );
});

test("deletes files that no pod references and keeps the others", async () => {
  const list = (...names: string[]) => ({ items: names.map((name) => ({ metadata: { name } })) });
  const folder = "/api/v1/namespaces/default";
  kubernetes.objects.set(
    `${folder}/configmaps`,
    list("orders-config", "orders-config-0123456789", "orders-config-abcdefabcd"),
  );
  kubernetes.objects.set(`${folder}/secrets`, list("orders-credentials", "orders-secret-0123456789"));
  const volumes = [{ configMap: { name: "orders-config-abcdefabcd" } }];
  kubernetes.objects.set(`${folder}/pods`, { items: [{ spec: { volumes } }] });
  await handler.create(context, inputs());
  assert.deepEqual(kubernetes.removed, [
    `${folder}/configmaps/orders-config-0123456789`,
    `${folder}/secrets/orders-secret-0123456789`,
  ]);
});

describe("fails early", () => {
  test("if an image cannot be pulled, and reports that the old pods still serve", async () => {
    pod("orders-1", { revision: "r0" });
    pod("orders-2", { revision: "r0" });
    pod("orders-3", noImage);
    await assert.rejects(
      handler.update(context, "id", {}, inputs()),
      /^Error: the members of orders cannot become ready without intervention:\norders-3: ImagePullBackOff: Back-off \(image quorumkit\/node:9\)\norders-1: .*not been replaced yet\norders-2: .*not been replaced yet\nThe old pods are still serving: orders-1, orders-2\..*\nFix: /,
    );
  });

  test("if a node created during the wait cannot use its config", async () => {
    kubernetes.objects.delete("/api/v1/namespaces/default/pods/orders-3");
    let polls = 0;
    kubernetes.onGet = (path) => {
      polls += path === setPath ? 1 : 0;
      if (polls === 2) pod("orders-3", crashed(1));
    };
    await assert.rejects(
      handler.create(context, inputs()),
      /orders-3: CrashLoopBackOff: .*78, 1 restarts: quorumkit-node: api\.port: no/,
    );
  });

  test("but not because of earlier failures", async () => {
    pod("orders-3", crashed(4));
    let polls = 0;
    kubernetes.onGet = (path) => {
      polls += path === setPath ? 1 : 0;
      if (polls === 4) pod("orders-3");
    };
    await longGraceHandler.update(context, "id", {}, inputs());
    assert.ok(polls >= 4);
  });

  test("with the log of a node that left no termination message", async () => {
    pod("orders-3", crashed(1, 1, ""));
    kubernetes.logs.set(
      "/api/v1/namespaces/default/pods/orders-3/log?container=node&tailLines=10&previous=true",
      "first\nout of memory\n",
    );
    const wait = handler.update(context, "id", {}, inputs({ readyTimeout: "20ms" }));
    await assert.rejects(wait, /exited with code 1, 1 restarts: first\nout of memory/);
  });

  test("if the connection points to a different Kubernetes cluster", async () => {
    const update = (more: Properties) => handler.update(context, "id", {}, inputs(more));
    await update({ statefulSetUid: "s1" });
    await assert.rejects(
      update({ statefulSetUid: "s2" }),
      /the StatefulSet default\/orders was not found in the cluster of target\.kubernetes\.context \(test\); a different StatefulSet has that name \(UID s1, expected s2\)\. Fix: /,
    );
    kubernetes.objects.delete(setPath);
    await assert.rejects(update({}), /was not found in the cluster of target\.kubernetes\.context \(test\)\. Fix: /);
  });
});

describe("preview", () => {
  const state = () => ({ ...inputs(), clusterId: "c1" });

  test("reports no diff if only the timeout changed", async () => {
    const none = { changes: [], notes: [] };
    assert.deepEqual(await handler.diff(context, "id", state(), inputs({ readyTimeout: "9m" })), none);
  });

  test("finds the new cluster ID after a restore, and the update records it", async () => {
    const old = { ...state(), clusterId: "before-the-restore" };
    const { changes } = await handler.diff(context, "id", old, inputs());
    assert.deepEqual(changes, [{ path: "clusterId", kind: "update", input: false }]);
    assert.equal((await handler.update(context, "id", old, inputs()))["clusterId"], "c1");
  });

  test("waits for pods that will be recreated", async () => {
    const { changes } = await handler.diff(context, "id", state(), inputs({ rolls: "b" }));
    assert.deepEqual(changes, [{ path: "rolls", kind: "update", input: true }]);
    assert.deepEqual(handler.predictOutputs?.(state(), inputs({ rolls: "b" })), { clusterId: "c1" });
  });

  test("detects an unhealthy pod and a missing StatefulSet", async () => {
    pod("orders-2", crashed(7));
    const { changes, notes } = await handler.diff(context, "id", state(), inputs());
    assert.deepEqual(changes, [{ path: "clusterId", kind: "update", input: false }]);
    assert.match(notes.join(), /^waits for the members to become healthy: orders-2: CrashLoopBackOff/);
    assert.deepEqual(kubernetes.patches, []);
    kubernetes.objects.delete(setPath);
    assert.match(
      (await handler.diff(context, "id", state(), inputs())).notes.join(),
      /was not found in the cluster of/,
    );
  });
});

test("the join token and the backup password are secret", () => {
  assert.deepEqual(handler.secrets, ["joinToken", "backupPassword"]);
});

for (const [redundancy, reason] of [
  [{ missingCopies: 308, acceptsWrites: true }, "is missing 308 copies"],
  [{ missingCopies: 0, acceptsWrites: false }, "does not accept writes"],
] as const) {
  test(`replaces no pod while the previous member ${reason}`, async (t) => {
    const remove = t.mock.method(kubernetes, "remove");
    statefulSet({ availableReplicas: 3 }, 2, "OnDelete");
    for (const id of ["orders-1", "orders-2"]) pod(id, { revision: "r0" });
    pod("orders-3", { ready: redundancy.missingCopies === 0, status: runningNode });
    responses.set("orders-3", { redundancy });
    await assert.rejects(
      handler.update(context, "id", {}, inputs({ readyTimeout: "50ms" })),
      new RegExp(`cannot restart orders-2: orders-3 ${reason}`),
    );
    assert.equal(remove.mock.callCount(), 0);
  });
}

test("the volume check fails if a PVC cannot be read, and warns if only its storage class cannot", async () => {
  const path = "/api/v1/namespaces/default/persistentvolumeclaims/data-orders-1";
  kubernetes.objects.set(path, { spec: { storageClassName: "standard", resources: { requests: { storage: "1Gi" } } } });
  const news = inputs({ volumes: [{ name: "data", size: "2Gi", option: "resources.requests.storage" }] });
  kubernetes.forbidden.add("/apis/storage.k8s.io/v1/storageclasses/standard");
  assert.deepEqual(await handler.check?.(context, inputs(), news), []);
  assert.deepEqual(lines, ["warning: this user may not check whether storage class standard allows expansion"]);
  kubernetes.forbidden.add(path);
  await assert.rejects(async () => handler.check?.(context, inputs(), news), /you may not/);
});
