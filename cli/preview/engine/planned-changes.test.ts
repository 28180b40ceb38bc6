import assert from "node:assert/strict";
import { test } from "node:test";
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { rejectionNotePrefix } from "../../../components/provider/core/handler.ts";
import { unknownValue } from "../../../components/provider/core/values.ts";
import { impactPrefixes } from "../../../components/provider/node/on-change.ts";
import type { Verdict } from "../report.ts";
import { evaluateEvents } from "./planned-changes.ts";
import { diagnostic, secret, step, buildUrn } from "./testing/events.ts";

const cluster = "quorumkit:local-cluster:LocalCluster";
const node = `${cluster}$quorumkit:host:NodeProcess`;
const config = (id: string, port = 8080) => ({
  config: { node: { id, role: "member" }, cluster: { name: "shop" }, api: { port } },
});

/** Returns the events of three nodes that are set to this port. */
function nodes(port: number): EngineEvent[] {
  const onChange = port === 8080 ? {} : { onChange: { "api.port": "rolling, restarts the node" } };
  return ["a", "b", "c"].map((id) =>
    step({
      op: port === 8080 ? "same" : "update",
      types: node,
      name: id,
      old: config(id),
      new: { ...config(id, port), ...onChange },
      diff: port === 8080 ? {} : { "config.api.port": true },
    }),
  );
}

const retained = { retainOnDelete: true };
const compose = "quorumkit:compose:ComposeCluster";
const volume = {
  op: "delete",
  types: `${compose}$docker:index/volume:Volume`,
  name: "shop-a-data",
  old: { name: "a-data" },
};
const database = { types: "aws:rds/instance:Instance", name: "orders", old: {}, new: {} };
const disposable = { types: node, name: "d", old: { ...config("d"), keepData: false, dataDirectory: "/srv/d" } };

/** The events of a delete-before-replace. */
const replacement = (resource: Omit<Parameters<typeof step>[0], "op">) =>
  ["delete-replaced", "replace", "create-replacement"].map((op) => step({ new: {}, ...resource, op }));

/** Nodes in containers. `events` returns the events of each container. */
function containers(ids: string[], events: (id: string) => EngineEvent[], inputs = config): EngineEvent[] {
  const file = (id: string) => ({ types: `${compose}$quorumkit:host:NodeConfigFile`, name: `shop-${id}-config` });
  return ids.flatMap((id) => [step({ op: "same", ...file(id), old: inputs(id), new: inputs(id) }), ...events(id)]);
}
const container = (name: string) => ({
  types: `${compose}$docker:index/container:Container`,
  name: `shop-${name}`,
  old: {},
});
const newImage = (id: string) => replacement({ ...container(id), diff: { image: true } });

const onKubernetes = (type: string, name: string) => ({
  types: `quorumkit:kubernetes:KubernetesCluster$${type}`,
  name: `shop-${name}`,
});
const set = {
  ...onKubernetes("kubernetes:apps/v1:StatefulSet", "nodes"),
  old: { spec: secret() },
  new: { spec: secret() },
};

/** The members of a deployed Kubernetes stack, where `rolls` is a secret. */
function members(op: string, onChange: Record<string, string> = {}, diff: Record<string, boolean> = {}): EngineEvent {
  const inputs = { ...config("a"), nodes: [{ id: "a" }, { id: "b" }, { id: "c" }] };
  const resource = onKubernetes("quorumkit:kubernetes:MembersBefore", "before");
  return step({
    op,
    ...resource,
    old: { ...inputs, rolls: secret() },
    new: { ...inputs, rolls: secret(), onChange },
    diff,
  });
}

