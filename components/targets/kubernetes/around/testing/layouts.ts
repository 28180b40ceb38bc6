/** Layouts for tests. */
import assert from "node:assert/strict";
import { layoutOf as planned, objectAt, specOf } from "../../nodes/testing/layouts.ts";
import type { Layout, PlannedObject } from "../../object.ts";

/** The layout of a small cluster; `more` is laid over its spec, as in files. */
export function layoutOf(more: Record<string, unknown> = {}, monitoring: Layout["monitoring"] = "bundled"): Layout {
  return { ...planned(specOf(more)), monitoring };
}

/** `target` with options of `target.kubernetes`. */
export function onKubernetes(options: Record<string, unknown>): Record<string, unknown> {
  return { target: { kind: "kubernetes", kubernetes: options } };
}

/** The fields of an object beside its metadata, any of them. */
export function objectOf(objects: readonly PlannedObject[], key: string): Fields {
  return objectAt(objects, key) as unknown as Fields;
}

/** An object of which tests look at some fields. */
export interface Fields {
  kind: string;
  metadata: { name: string; namespace?: string; labels: Record<string, string>; annotations?: Record<string, string> };
  spec: Record<string, unknown> & {
    template?: { metadata: { labels: Record<string, string>; annotations?: Record<string, string> }; spec: PodFields };
  };
  data?: Record<string, string>;
  stringData?: Record<string, string>;
}

/** The pods of a workload. */
export interface PodFields extends Record<string, unknown> {
  containers: (Record<string, unknown> & {
    name: string;
    args?: string[];
    volumeMounts?: { mountPath: string; name: string }[];
  })[];
  volumes: (Record<string, unknown> & { name: string })[];
}

/** The pods of a workload of a plan. */
export function podOf(objects: readonly PlannedObject[], key: string): PodFields {
  const pod = objectOf(objects, key).spec.template?.spec;
  assert.ok(pod);
  return pod;
}
