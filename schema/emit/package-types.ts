/** Generates the components' args as types of a Pulumi package schema, from which Pulumi generates SDKs. */
import * as z from "zod";
import { describeOption } from "../kit/inactive-options.ts";
import { findDetails, getShape, sectionDetails, typeOf, unwrap } from "../kit/walk.ts";
import { describeArg, isRequired, listPlainRoots, typeName } from "./component-args.ts";

export interface TypeSpec {
  type?: string;
  $ref?: string;
  items?: TypeSpec;
  additionalProperties?: TypeSpec;
  oneOf?: TypeSpec[];
  /** The value must not be an Output. */
  plain?: true;
}

export interface PropertySpec extends TypeSpec {
  description?: string | undefined;
  deprecationMessage?: string;
  secret?: true;
  willReplaceOnChanges?: true;
}

export interface ObjectSpec {
  type: "object";
  description?: string | undefined;
  properties: Record<string, PropertySpec>;
  required: string[];
}

interface EnumSpec {
  type: "string";
  enum: { name?: string; value: string }[];
}

/**
 * Returns a cluster's args, and the types that they reference by token. It declares no defaults, because an SDK would send
 * them and override the preset.
 */
export function packageTypes(cluster: z.ZodObject): { args: ObjectSpec; types: Record<string, ObjectSpec | EnumSpec> } {
  const types: Record<string, ObjectSpec | EnumSpec> = {};
  const plainRoots = listPlainRoots(cluster);

  function declare(path: readonly string[], spec: ObjectSpec | EnumSpec): TypeSpec {
    const token = `quorumkit:index:${typeName(path)}`;
    if (token in types) throw new Error(`${path.join(".")}: another option already has the type ${token}`);
    types[token] = spec;
    return { $ref: `#/types/${token}` };
  }

  function toObject(section: z.ZodObject, path: readonly string[]): ObjectSpec {
    const fields = Object.entries(getShape(section));
    const details = sectionDetails.get(section);
    return {
      type: "object",
      ...(details && { description: describeOption(details) }),
      properties: Object.fromEntries(fields.map(([name, field]) => [name, toProperty(field, [...path, name])])),
      required: fields.filter(([, field]) => isRequired(field)).map(([name]) => name),
    };
  }

  function toProperty(field: z.core.$ZodType, path: readonly string[]): PropertySpec {
    const option = findDetails(field);
    const details = option ?? sectionDetails.get(unwrap(field));
    // A section may contain Outputs on some targets, so the component checks its options.
    const isPlain = option !== undefined && path.length === 1 && plainRoots.has(path[0]);
    const description = describeArg(field) ?? (details && describeOption(details));
    return {
      ...toType(field, path),
      ...(isPlain && { plain: true }),
      ...(option?.secret === true && { secret: true }),
      ...(details?.retired === undefined ? { description } : { deprecationMessage: describeOption(details) }),
    };
  }

  function toType(field: z.core.$ZodType, path: readonly string[]): TypeSpec {
    const inner = unwrap(field);
    if (inner instanceof z.ZodObject) return declare(path, toObject(inner, path));
    if (inner instanceof z.ZodDiscriminatedUnion) return declare(path, toObject(mergeBranches(inner), path));
    if (inner instanceof z.ZodArray) return { type: "array", items: toType(inner.def.element, [...path, "[]"]) };
    if (inner instanceof z.ZodRecord)
      return { type: "object", additionalProperties: toType(inner.def.valueType, [...path, "*"]) };
    if (inner instanceof z.ZodEnum) {
      const names = path.filter((part) => part !== "[]" && part !== "*");
      return declare(names, { type: "string", enum: inner.options.map(String).map(toEnumValue) });
    }
    if (inner instanceof z.ZodLiteral) {
      const type = typeof inner.def.values[0];
      return { type: type === "number" ? "integer" : type };
    }
    if (inner instanceof z.ZodNumber || inner instanceof z.ZodBoolean) return { type: typeOf(inner) };
    if (inner instanceof z.ZodUnknown) return { $ref: "pulumi.json#/Any" };
    if (inner instanceof z.ZodUnion) {
      const branches = inner.def.options.map((branch) => toType(branch, path));
      const [first = {}, ...others] = new Map(branches.map((branch) => [JSON.stringify(branch), branch])).values();
      return others.length === 0 ? first : { oneOf: [first, ...others] };
    }
    return { type: "string" };
  }

  return { args: toObject(cluster, []), types };
}

/** Without a name, the Go constant for `local-cluster` would be `TargetKind_Local_Cluster`, and Python would have `TL_SV1_2`. */
function toEnumValue(value: string): EnumSpec["enum"][number] {
  const name = value.replace("TLSv1.", "Tls1").replaceAll(/[-_](.)/g, (_, letter: string) => letter.toUpperCase());
  return name === value ? { value } : { name, value };
}

/** Go has no unions, so the branches become one object. The component checks which fields a branch needs. */
function mergeBranches({ def: { options, discriminator } }: z.ZodDiscriminatedUnion): z.ZodObject {
  const shapes = options.map((branch) => getShape(unwrap(branch) as z.ZodObject));
  const kinds = shapes.flatMap(
    (shape) => (unwrap(shape[discriminator] ?? z.never()) as z.ZodLiteral<string>).def.values,
  );
  const fields = shapes
    .flatMap((shape) => Object.entries(shape))
    .map(([name, field]) => [name, z.optional(field)] as const);
  return z.object({ ...Object.fromEntries(fields), [discriminator]: z.enum(kinds) });
}
