import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { planNodes } from "./index.ts";
import { toLayout, getObject, getObjectSpec, createSpec } from "./testing/layouts.ts";

const autoscaling = { enabled: true, min_gateways: 2, max_gateways: 4 };
const selector = {
  matchLabels: { "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": "gateway" },
};

const resource = (name: string, averageUtilization: number) => ({
  type: "Resource",
  resource: { name, target: { type: "Utilization", averageUtilization } },
});

test("gateways have no persistent volume and are autoscaled", () => {
  const objects = planNodes(toLayout(createSpec({ autoscaling })));
  assert.equal(getObject(objects, "gateways").metadata.name, "orders-gateway");
  const { template, ...spec } = getObjectSpec(objects, "gateways");
  assert.deepEqual(spec, {
    serviceName: "orders-nodes",
    ordinals: { start: 1 },
    podManagementPolicy: "Parallel",
    updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 0 } },
    minReadySeconds: 5,
    revisionHistoryLimit: 2,
    selector,
  });
  const pod = (template as { spec: { volumes: object[]; containers: { env: object[]; lifecycle: object }[] } }).spec;
  assert.deepEqual(pod.volumes.at(-1), { name: "data", emptyDir: { sizeLimit: "50Gi" } });
  assert.deepEqual(pod.containers[0]?.lifecycle, { preStop: { sleep: { seconds: 5 } } });
  assert.deepEqual(pod.containers[0].env, [
    { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
  ]);
  assert.deepEqual(getObjectSpec(objects, "gateways-disruption"), {
    maxUnavailable: 1,
    selector,
    unhealthyPodEvictionPolicy: "AlwaysAllow",
  });
});

test("gateways scale on CPU and memory", () => {
  assert.deepEqual(getObjectSpec(planNodes(toLayout(createSpec({ autoscaling }))), "gateways-scaling"), {
    scaleTargetRef: { apiVersion: "apps/v1", kind: "StatefulSet", name: "orders-gateway" },
    minReplicas: 2,
    maxReplicas: 4,
    metrics: [resource("cpu", 70), resource("memory", 80)],
    behavior: {
      scaleUp: { stabilizationWindowSeconds: 300, policies: [{ type: "Pods", value: 2, periodSeconds: 60 }] },
      scaleDown: { stabilizationWindowSeconds: 300, policies: [{ type: "Pods", value: 1, periodSeconds: 60 }] },
    },
  });
});

test("policies set the targets, steps and windows of the HPA", () => {
  const policies = [
    { name: "cpu", metric: "cpu_utilization", threshold: 60, action: "scale_up", adjustment: 4 },
    { name: "memory", metric: "memory_utilization", threshold: 85, action: "scale_up", duration: "7m" },
    { name: "backlog", metric: "queue_depth", threshold: 2000, action: "scale_up" },
    { name: "idle", metric: "cpu_utilization", threshold: 30, action: "scale_down", adjustment: 3, duration: "2h" },
  ];
  const objects = planNodes(toLayout(createSpec({ autoscaling: { ...autoscaling, policies } })));
  const { metrics, behavior } = getObjectSpec(objects, "gateways-scaling");
  const metric = { name: "quorumkit_queue_depth", selector: { matchLabels: { cluster: "orders" } } };
  assert.deepEqual(metrics, [
    resource("cpu", 60),
    resource("memory", 80),
    { type: "External", external: { metric, target: { type: "AverageValue", averageValue: "2k" } } },
  ]);
  assert.deepEqual(behavior, {
    scaleUp: { stabilizationWindowSeconds: 420, policies: [{ type: "Pods", value: 4, periodSeconds: 60 }] },
    scaleDown: { stabilizationWindowSeconds: 3600, policies: [{ type: "Pods", value: 3, periodSeconds: 60 }] },
  });
});

test("warns about each value of a policy that the HPA cannot use, by the policy's name", () => {
  const policies = [
    { name: "fits", metric: "requests_in_flight", threshold: 500, action: "scale_up", adjustment: 5, duration: "10m" },
    { name: "late", metric: "cpu_utilization", threshold: 80, action: "scale_up", adjustment: 3, duration: "1m" },
    { name: "idle", metric: "cpu_utilization", threshold: 30, action: "scale_down" },
  ];
  const spec = { name: "orders", system: "coordinator", members: 3, target: { kind: "kubernetes" } };
  const { warnings } = readClusterSpec({ ...spec, autoscaling: { ...autoscaling, policies } });
  assert.deepEqual(
    warnings.map(({ path, message }) => [path, /policy (\w+)/.exec(message)?.[1]]),
    [
      ["autoscaling.policies[1].threshold", "late"],
      ["autoscaling.policies[1].adjustment", "late"],
      ["autoscaling.policies[1].duration", "late"],
      ["autoscaling.policies[2].threshold", "idle"],
    ],
  );
});

test("keeps a fixed number of gateways from the spec", () => {
  const objects = planNodes(toLayout(createSpec({ gateways: 2 })));
  assert.equal(getObjectSpec(objects, "gateways")["replicas"], 2);
  assert.equal(
    objects.some(({ key }) => key === "gateways-scaling"),
    false,
  );
  assert.equal(
    planNodes(toLayout(createSpec())).some(({ key }) => key.startsWith("gateways")),
    false,
  );
});

test("gateways and a single member form a cluster, even if an autoscaler adds them", () => {
  const spec = createSpec({ members: 1, autoscaling: { enabled: true } });
  const keys = planNodes(toLayout(spec)).map(({ key }) => key);
  for (const key of ["gateways", "tls", "secret"]) assert.ok(keys.includes(key), key);
});
