/** Multipart bodies, in which OpenAI's clients upload audio and images. */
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

/**
 * Parses a form and encodes it again, so that a backend with a different parser cannot find a model name that was never
 * checked. @throws ApiProblem if the form is invalid
 */
export async function parseForm(bytes: Buffer, givenType: string): Promise<ParsedForm> {
  // oxlint-disable-next-line typescript/no-deprecated -- It cannot stream, but the body is buffered anyway for retries.
  const form = await new Response(bytes, { headers: { "content-type": givenType } }).formData().catch(() => {
    throw new ApiProblem("invalid-request", "the body is not a valid multipart form");
  });
  if (form.getAll("model").length > 1) throw invalidField("model", "must be given only once");
  const fields = Object.fromEntries([...form].filter(([, value]) => typeof value === "string"));
  form.delete("model");
  const encoded = new Response(form);
  const contentType = encoded.headers.get("content-type") ?? "";
  const rest = Buffer.from(await encoded.arrayBuffer());
  const head = `--${contentType.split("boundary=")[1] ?? ""}\r\nContent-Disposition: form-data; name="model"\r\n\r\n`;
  return { fields, contentType, encode: (model) => [Buffer.from(`${head}${model}\r\n`), rest] };
}
