/** `pulumi up` after objects were changed or deleted with kubectl, on real Kubernetes and with the policy pack. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { StackDrift } from "../../cli/preview/report.ts";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import { runPreview } from "../support/preview-command.ts";
import { root } from "../support/toolchain.ts";
import { KubernetesStack } from "./kubernetes-stack.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;
/** The output of the first update. */
let created: string;

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1 });
  resources.defer(() => kubernetes.stop());
  const off = { enabled: false };
  const changes = {
    name: "orders",
    members: 1,
    preset: "development",
    monitoring: { alerting_enabled: false },
    observability: { prometheus: off, alertmanager: off, grafana: off },
    storage: { max_size: "500MB" },
  };
  stack = await KubernetesStack.open(kubernetes, changes, { stack: "prod-us-west", cluster: "orders" }, {});
  resources.defer(() => stack.remove());
  await stack.write();
  created = await succeed("up", "--yes");
});

after(() => resources.disposeAsync());

const refreshFix = /pulumi up --refresh --stack prod-us-west/;

function pulumi(...args: string[]): Promise<{ code: number; text: string }> {
  return stack.project.pulumi(...args, "--stack", "prod-us-west", "--policy-pack", join(root, "policy"));
}

async function succeed(...args: string[]): Promise<string> {
  const { code, text } = await pulumi(...args);
  assert.equal(code, 0, text);
  return text;
}

async function fail(...args: string[]): Promise<string> {
  const { code, text } = await pulumi(...args);
  assert.notEqual(code, 0, text);
  assert.doesNotMatch(text, /has no external address|<nil>/);
  return text;
}

function patch(object: string, type: "merge" | "json", change: unknown): Promise<string> {
  return stack.kubectl("patch", object, "--type", type, "--patch", JSON.stringify(change));
}

function get(object: string, path: string): Promise<string> {
  return stack.kubectl("get", object, "--output", `jsonpath={${path}}`);
}

/** Fields that {@link changeByHand} changes. */
const fields = [
  ["service/orders-public", ".spec.selector"],
  ["service/orders", ".spec.ports"],
  ["configmap/orders-config", ".data"],
  ["secret/orders-credentials", ".data"],
  ["statefulset/orders", ".spec.template"],
  ["deployment/orders-load-balancer", ".spec.replicas"],
  ["poddisruptionbudget/orders", ".spec"],
  ["networkpolicy/orders-policy-deny", ".spec"],
  ["namespace/orders", ".metadata.labels"],
] as const;

function readFields(): Promise<string[]> {
  return Promise.all(fields.map(([object, path]) => get(object, path)));
}

async function changeByHand(): Promise<void> {
  // A refresh does not detect this change: the provider ignores keys that are not in its inputs.
  await patch("service/orders-public", "merge", { spec: { selector: { track: "canary" } } });
  await patch("service/orders", "json", [{ op: "replace", path: "/spec/ports/0/targetPort", value: 9 }]);
  const config = await get("configmap/orders-config", ".data.orders-1\\.yaml");
  await patch("configmap/orders-config", "merge", { data: { "orders-1.yaml": `${config}# edited\n` } });
  const [key = ""] = Object.keys(JSON.parse(await get("secret/orders-credentials", ".data")) as object);
  await patch("secret/orders-credentials", "merge", { data: { [key]: null } });
  await stack.kubectl("set", "image", "statefulset/orders", "node=example.invalid/other");
  await stack.kubectl("scale", "deployment/orders-load-balancer", "--replicas", "0");
  await patch("poddisruptionbudget/orders", "merge", { spec: { minAvailable: 1 } });
  await patch("networkpolicy/orders-policy-deny", "merge", { spec: { policyTypes: ["Ingress"] } });
  await stack.kubectl("label", "namespace/orders", "pod-security.kubernetes.io/enforce-");
}

test("the kit and its policies emit no warnings in the first update", () => {
  // Pulumi warns about plugins from PATH, and about a Deployment whose pods are still starting.
  // This test turns off etcd, backups and Prometheus, which leaves some options of the stack without an effect.
  assert.doesNotMatch(
    created,
    /warning: (?!using pulumi-|\[MinimumReplicasUnavailable\]|.* no effect, because)|\[advisory\]/,
  );
});

