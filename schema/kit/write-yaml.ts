/** Writes YAML in which every text is the same text to all readers: those of 1.2, those of 1.1, and Go's. */
import { Document, type SchemaOptions, type ToStringOptions, visit } from "yaml";
import { pulumiScalar } from "./yaml-scalars.ts";

/** Ends of lines to YAML 1.1, and what it doesn't let stand in a file. */
const unprintable = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** The text of a value. What is there twice is written twice. */
export function writeYaml(
  value: unknown,
  options: Pick<SchemaOptions & ToStringOptions, "lineWidth" | "sortMapEntries"> = {},
): string {
  return documentText(new Document(value, { ...options, aliasDuplicateObjects: false, compat: "yaml-1.1" }), options);
}

/** The same for a document that was made or changed by hand. Comments and quotes that it was read with stay. */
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
