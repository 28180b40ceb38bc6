/** Maps point IDs to document IDs: an integer to its digits, and a UUID to its lowercase form with hyphens. */
import { documentId } from "../input/fields.ts";
import { invalidBody } from "../problems.ts";
import { quote } from "./input.ts";

export const maxInteger = 2n ** 64n - 1n;

/** The points in one request. */
export const maxIds = 100_000;

const uuid = /^(?:urn:uuid:|\{)?([\da-f]{8})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{12})\}?$/i;

export function isInteger(id: string): boolean {
  return /^(?:0|[1-9]\d{0,19})$/.test(id) && (id.length < 20 || BigInt(id) <= maxInteger);
}

/** Returns JSON text. An ID from the native API that is no integer stays a string, even if it is no UUID. */
export function renderId(id: string): string {
  return isInteger(id) ? id : JSON.stringify(id);
}

/** Returns undefined if Qdrant would reject the ID. */
export function toDocumentId(value: unknown): string | undefined {
  if (typeof value === "string") return uuid.exec(value)?.slice(1).join("-").toLowerCase();
  return (Number.isSafeInteger(value) || typeof value === "bigint") && isInteger(String(value))
    ? String(value)
    : undefined;
}

export function describeInvalidId(value: unknown): string {
  return `${quote(value)} is not a valid point ID; use an unsigned integer or a UUID`;
}

/**
 * Returns the documents that an ID can refer to. A string also stands for itself, so that every ID in a response works in a request.
 * @throws ApiProblem
 */
export function parseId(field: string, value: unknown): string[] {
  const ids = new Set([toDocumentId(value), documentId.safeParse(value).data].filter((id) => id !== undefined));
  if (ids.size === 0) throw invalidBody(field, describeInvalidId(value));
  return [...ids];
}

/** @throws ApiProblem */
export function parseIds(field: string, values: readonly unknown[]): string[][] {
  if (values.length > maxIds) throw invalidBody(field, `must have at most ${maxIds} IDs, got ${values.length}`);
  return values.map((value, at) => parseId(`${field}[${at}]`, value));
}
