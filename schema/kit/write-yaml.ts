/** Writes YAML whose strings parse identically in YAML 1.2, YAML 1.1 and Go's parser. */
import { Document, type SchemaOptions, type ToStringOptions, visit } from "yaml";
import { pulumiScalar } from "./yaml-scalars.ts";

/** Characters that YAML 1.1 treats as line breaks or forbids. */
const unprintable = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Serializes a value as YAML. Repeated objects are written out instead of aliased. */
export function writeYaml(
  value: unknown,
  options: Pick<SchemaOptions & ToStringOptions, "lineWidth" | "sortMapEntries"> = {},
): string {
  return documentText(new Document(value, { ...options, aliasDuplicateObjects: false, compat: "yaml-1.1" }), options);
}

/** Serializes a document that was built or edited manually. Preserves its comments and quoting. */
export function documentText(document: Document, options: ToStringOptions = {}): string {
  visit(document, {
    Scalar(_, scalar) {
      const { value, source } = scalar;
      if (typeof value !== "string") return;
      const isMisread = source !== value && (pulumiScalar(value) !== value || value === "=" || value === "<<");
      if (isMisread || value.search(unprintable) >= 0) scalar.type = "QUOTE_DOUBLE";
    },
  });
  return document
    .toString(options)
    .replace(unprintable, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
