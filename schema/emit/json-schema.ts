/** Generates the model's JSON Schema with snake_case names, for editors and non-TypeScript tools. */
import * as z from "zod";
import { durationBounds, durationPattern } from "../kit/duration.ts";
import { describeOption } from "../kit/inactive-options.ts";
import { isMap } from "../kit/maps.ts";
import { snakeCase } from "../kit/naming.ts";
import { sizeBounds, sizePattern } from "../kit/size.ts";
import { optionDetails, sectionDetails } from "../kit/walk.ts";

type JsonSchema = Record<string, unknown>;

/** Custom keywords for bounds that JSON Schema cannot express, and for option metadata. Editors ignore unknown keywords. */
export const keywords = {
  minimumDuration: "x-minimum-duration",
  maximumDuration: "x-maximum-duration",
  minimumSize: "x-minimum-size",
  maximumSize: "x-maximum-size",
  apply: "x-apply",
  unit: "x-unit",
  secret: "x-secret",
  since: "x-since",
} as const;

/** Returns the JSON Schema for a file. Uses draft 7, which editors support. */
export function toJsonSchema(schema: z.ZodType): JsonSchema {
  const generated = z.toJSONSchema(schema, {
    target: "draft-7",
    io: "input",
    override: ({ zodSchema, jsonSchema }) => {
      Object.assign(jsonSchema, annotations(zodSchema));
    },
  });
  return toSnakeCaseSchema(generated) as JsonSchema;
}

function annotations(schema: z.core.$ZodType): JsonSchema {
  const result: JsonSchema = {};
  const durations = durationBounds.get(schema);
  if (durations !== undefined) {
    result.pattern = durationPattern.source;
    if (durations.min !== undefined) result[keywords.minimumDuration] = durations.min;
    if (durations.max !== undefined) result[keywords.maximumDuration] = durations.max;
  }
  const sizes = sizeBounds.get(schema);
  if (sizes !== undefined) {
    result.pattern = sizePattern.source;
    if (sizes.min !== undefined) result[keywords.minimumSize] = sizes.min;
    if (sizes.max !== undefined) result[keywords.maximumSize] = sizes.max;
  }
  const section = sectionDetails.get(schema);
  if (section !== undefined) result.description = describeOption(section);
  const details = optionDetails.get(schema);
  if (details !== undefined) {
    result.description = describeOption(details);
    result[keywords.apply] = details.apply;
    if (details.since !== undefined) result[keywords.since] = details.since;
    if (details.unit !== undefined) result[keywords.unit] = details.unit;
    if (details.secret === true) {
      result[keywords.secret] = true;
      result.writeOnly = true;
    }
  }
  // The last two are keywords of the YAML and JSON language servers, which then warn and do not offer the option.
  if ((details ?? section)?.retired !== undefined)
    Object.assign(result, { deprecated: true, deprecationMessage: result.description, doNotSuggest: true });
  return result;
}

/** Converts property names to snake_case and removes the empty defaults of sections. */
function toSnakeCaseSchema(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toSnakeCaseSchema);
  if (typeof value !== "object" || value === null) return value;
  const result: JsonSchema = {};
  for (const [key, item] of Object.entries(value)) {
    if (key === "default" && isMap(item) && Object.keys(item).length === 0) continue;
    if (key === "properties") {
      result.properties = Object.fromEntries(
        Object.entries(item as JsonSchema).map(([name, field]) => [snakeCase(name), toSnakeCaseSchema(field)]),
      );
    } else if (key === "required" && Array.isArray(item)) {
      result.required = item.map((name) => snakeCase(String(name)));
    } else if (key === "default" || key === "enum" || key === "const") {
      result[key] = item;
    } else result[key] = toSnakeCaseSchema(item);
  }
  return result;
}

/** Returns the JSON Schema of a `Pulumi.<stack>.yaml`: the cluster under its config key, with secrets optionally encrypted. */
export function stackFileSchema(cluster: JsonSchema): JsonSchema {
  const { $schema, required, ...clusterSchema } = cluster;
  return {
    $schema,
    title: "quorumkit stack file",
    type: "object",
    properties: {
      config: {
        type: "object",
        properties: {
          "quorumkit:spec": {
            type: "string",
            minLength: 1,
            description: "Path of a shared spec file, relative to this file. Values in quorumkit:cluster override it.",
          },
          "quorumkit:cluster": allowEncrypted(clusterSchema),
        },
        if: { required: ["quorumkit:spec"] },
        else: { required: ["quorumkit:cluster"], properties: { "quorumkit:cluster": { type: "object", required } } },
      },
      encryptionsalt: { type: "string" },
      encryptedkey: { type: "string" },
      secretsprovider: { type: "string" },
      environment: {},
    },
    additionalProperties: false,
  };
}

/** Allows every secret to be `{secure: …}`, as written by `pulumi config set --secret --path`. */
function allowEncrypted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(allowEncrypted);
  if (typeof value !== "object" || value === null) return value;
  const schema = value as JsonSchema;
  if (schema[keywords.secret] === true) {
    const encrypted = {
      type: "object",
      properties: { secure: { type: "string" } },
      required: ["secure"],
      additionalProperties: false,
    };
    const { description, ...plain } = schema;
    return { description, anyOf: [plain, encrypted] };
  }
  return Object.fromEntries(Object.entries(schema).map(([key, item]) => [key, allowEncrypted(item)]));
}
