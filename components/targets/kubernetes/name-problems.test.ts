import assert from "node:assert/strict";
import { test } from "node:test";
import { planKubernetes } from "./plan.ts";

const plan = (name: string, more: object = {}) =>
  planKubernetes({ name, system: "coordinator", members: 3, target: { kind: "kubernetes" }, ...more });

const unmonitored = { observability: { prometheus: { enabled: false } } };
const minimal = { ...unmonitored, loadBalancer: { enabled: false } };
const backup = { enabled: true, storage: { type: "s3", bucket: "orders-backups" } };

test("a name that is too long gets one limit, at which every object's name fits", () => {
  const maxLengths: Record<string, number> = { Service: 63, StatefulSet: 52, CronJob: 52 };
  for (const [limit, more] of [
    [52, minimal],
    [49, unmonitored],
    [45, { ...minimal, backup }],
    [44, { ...minimal, gateways: 1 }],
    [39, { gateways: 1, backup }],
  ] as const) {
    const wants = plan("a".repeat(53), more).errors.map(({ want }) => want);
    assert.deepEqual(wants, [`at most ${limit} characters`]);
    const { value } = plan("a".repeat(limit), more);
    assert.ok(value);
    for (const { kind, metadata } of value.objects.map(({ manifest }) => manifest)) {
      assert.ok(metadata.name.length <= (maxLengths[kind] ?? 253), metadata.name);
    }
  }
});

test("rejects a name that is invalid for a Service", () => {
  assert.deepEqual(
    plan("3d-orders").errors.map(({ message }) => message),
    ['name must be a name that begins with a letter, got "3d-orders": it is used in Service names'],
  );
});
