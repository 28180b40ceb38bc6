/** Reads the fields that Pulumi's field manager owns in an object, from the `managedFields` of server-side apply. Pure. */
import { isMap, mapAt } from "@quorumkit/schema";
import * as z from "zod";

const entry = z.looseObject({
  manager: z.string().default(""),
  operation: z.string().default(""),
  subresource: z.string().optional(),
  time: z.string().default(""),
  fieldsV1: z.record(z.string(), z.unknown()).default({}),
});

/** An object as the API server returns it. */
export const apiObject = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({
    name: z.string(),
    namespace: z.string().optional(),
    uid: z.string().optional(),
    deletionTimestamp: z.string().optional(),
    managedFields: z.array(entry).default([]),
  }),
});

export type ApiObject = z.output<typeof apiObject>;
export type ManagedFieldsEntry = z.output<typeof entry>;

/**
 * The entry of Pulumi's last apply; undefined with client-side apply. A Patch resource has a manager of the same prefix but does
 * not own the kit's labels. An object that outlived a destroy also has the manager of the former resource.
 */
export function findPulumiEntry({ metadata }: ApiObject): ManagedFieldsEntry | undefined {
  return metadata.managedFields
    .filter(({ manager, operation }) => operation === "Apply" && manager.startsWith("pulumi-kubernetes"))
    .filter(({ fieldsV1 }) => "f:app.kubernetes.io/part-of" in mapAt(fieldsV1, "f:metadata", "f:labels"))
    .toSorted((a, b) => a.time.localeCompare(b.time))
    .at(-1);
}

/** Returns whether a HorizontalPodAutoscaler manages `spec.replicas`. */
export function isAutoscaled({ metadata }: ApiObject): boolean {
  return metadata.managedFields.some(
    ({ manager, subresource }) => manager === "kube-controller-manager" && subresource === "scale",
  );
}

/** The part of a value that a field set (FieldsV1) selects. Nulls are omitted, as Pulumi omits them in its state. */
export function selectFields(value: unknown, fields: unknown): unknown {
  const children = Object.entries(mapAt(fields)).filter(([key]) => key !== ".");
  const isAtomic = Object.keys(mapAt(fields)).length === 0;
  if (Array.isArray(value)) {
    return value.flatMap((item: unknown) => {
      if (isAtomic) return [selectFields(item, {})];
      const match = children.find(([key]) => identifies(key, item));
      return match === undefined ? [] : [selectFields(item, match[1])];
    });
  }
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key, item]) => item !== null && (isAtomic || `f:${key}` in mapAt(fields)))
      .map(([key, item]) => [key, selectFields(item, mapAt(fields, `f:${key}`))]),
  );
}

/** `k:{"name":"node"}` identifies a list item by its keys, and `v:"x"` by its value. */
function identifies(key: string, item: unknown): boolean {
  const wanted: unknown = JSON.parse(key.slice(2));
  if (key.startsWith("v:")) return wanted === item;
  return Object.entries(mapAt(wanted)).every(([name, value]) => mapAt(item)[name] === value);
}
