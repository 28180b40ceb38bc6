/** Multipart bodies, in which OpenAI's clients upload audio and images. */
import { randomUUID } from "node:crypto";
import { ApiProblem } from "../../../http/problem.ts";
import type { Fields } from "./body.ts";
import { invalidField } from "./fields.ts";

export interface ParsedForm {
  /** The parts that are not files. */
  fields: Fields;
  contentType: string;
  /** Returns the form with this model name. */
  encode: (model: string) => Buffer[];
}

const maxParts = 200;

/** The parser and the encoder copy their input ten times, so they get a placeholder for any larger content. */
const maxInlineBytes = 4 * 1024;

function invalidForm(reason = "is not a valid multipart form"): ApiProblem {
  return new ApiProblem("invalid-request", `the body ${reason}`);
}

/** Returns the form with placeholders, and the content that each stands for, in order. */
function extractContents(bytes: Buffer, contentType: string): { outline: Buffer; contents: Map<string, Buffer> } {
  const [, quoted, plain] = /;\s*boundary=(?:"([^"]+)"|([^;\s]+))/i.exec(contentType) ?? [];
  const delimiter = `\r\n--${quoted ?? plain ?? ""}`;
  const pieces: Buffer[] = [];
  const contents = new Map<string, Buffer>();
  for (let start = 0, count = 0; start < bytes.length; count += 1) {
    if (count > maxParts) throw invalidForm(`has more than ${maxParts} parts`);
    const end = bytes.indexOf(delimiter, start + 1);
    const part = bytes.subarray(start, end === -1 ? undefined : end);
    start += part.length;
    if (part.length <= maxInlineBytes) {
      pieces.push(part);
      continue;
    }
    const headEnd = part.subarray(0, maxInlineBytes).indexOf("\r\n\r\n");
    if (headEnd === -1) throw invalidForm();
    const head = part.subarray(0, headEnd + 4);
    const content = part.subarray(headEnd + 4);
    const isBase64 = /^content-transfer-encoding:\s*base64/im.test(head.toString());
    const placeholder = randomUUID();
    contents.set(placeholder, isBase64 ? Buffer.from(content.toString("latin1"), "base64") : content);
    pieces.push(head, Buffer.from(isBase64 ? btoa(placeholder) : placeholder));
  }
  return { outline: Buffer.concat(pieces), contents };
}

function restoreContents(outline: Buffer, contents: ReadonlyMap<string, Buffer>): Buffer[] {
  const pieces: Buffer[] = [];
  let start = 0;
  for (const [placeholder, content] of contents) {
    const at = outline.indexOf(placeholder, start);
    if (at === -1) throw invalidForm();
    pieces.push(outline.subarray(start, at), content);
    start = at + placeholder.length;
  }
  return [...pieces, outline.subarray(start)];
}

/**
 * Parses a form and encodes it again, so that a backend with a different parser cannot find a model name that was never
 * checked.
 * @throws ApiProblem if the form is invalid
 */
export async function parseForm(bytes: Buffer, givenType: string): Promise<ParsedForm> {
  const { outline, contents } = extractContents(bytes, givenType);
  // oxlint-disable-next-line typescript/no-deprecated -- It cannot stream, but the body is buffered anyway for retries.
  const form = await new Response(outline, { headers: { "content-type": givenType } }).formData().catch(() => {
    throw invalidForm();
  });
  if (form.getAll("model").length > 1) throw invalidField("model", "must be given only once");
  const fields = Object.fromEntries(
    [...form].flatMap(([name, value]) =>
      typeof value === "string" ? [[name, contents.get(value)?.toString() ?? value]] : [],
    ),
  );
  form.delete("model");
  const encoded = new Response(form);
  const contentType = encoded.headers.get("content-type") ?? "";
  const rest = restoreContents(Buffer.from(await encoded.arrayBuffer()), contents);
  const head = `--${contentType.split("boundary=")[1] ?? ""}\r\nContent-Disposition: form-data; name="model"\r\n\r\n`;
  return { fields, contentType, encode: (model) => [Buffer.from(`${head}${model}\r\n`), ...rest] };
}
