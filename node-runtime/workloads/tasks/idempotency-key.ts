/** The `Idempotency-Key` request header (draft-ietf-httpapi-idempotency-key-header). */
import * as z from "zod";
import { ApiProblem } from "../../http/problem.ts";

/** A Structured Field string (RFC 9651), as the draft requires. */
const quoted = /^"(?:[ !#-[\]-~]|\\["\\]){1,255}"$/;
/** What most clients send. Node.js joins repeated headers with ", ", so that sequence needs quotes. */
const plain = /^(?!"|.*, )[ -~]{1,255}$/;

export const idempotencyHeaders = z.object({
  "idempotency-key": z
    .string()
    .refine(
      (value) => quoted.test(value) || plain.test(value),
      "must be sent once, with 1 to 255 printable ASCII characters, plain or in double quotes",
    )
    .optional()
    .describe(
      "The same as the body field idempotency_key, plain or in double quotes. If both are sent, they must match",
    ),
});

/**
 * Returns the body with the header's key.
 * @throws ApiProblem `invalid-request` if the body has a different key
 */
export function withIdempotencyHeader<Body extends { readonly idempotency_key?: string | undefined }>(
  body: Body,
  { "idempotency-key": header }: z.output<typeof idempotencyHeaders>,
): Body {
  if (header === undefined) return body;
  const key = quoted.test(header) ? (JSON.parse(header) as string) : header;
  if ((body.idempotency_key ?? key) === key) return { ...body, idempotency_key: key };
  throw new ApiProblem("invalid-request", "the Idempotency-Key header and the body field idempotency_key differ");
}
