/** The headers `Range` of downloads (RFC 9110) and `Content-Range` of upload chunks. */
import { artifactProblem } from "../problems.ts";
import { quote } from "./names.ts";

/** From `start` (inclusive) to `end` (exclusive). */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/**
 * @returns undefined for the whole content: the RFC lets a server ignore other units and multiple ranges
 * @throws ApiProblem if no byte of the range exists
 */
export function parseRange(header: string | undefined, size: number): ByteRange | undefined {
  const [, first = "", last = ""] = /^bytes=(\d*)-(\d*)$/i.exec(header ?? "") ?? [];
  if (first === "" && last === "") return undefined;
  const start = first === "" ? Math.max(0, size - Number(last)) : Number(first);
  const end = first === "" || last === "" ? size : Math.min(size, Number(last) + 1);
  if (start < end) return { start, end };
  const headers = { "content-range": `bytes */${size}` };
  throw artifactProblem("range-not-satisfiable", `the range ${quote(header)} is outside the ${size} bytes`, {
    headers,
  });
}

/** @throws ApiProblem */
export function parseContentRange(header: string): ByteRange {
  const [, first, last] = /^(?:bytes[ =])?(\d{1,15})-(-1|\d{1,15})(?:\/(?:\d+|\*))?$/.exec(header) ?? [];
  const range = { start: Number(first), end: Number(last) + 1 };
  if (range.start <= range.end) return range;
  throw artifactProblem("range-not-satisfiable", `the Content-Range ${quote(header)} is not <first byte>-<last byte>`);
}