const cases: [string, EngineEvent[], Verdict, RegExp][] = [
  ["nothing", nodes(8080), "nothing", /^$/],
  ["another port", nodes(9090), "rolls-nodes", /a, b and c restart one at a time.*api\.port changes/],
  ["a deleted volume", [step(volume)], "deletes-data", /^This data will be deleted: Docker volume a-data\.$/],
  ["a retained volume", [step({ ...volume, was: retained })], "hot", /^Only supporting resources/],
  [
    "a retained volume that is replaced",
    replacement({ ...volume, was: retained }),
    "unknown",
    /replaced with empty ones/,
  ],
  ["a pending deletion of a volume", [step({ ...volume, op: "delete-replaced" })], "deletes-data", /a-data/],
  [
    "a pending deletion beside a replacement of the same name",
    [step({ ...volume, op: "replace", was: { ...retained, id: "new" } }), step({ ...volume, op: "delete-replaced" })],
    "unknown",
    /^This data will be deleted: Docker volume a-data\. /,
  ],
  [
    "a deletion that is left to another resource",
    [step({ ...volume, was: { deletedWith: buildUrn("a:b:C", "host") } })],
    "unknown",
    /deleted with host/,
  ],
  [
    "a node without keep_data that leaves",
    [...nodes(8080), step({ op: "delete", ...disposable })],
    "deletes-data",
    /\/srv\/d/,
  ],
  [
    "a node without keep_data that is replaced",
    [...nodes(8080), ...replacement(disposable)],
    "deletes-data",
    /\/srv\/d/,
  ],
  [
    "a retained node without keep_data",
    [step({ op: "delete", ...disposable, was: retained })],
    "hot",
    /^d is only removed from the state, and keeps running unmanaged\.$/,
  ],
  [
    "a retained node that is replaced",
    replacement({ ...disposable, was: retained }),
    "unknown",
    /leaves the old one running/,
  ],
  [
    "a volume that loses retainOnDelete",
    [step({ ...volume, op: "same", new: {}, was: retained })],
    "hot",
    /`retainOnDelete` is removed from docker:Volume shop-a-data/,
  ],
  [
    "a resource with a hook",
    [step({ ...container("grafana"), op: "delete", was: { resourceHooks: { BeforeDelete: ["wipe"] } } })],
    "unknown",
    /hooks, which can run any code: docker:Container shop-grafana/,
  ],
  [
    "a node whose secret config is unknown",
    [step({ op: "update", types: node, name: "a", old: config("a"), new: config("a"), diff: { secretConfig: true } })],
    "unknown",
    /^The effect on a is unknown: its config is known only during the update/,
  ],
  [
    "a changed systemd unit",
    [
      step({
        op: "update",
        types: `${cluster}$quorumkit:host:NodeUnit`,
        old: config("a"),
        new: config("a"),
        diff: { memoryMax: true },
      }),
    ],
    "interrupts-writes",
    /memoryMax will change/,
  ],
  ["a new image", containers(["a", "b", "c"], newImage), "rolls-nodes", /the image changes/],
  [
    "a new image with secret configs",
    containers(["a", "b", "c"], newImage, () => ({ config: secret() }) as never),
    "rolls-nodes",
    /the image changes/,
  ],
  [
    "containers that are all deleted first",
    [
      ...["a", "b", "c"].map((id) => step({ op: "delete-replaced", ...container(id) })),
      ...containers(["a", "b", "c"], (id) => replacement(container(id)).slice(1)),
    ],
    "interrupts-writes",
    /a, b and c are stopped at the same time/,
  ],
  [
    "a node that loses its container",
    containers(["a"], (id) => [step({ op: "delete", ...container(id) })]),
    "unknown",
    /docker:Container shop-a/,
  ],
  [
    "Grafana beside a single node",
    containers(["a"], () => replacement(container("grafana"))),
    "hot",
    /^Only supporting/,
  ],
  ["the load balancer", replacement(container("load-balancer")), "interrupts-writes", /cannot reach the cluster/],
  [
    "the kit's EKS cluster",
    [
      step({
        op: "update",
        types: "quorumkit:aws:EksCluster$aws:eks/nodeGroup:NodeGroup",
        name: "shop-a",
        old: {},
        new: {},
      }),
    ],
    "unknown",
    /aws:NodeGroup shop-a/,
  ],
  [
    "a user's database beneath a cluster",
    [step({ ...database, op: "update", types: `${cluster}$${database.types}` })],
    "unknown",
    /not managed by quorumkit/,
  ],
  ["a user's component", [step({ op: "delete", types: "shop:index:Component", old: {} })], "nothing", /^$/],
  ["Kubernetes: no change", [members("same"), step({ op: "same", ...set })], "nothing", /^$/],
  [
    "Kubernetes: a hot option",
    [members("update", { "monitoring.log_level": "hot" })],
    "hot",
    /reload monitoring\.log_level/,
  ],
  ["Kubernetes: new pods", [members("update", {}, { rolls: true })], "rolls-nodes", /the pod template changes/],
  [
    "Kubernetes: a transform of the pod template",
    [members("same"), step({ op: "update", ...set, diff: { "spec.template.spec.priority": true } })],
    "rolls-nodes",
    /the pod template changes/,
  ],
  [
    "Kubernetes: a transform of the replicas",
    [members("same"), step({ op: "update", ...set, diff: { "spec.replicas": true } })],
    "unknown",
    /StatefulSet shop-nodes/,
  ],
  [
    "Kubernetes: a new API port",
    [members("update", { "api.port": "rolling" }, { rolls: true })],
    "interrupts-writes",
    /network policies switch to the new api\.port/,
  ],
  [
    "Kubernetes: new gateway pods",
    [step({ op: "update", ...set, name: "shop-gateways", diff: { "spec.template.spec.priority": true } })],
    "rolls-nodes",
    /^Gateways restart/,
  ],
  [
    "Kubernetes: a new type of the public Service",
    [
      step({
        op: "update",
        ...onKubernetes("kubernetes:core/v1:Service", "public"),
        old: {},
        new: {},
        diff: { "spec.type": true },
      }),
    ],
    "unknown",
    /Service shop-public/,
  ],
  [
    "Kubernetes: a deleted StatefulSet with an unreadable spec",
    [members("delete"), step({ op: "delete", ...set })],
    "unknown",
    /may delete data/,
  ],
  [
    "what an update would refuse",
    [...nodes(9090), diagnostic("info", `${rejectionNotePrefix}port 1 is taken.`, buildUrn(node, "d"))],
    "refused",
    /^In the cluster's current state: port 1 is taken\.$/,
  ],
  [
    "a port that isn't known",
    [
      step({
        op: "update",
        types: cluster,
        name: "shop",
        old: { api: { port: 1 } },
        new: { api: { port: unknownValue } },
      }),
    ],
    "unknown",
    /^api\.port is known only during the update/,
  ],
];

