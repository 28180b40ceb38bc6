/** Parses the list in the body of a batch request. Its elements contain the client's JSON, which must stay verbatim. */
import type * as z from "zod";
import { type JsonText, splitJson, splitJsonArray } from "../../common/json-text.ts";
import { invalidFields, maxErrors } from "../../http/error-handlers.ts";
import { checkShape } from "../../http/json-body.ts";

export const maxBatch = 1_000;

/**
 * @param verbatim the field of an element that stays JSON text
 * @throws ApiProblem `invalid-request`
 */
export function parseList<Element>(
  name: string,
  text: JsonText | undefined,
  schema: z.ZodType<Element>,
  verbatim: string,
): Element[] {
  const elements = text?.startsWith("[") === true ? splitJsonArray(text) : [];
  if (elements.length === 0 || elements.length > maxBatch)
    throw invalidFields([{ in: "body", field: name, message: `must be an array of 1 to ${maxBatch} ${name}` }]);
  return elements.map((element, index) => {
    const { rest, texts } = element.startsWith("{") ? splitJson(element, [verbatim]) : { rest: "null", texts: {} };
    if (rest.length > 5_000) checkShape(Buffer.from(rest), { values: 1_000 });
    const value = JSON.parse(rest) as { labels?: object } | null;
    // zod would drop this key without an error.
    if (Object.hasOwn(value?.labels ?? {}, "__proto__"))
      throw invalidFields([{ in: "body", field: `${name}[${index}].labels`, message: "must not contain __proto__" }]);
    const parsed = schema.safeParse(value && Object.assign(value, texts));
    if (parsed.success) return parsed.data;
    throw invalidFields(
      parsed.error.issues.slice(0, maxErrors).map(({ path, message }) => {
        return {
          in: "body",
          field: [`${name}[${index}]`, ...path].join(".").slice(0, 200),
          message: message.slice(0, 300),
        };
      }),
    );
  });
}
