import assert from "node:assert/strict";
import { test } from "node:test";
import { planNodes } from "./index.ts";
import { toLayout, getObject, getObjectSpec, createSpec } from "./testing/layouts.ts";

const autoscaling = { enabled: true, min_gateways: 2, max_gateways: 4 };
const selector = {
  matchLabels: { "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": "gateway" },
};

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
  const resource = (name: string, averageUtilization: number) => ({
    type: "Resource",
    resource: { name, target: { type: "Utilization", averageUtilization } },
  });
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