for (const [name, events, verdict, reason] of cases) {
  test(`${name}: ${verdict}`, () => {
    const result = evaluateEvents(events, false);
    assert.equal(result.verdict, verdict, result.reason);
    assert.match(result.reason, reason);
  });
}

/** Every operation of the engine on a resource that is not the kit's, in the sequences that the engine emits. */
const external = { external: true };
const operations: [string, Verdict, Record<string, unknown>?][] = [
  ["same", "nothing"],
  ["create", "unknown"],
  ["update", "unknown"],
  ["delete", "unknown"],
  ["delete", "hot", retained],
  ["create-replacement replace delete-replaced", "unknown"],
  ["delete-replaced", "unknown"],
  ["delete-replaced remove-pending-replace", "unknown"],
  ["remove-pending-replace", "nothing"],
  ["read", "nothing", external],
  ["read", "hot"],
  ["read-replacement replace delete-replaced", "unknown"],
  ["discard", "nothing", external],
  ["create-replacement replace discard-replaced", "unknown", external],
  ["import same", "hot"],
  ["import-replacement replace delete-replaced", "unknown"],
  ["extend-parameterize refresh diff same", "nothing"],
  ["teleport", "unknown"],
  ["constructor", "unknown"],
];

for (const [ops, verdict, was] of operations) {
  test(`${ops}${was === undefined ? "" : ` (${Object.keys(was).join()})`}: ${verdict}`, () => {
    const events = ops.split(" ").map((op) => step({ op, ...database, ...(was && { was }) }));
    assert.equal(evaluateEvents(events, false).verdict, verdict);
  });
}