test("added annotations, labels and the replicas of an autoscaler are not drift", async () => {
  await stack.kubectl("annotate", "service/orders-public", "example.com/owner=shop");
  await stack.kubectl("label", "statefulset/orders", "example.com/team=shop");
  const replicas = await get("deployment/orders-load-balancer", ".spec.replicas");
  const scale = ["--subresource", "scale", "--field-manager", "kube-controller-manager", "--type", "merge"];
  await stack.kubectl("patch", "deployment/orders-load-balancer", ...scale, "--patch", '{"spec":{"replicas":3}}');
  await succeed("preview", "--expect-no-changes");
  await stack.kubectl("scale", "deployment/orders-load-balancer", "--replicas", replicas);
});

test("a plain up repairs changed objects, and restarts no member", async () => {
  const original = await readFields();
  const pods = await stack.uids();
  await changeByHand();
  const text = await succeed("up", "--yes");
  assert.match(text, /repairs Service orders-public, which was changed outside Pulumi: spec\.selector\.track/);
  assert.deepEqual(await readFields(), original);
  assert.deepEqual(await stack.uids(), pods);
  assert.equal(await get("service/orders-public", ".metadata.annotations.example\\.com/owner"), "shop");
  await succeed("preview", "--expect-no-changes");
});

test("a plain up scales the members back, and waits for them", async () => {
  await stack.kubectl("scale", "statefulset/orders", "--replicas", "0");
  await stack.kubectl("wait", "--for=delete", "pod/orders-1", "--timeout=120s");
  await succeed("up", "--yes", "--skip-preview");
  assert.deepEqual(
    (await stack.pods()).map(({ name, ready }) => [name, ready]),
    [["orders-1", true]],
  );
});

test("up --refresh repairs changed and deleted objects together", async () => {
  const original = await readFields();
  await changeByHand();
  await stack.kubectl("delete", "service/orders-nodes");
  assert.match(await fail("up", "--yes"), refreshFix);
  const { verdict, reason } = await runPreview(stack.project, "--stack", "prod-us-west", "--look");
  assert.deepEqual([verdict, refreshFix.test(reason)], ["refused", true], reason);
  const drift = await runPreview<StackDrift>(stack.project, "--stack", "prod-us-west", "--drift");
  const service = drift.differences.find(({ resource }) => resource.endsWith("-nodes-headless"));
  assert.match(service?.remedy ?? JSON.stringify(drift), refreshFix);
  await succeed("up", "--yes", "--refresh");
  assert.deepEqual(await readFields(), original);
  assert.equal(await get("service/orders-nodes", ".spec.clusterIP"), "None");
  await succeed("preview", "--expect-no-changes");
});

test("a plain up fails on deleted objects, with the command that recreates them", async () => {
  const original = await readFields();
  const deleted = fields.map(([object]) => object).filter((object) => object !== "namespace/orders");
  await stack.kubectl("delete", ...deleted);
  const text = await fail("up", "--yes", "--skip-preview");
  assert.match(
    text,
    /Service orders-public was deleted outside Pulumi.*Fix: run pulumi up --refresh --stack prod-us-west/,
  );
  assert.equal(new Set(text.match(/\w+ [\w-]+ was deleted outside Pulumi/g)).size, deleted.length, text);

  // Here the Kubernetes provider fails first, because it has to update a deleted ConfigMap.
  await stack.write({ monitoring: { log_level: "warn" } });
  assert.match(await fail("up", "--yes"), refreshFix);
  await stack.write();

  await succeed("up", "--yes", "--refresh");
  assert.deepEqual(await readFields(), original);
  const host = await get("service/orders-public", ".status.loadBalancer.ingress[0].ip");
  assert.equal(await stack.address(), `https://${host}`);
});

test("a deleted namespace fails an up, but not a destroy", async () => {
  await kubernetes.kubectl("delete", "namespace", "orders");
  for (const flags of [[], ["--refresh"]]) assert.match(await fail("up", "--yes", ...flags), /bring .* back.*restore/s);
  const { code, text } = await stack.project.pulumi("destroy", "--yes", "--stack", "prod-us-west");
  assert.equal(code, 0, text);
});
