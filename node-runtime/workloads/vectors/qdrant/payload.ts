/** Converts between a payload and a document. The text of a payload is the document's content, and the rest is its metadata. */
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import { contentField } from "../input/documents.ts";
import type { FieldFault } from "../input/fields.ts";
import { contentFieldKey as marker } from "../input/metadata.ts";
import type { Filter } from "../types.ts";

export type Payload = Readonly<Record<string, unknown>>;

export interface DocumentParts {
  readonly content: string | null;
  readonly fields: Payload;
}

/** LangChain.js and Haystack, LangChain for Python, and Open WebUI. */
export const textFields: readonly string[] = ["content", "page_content", "text"];

/** LlamaIndex stores a whole node as JSON. It stays in the metadata, and the content is a copy of its text. */
const nodeField = "_node_content";

const sourceFields = [nodeField, ...textFields];

/** Returns undefined if the payload has no field for the content. */
function locateText({ content, fields }: DocumentParts): string | undefined {
  if (content === null) return undefined;
  if (fields[marker] === nodeField && nodeField in fields) return nodeField;
  const free = textFields.filter((name) => !(name in fields));
  return free.find((name) => name === fields[marker]) ?? free[0];
}

/** Selects the documents whose payload has their content in this text field, if they have any. It mirrors {@link locateText}. */
export function showsContentIn(field: string): Filter {
  const has = (name: string): Filter => ({ operator: "exists", field: name });
  const isMarked = (name: string): Filter => ({ operator: "in", field: marker, values: [name] });
  const not = (filter: Filter): Filter => ({ operator: "not", filter });
  const and = (...filters: Filter[]): Filter => ({ operator: "and", filters });
  const isElsewhere = textFields.filter((name) => name !== field).map((name) => and(isMarked(name), not(has(name))));
  const isFirstFree = and(...textFields.slice(0, textFields.indexOf(field)).map(has), ...isElsewhere.map(not));
  return and(not(has(field)), not(and(isMarked(nodeField), has(nodeField))), {
    operator: "or",
    filters: [isMarked(field), isFirstFree],
  });
}

export function toPayload(document: DocumentParts): Payload {
  const field = locateText(document);
  if (field === undefined) return document.fields;
  const fields = document.fields[marker] === field ? omit(document.fields, marker) : document.fields;
  return field === nodeField ? fields : { [field]: document.content, ...fields };
}

/** @param previous the document that is being updated. Its text and metadata are rearranged only if they change */
export function fromPayload(payload: Payload, previous?: DocumentParts): DocumentParts | FieldFault {
  const before = previous === undefined ? {} : toPayload(previous);
  if (marker in payload && payload[marker] !== before[marker]) return { field: `.${marker}`, message: "is reserved" };
  const current = previous && locateText(previous);
  const changed = sourceFields.filter((name) => payload[name] !== before[name]);
  // The payload does not show this content, so no change of it may lose the content.
  if (previous !== undefined && previous.content !== null && current === undefined)
    return { content: previous.content, fields: payload };
  for (const field of current === undefined ? changed : [current, ...changed]) {
    const content = field === nodeField ? readNodeText(payload[field]) : payload[field];
    if (typeof content !== "string") continue;
    const [fault] = contentField.safeParse(content).error?.issues ?? [];
    if (fault !== undefined) return { field: `.${field}`, message: fault.message };
    const fields = field === nodeField ? payload : omit(payload, field);
    return { content, fields: locateText({ content, fields }) === field ? fields : { ...fields, [marker]: field } };
  }
  return { content: null, fields: payload };
}

function omit(fields: Payload, name: string): Payload {
  return Object.fromEntries(Object.entries(fields).filter(([each]) => each !== name));
}

function readNodeText(json: unknown): unknown {
  const node = typeof json === "string" ? parseJson(json) : undefined;
  if (!isMap(node)) return undefined;
  return isMap(node["text_resource"]) ? node["text_resource"]["text"] : node["text"];
}
