import assert from "node:assert/strict";
import { test } from "node:test";
import { backup, balancers, FakeNamespace, members } from "../testing/fake-namespace.ts";

/** A namespace with three members and two load balancers of 1Gi each, and a backup job of 256Mi. */
function withQuota(resource: string, hard: string, used: string, spec: object = {}): FakeNamespace {
  const namespace = new FakeNamespace(members(), balancers(), backup());
  const status = { hard: { [resource]: hard }, used: { [resource]: used } };
  namespace.setList("resourcequotas", { metadata: { name: "team" }, spec, status });
  return namespace;
}

function exceed(namespace: FakeNamespace, requested: string): FakeNamespace {
  namespace.reject(`exceeded quota: team, requested: ${requested}, used: …, limited: …`);
  return namespace;
}

test("a full quota allows an update without changes, a rolling update of the members and a scale-down", async () => {
  const namespace = exceed(withQuota("pods", "5", "5"), "pods=1");
  for (const change of [{}, { image: "node:2" }, { replicas: 1, memory: "2Gi" }]) {
    assert.deepEqual(await namespace.check([members(change), balancers(), backup(change)]), []);
  }
  assert.equal(
    namespace.warnings[0],
    "warning: ResourceQuota team in namespace orders allows pods=5, of which 5 is in use, so the pods of CronJob orders-backup cannot start. Fix: raise it to 6",
  );
});

test("growth must fit together with the backup job", async () => {
  const grown = [members({ replicas: 5 }), balancers(), backup()];
  assert.deepEqual(await withQuota("limits.memory", "7Gi", "5Gi").check(grown), [
    "ResourceQuota team in namespace orders allows limits.memory=7Gi, of which 5Gi is in use, and the update needs more: " +
      "2Gi for pods orders-1 to orders-5, 256Mi for the pods of CronJob orders-backup. " +
      "Fix: raise it to 7424Mi, or lower resources, members, gateways or target.kubernetes.balancers",
  ]);
  assert.deepEqual(await withQuota("limits.memory", "7424Mi", "5Gi").check(grown), []);
  assert.match((await withQuota("cpu", "3900m", "2500m").check(grown)).join(), /raise it to 4,/);
});

test("larger pods need the difference for every member, less what a scale-down frees", async () => {
  const namespace = withQuota("limits.memory", "6Gi", "5Gi");
  assert.match((await namespace.check([members({ memory: "1536Mi" })])).join(), /needs more: 1536Mi for pods/);
  assert.deepEqual(await namespace.check([members({ memory: "4Gi", replicas: 1 })]), []);
});

test("new members cannot use what smaller old members free only later", async () => {
  const errors = await withQuota("limits.memory", "5Gi", "5Gi").check([members({ memory: "512Mi", replicas: 5 })]);
  assert.match(errors.join(), /needs more: 1Gi for pods/);
});

test("a Deployment that changes needs its surge pod", async () => {
  const changed = [members(), balancers({ image: "balancer:2" }), backup()];
  assert.match((await withQuota("count/pods", "5", "5").check(changed)).join(), /1 for the pods of Deployment/);
  assert.deepEqual(await withQuota("count/pods", "6", "5").check(changed), []);
});

test("a quota below the current use blocks a rolling update, unless the first new pod brings the use below it", async () => {
  const namespace = withQuota("limits.memory", "4608Mi", "5Gi");
  assert.deepEqual(await namespace.check([members()]), []);
  assert.match(
    (await namespace.check([members({ rolls: "b" })])).join(),
    /pods orders-1 to orders-3 could not be recreated/,
  );
  assert.deepEqual(await namespace.check([members({ memory: "512Mi" })]), []);
});

test("a LimitRange that was added later counts for the recreated pods", async () => {
  const namespace = exceed(withQuota("limits.cpu", "2", "0"), "pods=1");
  namespace.setList("limitranges", { spec: { limits: [{ type: "Container", default: { cpu: "1" } }] } });
  assert.match((await namespace.check([members({ rolls: "b" })])).join(), /needs more: 3 for pods/);
});

test("injected sidecars count, whether they run already or are new", async () => {
  const proxy = { name: "proxy", image: "proxy:1", resources: { limits: { memory: "128Mi" } } };
  const meshed = exceed(withQuota("limits.memory", "7Gi", "5Gi"), "pods=1");
  meshed.deploy(members(), { injected: [proxy] });
  assert.match((await meshed.check([members({ replicas: 5 })])).join(), /needs more: 2304Mi for pods/);

  const full = exceed(withQuota("limits.memory", "5Gi", "5Gi"), "limits.memory=1152Mi");
  assert.match((await full.check([members({ rolls: "b" })])).join(), /needs more: 384Mi for pods/);

  const roomy = withQuota("limits.memory", "6Gi", "5Gi");
  const native = { ...proxy, restartPolicy: "Always", resources: { limits: { memory: "512Mi" } } };
  roomy.kubernetes.onPost = () => members({ spec: { initContainers: [native] } }).spec.template;
  assert.match((await roomy.check([members({ rolls: "b" })])).join(), /needs more: 1536Mi for pods/);
});

test("new members need storage, unless their PVCs were kept", async () => {
  const namespace = withQuota("requests.storage", "45Gi", "40Gi");
  const setClaims = (...ordinals: number[]) => {
    namespace.setList(
      "persistentvolumeclaims",
      ...ordinals.map((ordinal) => ({ metadata: { name: `data-orders-${ordinal}` } })),
    );
  };
  setClaims(1, 2, 3, 4);
  assert.match((await namespace.check([members({ replicas: 5 })])).join(), /needs more: 10Gi for pods/);
  setClaims(1, 2, 3, 4, 5);
  assert.deepEqual(await namespace.check([members({ replicas: 5 })]), []);
});

test("a quota applies only to the pods in its scope", async () => {
  const high = {
    scopeSelector: { matchExpressions: [{ scopeName: "PriorityClass", operator: "In", values: ["high"] }] },
  };
  const grown = [members({ replicas: 5 })];
  assert.deepEqual(await withQuota("pods", "0", "0", { scopes: ["BestEffort"] }).check(grown), []);
  assert.deepEqual(await withQuota("pods", "2", "0", high).check([members({ replicas: 7 })]), []);
  const promoted = [members({ spec: { priorityClassName: "high" } })];
  assert.match((await withQuota("pods", "2", "0", high).check(promoted)).join(), /needs more: 3 for pods/);
});

test("if the quota is unreadable, a failed dry run blocks only additional pods", async () => {
  const namespace = exceed(withQuota("pods", "5", "5"), "pods=1");
  namespace.kubernetes.forbidden.add("/api/v1/namespaces/orders/resourcequotas");
  assert.deepEqual(await namespace.check([members({ rolls: "b" })]), []);
  assert.match(namespace.warnings.join(), /may not read the quota/);
  assert.match((await namespace.check([members({ replicas: 5 })])).join(), /no capacity for one more of pods/);
});