test("uses the state to determine whether deleting a StatefulSet with a secret spec deletes its volumes", () => {
  const evaluate = (events: EngineEvent[], policy: object) => {
    const spec = secret({ volumeClaimTemplates: [{}], persistentVolumeClaimRetentionPolicy: policy });
    const type = "kubernetes:apps/v1:StatefulSet";
    return evaluateEvents(events, false, [
      { urn: buildUrn(set.types, set.name), id: "id", type, custom: true, inputs: { spec } },
    ]).verdict;
  };
  const deletion = [members("delete"), step({ op: "delete", ...set })];
  assert.equal(evaluate(deletion, { whenDeleted: "Delete" }), "deletes-data");
  assert.equal(evaluate(deletion, { whenDeleted: "Retain" }), "interrupts-writes");
  const scaling = [step({ op: "update", ...set, name: "shop-nodes", diff: { "spec.replicas": true } })];
  const getReason = (whenScaled: string) => {
    const inputs = { spec: secret({ persistentVolumeClaimRetentionPolicy: { whenScaled } }) };
    return evaluateEvents(scaling, false, [{ urn: buildUrn(set.types, set.name), id: "id", type: "", inputs }]).reason;
  };
  assert.match(getReason("Delete"), /^This data will be deleted: the volumes of the pods/);
  assert.doesNotMatch(getReason("Retain"), /deleted/);
});

test("a refresh before a step does not count as a further member", () => {
  const refresh = step({ op: "refresh", types: node, name: "a", old: config("a"), new: config("a") });
  assert.equal(evaluateEvents([refresh, refresh, ...nodes(9090).slice(0, 1)], false).verdict, "interrupts-writes");
});

test("counts the steps of a replacement once", () => {
  const types = "docker:index/container:Container";
  const ops = ["create-replacement", "replace", "delete-replaced"];
  const { resources } = evaluateEvents(
    ops.map((op) => step({ op, types, old: {}, new: {} })),
    true,
  );
  assert.deepEqual(resources, [{ kind: "docker:Container", create: 0, update: 0, replace: 1, delete: 0 }]);
});

test("mentions third-party warnings without their text", () => {
  const { warnings } = evaluateEvents(
    [diagnostic("warning", "password is hunter2"), diagnostic("warning", "of ours", buildUrn(node, "a"))],
    true,
  );
  assert.deepEqual(warnings, ["of ours", "The program logged a warning. Run `pulumi preview` to see it."]);
});

test("shows secret values as hidden", () => {
  const onChange = { "security.admin_token": "hot, reloaded without a restart" };
  const { options } = evaluateEvents(
    [step({ op: "update", types: node, name: "a", old: config("a"), new: { ...config("a"), onChange } })],
    true,
  );
  assert.deepEqual(
    options.map(({ before, after }) => [before, after]),
    [["(hidden)", "(hidden)"]],
  );
});

test("an option that deletes data is reported once, however many nodes warn about it", () => {
  const deletion = "backup.retention is lowered, which deletes older backups.";
  const notes = ["a", "b"].map((id) =>
    diagnostic("warning", `${impactPrefixes["deletes-data"]}${deletion}\n`, buildUrn(node, id)),
  );
  const { verdict, reason, warnings } = evaluateEvents([...nodes(8080), ...notes], false);
  assert.deepEqual([verdict, reason, warnings], ["deletes-data", deletion, []]);
});
