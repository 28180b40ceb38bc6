/** Layouts for tests. */
import assert from "node:assert/strict";
import { toLayout as planned, getObject, createSpec } from "../../nodes/testing/layouts.ts";
import type { Layout, PlannedObject } from "../../object.ts";

/** Returns the layout of a small cluster. `more` (snake_case) is merged over its spec. */
export function createLayout(more: Record<string, unknown> = {}, monitoring: Layout["monitoring"] = "bundled"): Layout {
  return { ...planned(createSpec(more)), monitoring };
}

/** Wraps options in `target.kubernetes`. */
export function onKubernetes(options: Record<string, unknown>): Record<string, unknown> {
  return { target: { kind: "kubernetes", kubernetes: options } };
}

export function getObjectFields(objects: readonly PlannedObject[], key: string): Fields {
  return getObject(objects, key) as unknown as Fields;
}

/** The object fields that tests inspect. */
export interface Fields {
  kind: string;
  metadata: { name: string; namespace?: string; labels: Record<string, string>; annotations?: Record<string, string> };
  spec: Record<string, unknown> & {
    template?: { metadata: { labels: Record<string, string>; annotations?: Record<string, string> }; spec: PodFields };
  };
  data?: Record<string, string>;
  stringData?: Record<string, string>;
}

export interface PodFields extends Record<string, unknown> {
  containers: (Record<string, unknown> & {
    name: string;
    args?: string[];
    volumeMounts?: { mountPath: string; name: string }[];
  })[];
  volumes: (Record<string, unknown> & { name: string })[];
}

export function getPodSpec(objects: readonly PlannedObject[], key: string): PodFields {
  const pod = getObjectFields(objects, key).spec.template?.spec;
  assert.ok(pod);
  return pod;
}
