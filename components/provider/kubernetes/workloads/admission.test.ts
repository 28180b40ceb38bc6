import assert from "node:assert/strict";
import { test } from "node:test";
import { mapAt } from "@quorumkit/schema";
import { KubernetesError } from "../requests.ts";
import { backup, FakeNamespace, members } from "../testing/fake-namespace.ts";

const needsCpuLimit = "failed quota: team: must specify limits.cpu for: node";
const fixedIds = { spec: { securityContext: { runAsUser: 10_001, fsGroup: 10_001 } } };

test("a rejected pod blocks only an update that creates one", async () => {
  const namespace = new FakeNamespace(members());
  namespace.reject(needsCpuLimit);
  const problem =
    `namespace orders rejects pods orders-1 to orders-3: ${needsCpuLimit}. ` +
    "Fix: set target.kubernetes.limit_cpu to true, and resources.limits.cpu to a value that the namespace allows";
  assert.deepEqual(await namespace.check([members()]), []);
  assert.deepEqual(namespace.warnings, [`warning: a pod that stops cannot be recreated: ${problem}`]);
  assert.deepEqual(await namespace.check([members({ replicas: 1 })]), []);
  assert.deepEqual(await namespace.check([members({ rolls: "b" })]), [problem]);
  assert.equal((await namespace.check([members({ replicas: 5 })])).length, 1);
  assert.match(
    (await namespace.check([members(), backup()])).join(),
    /^namespace orders rejects the pods of CronJob orders-backup/,
  );
});

test("an update that resumes a rolling update creates pods", async () => {
  const namespace = new FakeNamespace();
  namespace.deploy(members(), { revision: "r0" });
  namespace.reject(needsCpuLimit);
  assert.equal((await namespace.check([members()])).length, 1);
});

test("a template is unchanged if only its spelling differs, or a placeholder stands for the live value", async () => {
  const namespace = new FakeNamespace(members({ spec: { dnsPolicy: "ClusterFirst" } }));
  namespace.reject(needsCpuLimit);
  const planned = [members({ memory: "1024Mi", rolls: "later", spec: { hostNetwork: false, tolerations: [] } })];
  assert.deepEqual(await namespace.check(planned, { placeholders: { later: "a" } }), []);
  assert.equal((await namespace.check(planned)).length, 1);
});

test("each rejection names the option that fixes it", async () => {
  for (const [reason, fix] of [
    ['resources.requests: Invalid value: "500m": must be less than or equal to cpu limit of 200m', /limit_cpu to true/],
    ["maximum memory usage per Container is 512Mi, but limit is 1Gi", /resources\.limits for nodes/],
    ["security context constraint: .containers[0].runAsUser: Invalid value: 10001", /user_ids to platform/],
    [
      'violates PodSecurity "restricted:latest": container "istio-init" must not include "NET_ADMIN"',
      /injected container istio-init/,
    ],
    ["denied the request: the label team is required", /pod_labels/],
    ["denied the request: not on Fridays", /the namespace's policy/],
  ] as const) {
    const namespace = new FakeNamespace();
    namespace.reject(reason);
    assert.match((await namespace.check([members(fixedIds)])).join().split("Fix: ")[1] ?? "", fix);
  }
});

test("a preview sends only dry runs, with the claimed volumes and a service account that exists", async () => {
  const namespace = new FakeNamespace();
  const { kubernetes } = namespace;
  kubernetes.onPost = (path, body) => {
    if (mapAt(body, "spec")["serviceAccountName"] === "default") return body;
    throw new KubernetesError(403, `POST ${path}: error looking up service account orders/orders: not found`);
  };
  const workloads = [members({ spec: { serviceAccountName: "orders" } })];
  assert.deepEqual(await namespace.check(workloads), []);
  assert.deepEqual(
    kubernetes.posts.map(([path]) => path.split("?")[1]),
    ["dryRun=All", "dryRun=All"],
  );
  assert.deepEqual(mapAt(kubernetes.posts[1]?.[1], "spec")["volumes"], [
    { name: "data", persistentVolumeClaim: { claimName: "data-orders-0" } },
  ]);
  assert.deepEqual(namespace.run.lines, []);
});

test("a missing namespace or permission is not an error", async () => {
  const namespace = new FakeNamespace();
  namespace.reject('User "ada" cannot create resource "pods"');
  assert.deepEqual(await namespace.check([members()]), []);
  namespace.kubernetes.forbidden.add("/api/v1/namespaces/orders/pods");
  assert.deepEqual(await namespace.check([members()]), []);
  assert.equal(namespace.run.lines.filter((line) => line.startsWith("info: could not check all rules")).length, 2);

  const absent = new FakeNamespace();
  absent.kubernetes.objects.clear();
  assert.deepEqual(await absent.check([members()]), []);
  assert.deepEqual(absent.kubernetes.posts, []);
});

test("user_ids: platform needs a platform that assigns an fsGroup", async () => {
  const namespace = new FakeNamespace();
  const check = () => namespace.check([members()], { userIds: "platform" });
  assert.match((await check()).join(), /assigns no fsGroup to pods orders-1 to orders-3.*user_ids to fixed$/);
  namespace.kubernetes.onPost = (_path, body) => ({ spec: { ...mapAt(body, "spec"), ...fixedIds.spec } });
  assert.deepEqual(await check(), []);
});

test("on OpenShift, a new workload with fixed IDs gets a warning even if this user's dry run passes", async () => {
  const namespace = new FakeNamespace();
  namespace.kubernetes.objects.set("/apis/security.openshift.io/v1", {
    resources: [{ name: "securitycontextconstraints" }],
  });
  assert.deepEqual(await namespace.check([members()], { userIds: "platform" }), []);
  assert.deepEqual(namespace.warnings, []);
  assert.deepEqual(await namespace.check([members(fixedIds)]), []);
  assert.match(namespace.warnings.join(), /OpenShift rejects fixed user IDs.*user_ids to platform$/);
});
