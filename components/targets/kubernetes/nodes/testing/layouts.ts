/** Layouts for tests. */
import assert from "node:assert/strict";
import { readClusterSpec, type ClusterSpec } from "@quorumkit/schema";
import { mostGateways } from "../../../../plan/clustered.ts";
import { planCluster } from "../../../../plan/plan.ts";
import type { KubernetesObject, Layout, PlannedObject } from "../../object.ts";
import { kubernetesPlace, type CertificateSource } from "../../place.ts";

/** The spec of three members named orders, with more options as files have them. */
export function specOf(more: Readonly<Record<string, unknown>> = {}, kubernetes: object = {}): ClusterSpec {
  const smallest = { name: "orders", system: "coordinator", members: 3, target: { kind: "kubernetes", kubernetes } };
  const { value, errors } = readClusterSpec({ ...smallest, ...more });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

/** Its layout; gateways are planned up to the most that there may be. */
export function layoutOf(spec: ClusterSpec, certificates: CertificateSource = "kit"): Layout {
  return {
    spec,
    plan: planCluster({ ...spec, gateways: mostGateways(spec) }, kubernetesPlace(spec, certificates)),
    certificates,
    monitoring: "bundled",
  };
}

/** The object with a key. */
export function objectAt(objects: readonly PlannedObject[], key: string): KubernetesObject {
  const found = objects.find((object) => object.key === key);
  assert.ok(found, `no object ${key}`);
  return found.manifest;
}

/** The spec of an object, as a test reads it. */
export function specAt(objects: readonly PlannedObject[], key: string): Record<string, unknown> {
  return objectAt(objects, key)["spec"] as Record<string, unknown>;
}

/** What the kit puts on every object. */
export const ownLabels = {
  "app.kubernetes.io/name": "coordinator",
  "app.kubernetes.io/instance": "orders",
  "app.kubernetes.io/part-of": "quorumkit",
  "app.kubernetes.io/managed-by": "quorumkit",
};
