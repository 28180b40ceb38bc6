/** Builds JSON schemas for kubeconform from an API server's OpenAPI documents. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Kubernetes } from "../support/kubernetes/cluster.ts";

type Schema = Record<string, unknown>;

interface OpenApi {
  components?: { schemas?: Record<string, Schema> };
}

interface GroupVersionKind {
  group: string;
  version: string;
  kind: string;
}

const kindsKey = "x-kubernetes-group-version-kind";
const referencePrefix = "#/components/schemas/";

/** The path template, relative to `folder`, by which kubeconform finds a schema. */
export const schemaLocation = "{{ .Group }}/{{ .ResourceAPIVersion }}/{{ .ResourceKind }}.json";

/** Writes a schema for each kind in these API versions, such as `v1` and `apps/v1`, including custom resources. */
export async function writeSchemas(kubernetes: Kubernetes, folder: string, versions: Iterable<string>): Promise<void> {
  for (const version of versions) {
    const path = version.includes("/") ? `apis/${version}` : `api/${version}`;
    const text = await kubernetes.kubectl("get", "--raw", `/openapi/v3/${path}`);
    const { components } = JSON.parse(text) as OpenApi;
    const all = components?.schemas ?? {};
    for (const [name, schema] of Object.entries(all)) {
      const kinds = (schema[kindsKey] ?? []) as GroupVersionKind[];
      const [only] = kinds;
      // Request option types belong to every group.
      if (only === undefined || kinds.length > 1) continue;
      // For kubeconform, the group of `v1` is `v1`.
      const directory = join(folder, only.group === "" ? only.version : only.group, only.version);
      await mkdir(directory, { recursive: true });
      await writeFile(join(directory, `${only.kind.toLowerCase()}.json`), JSON.stringify(bundleSchema(name, all)));
    }
  }
}

/** Returns a schema together with all the schemas that it references. */
function bundleSchema(name: string, all: Readonly<Record<string, Schema>>): Schema {
  const definitions: Record<string, unknown> = {};
  const add = (wanted: string) => {
    if (wanted in definitions) return;
    definitions[wanted] = true;
    definitions[wanted] = toStrictSchema(all[wanted] ?? {}, add);
  };
  add(name);
  return { $schema: "http://json-schema.org/draft-07/schema#", $ref: `#/definitions/${name}`, definitions };
}

/** Returns the schema with unknown fields forbidden. Calls `onReference` for each schema that it references. */
function toStrictSchema(value: unknown, onReference: (name: string) => void): unknown {
  if (Array.isArray(value)) return value.map((item) => toStrictSchema(item, onReference));
  if (!isMap(value)) return value;
  const result: Schema = {};
  for (const [key, item] of Object.entries(value)) {
    if (key === "properties" && isMap(item)) {
      result[key] = Object.fromEntries(
        Object.entries(item).map(([name, schema]) => [name, toStrictSchema(schema, onReference)]),
      );
    } else if (key === "$ref" && typeof item === "string") {
      const name = item.slice(referencePrefix.length);
      onReference(name);
      result[key] = `#/definitions/${name}`;
    } else if (key !== "description")
      result[key] = ["default", "enum"].includes(key) ? item : toStrictSchema(item, onReference);
  }
  const closed =
    value["type"] === "object" &&
    "properties" in value &&
    !("additionalProperties" in value) &&
    value["x-kubernetes-preserve-unknown-fields"] !== true;
  return closed ? { ...result, additionalProperties: false } : result;
}

function isMap(value: unknown): value is Schema {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
