/** Layouts for tests. */
import assert from "node:assert/strict";
import { readClusterSpec, type ClusterSpec } from "@quorumkit/schema";
import { getMaxGateways } from "../../../../plan/clustered.ts";
import { planCluster } from "../../../../plan/plan.ts";
import type { KubernetesObject, Layout, PlannedObject } from "../../object.ts";
import { kubernetesPlacement, type CertificateSource } from "../../placement.ts";

/** Returns the spec of a three-member cluster named orders, with additional snake_case options. */
export function createSpec(more: Readonly<Record<string, unknown>> = {}, kubernetes: object = {}): ClusterSpec {
  const smallest = { name: "orders", system: "coordinator", members: 3, target: { kind: "kubernetes", kubernetes } };
  const { value, errors } = readClusterSpec({ ...smallest, ...more });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

/** Plans the maximum number of gateways. */
export function toLayout(spec: ClusterSpec, certificates: CertificateSource = "kit"): Layout {
  return {
    spec,
    plan: planCluster({ ...spec, gateways: getMaxGateways(spec) }, kubernetesPlacement(spec, certificates)),
    certificates,
    monitoring: "bundled",
  };
}

export function getObject(objects: readonly PlannedObject[], key: string): KubernetesObject {
  const found = objects.find((object) => object.key === key);
  assert.ok(found, `no object ${key}`);
  return found.manifest;
}

export function getObjectSpec(objects: readonly PlannedObject[], key: string): Record<string, unknown> {
  return getObject(objects, key)["spec"] as Record<string, unknown>;
}

/** The labels that the kit adds to every object. */
export const kitLabels = {
  "app.kubernetes.io/name": "coordinator",
  "app.kubernetes.io/instance": "orders",
  "app.kubernetes.io/part-of": "quorumkit",
  "app.kubernetes.io/managed-by": "quorumkit",
};
