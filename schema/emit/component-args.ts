/**
 * Generates the components' args as named TypeScript interfaces. Types inferred from zod would lose all fields in a Pulumi
 * package schema.
 */
import * as z from "zod";
import { describeOption } from "../kit/inactive-options.ts";
import { targetKinds } from "../kit/option.ts";
import {
  listOptions,
  listSections,
  rangeOf,
  unwrap,
  defaultOf,
  isOptional,
  findDetails,
  getShape,
  sectionDetails,
} from "../kit/walk.ts";

/** Returns the content of `components/generated/args.ts`. */
export function componentArgs(cluster: z.ZodObject): string {
  const plainRoots = listPlainRoots(cluster);
  const sections = listSections(cluster);
  const interfaces = sections.map(({ path, schema, details }) => {
    const plain = path[0] !== undefined && plainRoots.has(path[0]);
    const fields = Object.entries(getShape(schema)).map(([name, field]) => {
      const isPlain = plain || (path.length === 0 && plainRoots.has(name));
      const type = typeText(field, [...path, name], isPlain);
      return `${documentation(field)}  ${name}${isRequired(field) ? "" : "?"}: ${type};\n`;
    });
    return `/** ${describeOption(details)} */\nexport interface ${interfaceName(path)} {\n${fields.join("")}}\n`;
  });
  return [
    "// Generated from schema/ by `npm run generate`. Edit the schema, not this file.\n",
    'import type { Input } from "@pulumi/pulumi";\n\n',
    interfaces.join("\n"),
  ].join("");
}

/** Returns the top-level args that contain an option that determines the resources on every target. They are not `Input`s. */
export function listPlainRoots(cluster: z.ZodObject): Set<string | undefined> {
  return new Set(
    listOptions(cluster)
      .filter(({ details }) => targetKinds.every((kind) => details.decides?.includes(kind)))
      .map(({ path }) => path[0]),
  );
}

/** Names the type of a section or option after its path. */
export function typeName(path: readonly string[]): string {
  const parts = path.filter((part) => part !== "[]" && part !== "*");
  const name = parts.map((part) => part.charAt(0).toUpperCase() + part.slice(1)).join("");
  const item = path.length !== parts.length ? "Item" : "";
  return parts.length === 0 ? "Cluster" : `${name}${item}`;
}

function interfaceName(path: readonly string[]): string {
  return `${typeName(path)}Args`;
}

export function isRequired(field: z.core.$ZodType): boolean {
  return defaultOf(field) === undefined && !isOptional(field);
}

function typeText(field: z.core.$ZodType, path: readonly string[], plain: boolean): string {
  const inner = unwrap(field);
  const input = (text: string) => (plain ? text : `Input<${text}>`);
  if (inner instanceof z.ZodObject) return input(interfaceName(path));
  if (inner instanceof z.ZodArray)
    return input(`${parenthesized(typeText(inner.def.element, [...path, "[]"], plain))}[]`);
  if (inner instanceof z.ZodRecord)
    return input(`Record<string, ${typeText(inner.def.valueType, [...path, "*"], plain)}>`);
  if (inner instanceof z.ZodEnum) return input(inner.options.map((value) => JSON.stringify(value)).join(" | "));
  if (inner instanceof z.ZodLiteral) return input(inner.def.values.map((value) => JSON.stringify(value)).join(" | "));
  if (inner instanceof z.ZodNumber) return input("number");
  if (inner instanceof z.ZodBoolean) return input("boolean");
  if (inner instanceof z.ZodUnknown) return "unknown";
  if (inner instanceof z.ZodDiscriminatedUnion)
    return input(inner.def.options.map((branch) => branchText(branch, path, plain)).join(" | "));
  if (inner instanceof z.ZodUnion)
    return input([...new Set(inner.def.options.map((branch) => typeText(branch, path, true)))].join(" | "));
  return input("string");
}

/** A union branch has no named interface, so its fields are inlined. */
function branchText(branch: z.core.$ZodType, path: readonly string[], plain: boolean): string {
  const inner = unwrap(branch);
  if (!(inner instanceof z.ZodObject)) return typeText(branch, path, plain);
  const fields = Object.entries(getShape(inner)).map(
    // The discriminator is not an `Input`, or TypeScript could not narrow the union.
    ([name, field]) =>
      `${name}${isRequired(field) ? "" : "?"}: ${typeText(field, [...path, name], plain || unwrap(field) instanceof z.ZodLiteral)}`,
  );
  return `{ ${fields.join("; ")} }`;
}

function parenthesized(type: string): string {
  return /[|&]/.test(type) && !type.startsWith("Input<") ? `(${type})` : type;
}

function documentation(field: z.core.$ZodType): string {
  const described = findDetails(field) ?? sectionDetails.get(unwrap(field));
  if (described?.retired !== undefined) return `  /** @deprecated ${describeOption(described)} */\n`;
  const description = describeArg(field);
  return description === undefined ? "" : `  /** ${description.replaceAll("*/", "*\\/")} */\n`;
}

/** Describes an option with its default, range and apply mode. Returns undefined for a section. */
export function describeArg(field: z.core.$ZodType): string | undefined {
  const details = findDetails(field);
  if (details === undefined) return undefined;
  const range = rangeOf(field);
  const value = defaultOf(field);
  const sentences = [
    value === undefined ? "" : `Default: ${JSON.stringify(value)}.`,
    range === undefined ? "" : `Range: ${range.min ?? ""} to ${range.max ?? ""}.`,
    details.unit === undefined ? "" : `Unit: ${details.unit}.`,
    `Apply mode: ${details.apply}.`,
    details.secret === true ? "Secret." : "",
    details.decides?.length ? `Must not be an Output on: ${details.decides.join(", ")}.` : "",
    details.since === undefined ? "" : `Since ${details.since}.`,
  ].filter((fact) => fact !== "");
  return `${describeOption(details)} ${sentences.join(" ")}`;
}
