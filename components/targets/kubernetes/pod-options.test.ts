/** The options that apply to the pods of every workload. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { mapAt } from "@quorumkit/schema";
import { planKubernetes } from "./plan.ts";

function plan(kubernetes: object) {
  return planKubernetes({
    name: "orders",
    system: "ollamamax",
    members: 3,
    gateways: 1,
    backup: { enabled: true, storage: { type: "s3", bucket: "orders-backups" } },
    target: { kind: "kubernetes", kubernetes },
  });
}

function listTemplates(kubernetes: object): Record<string, unknown>[] {
  const specs = plan(kubernetes).value?.objects.map(({ manifest }) => mapAt(manifest, "spec")) ?? [];
  const templates = specs
    .map((spec) => ("jobTemplate" in spec ? mapAt(spec, "jobTemplate", "spec", "template") : mapAt(spec, "template")))
    .filter((template) => "spec" in template);
  assert.equal(templates.length, 7);
  return templates;
}

test("every pod gets pod_labels and pod_annotations, and not labels", () => {
  const options = { labels: { cost: "a" }, podLabels: { team: "shop" }, podAnnotations: { "example.com/note": "b c" } };
  for (const template of listTemplates(options)) {
    const { team, cost, "app.kubernetes.io/instance": instance } = mapAt(template, "metadata", "labels");
    assert.deepEqual({ team, cost, instance }, { team: "shop", cost: undefined, instance: "orders" });
    assert.equal(mapAt(template, "metadata", "annotations")["example.com/note"], "b c");
  }
});

test("a key that selects or replaces pods is rejected", () => {
  for (const options of [
    { podLabels: { "app.kubernetes.io/component": "node" } },
    { podAnnotations: { "quorumkit.io/checksum": "a" } },
  ]) {
    assert.match(plan(options).errors[0]?.message ?? "", /is reserved/);
  }
});

test("with user_ids: platform, no pod or container has an ID, and all still run as non-root", () => {
  for (const template of listTemplates({ userIds: "platform" })) {
    assert.doesNotMatch(JSON.stringify(template), /"(?:runAsUser|runAsGroup|fsGroup)"/);
    assert.equal(mapAt(template, "spec", "securityContext")["runAsNonRoot"], true);
  }
});
