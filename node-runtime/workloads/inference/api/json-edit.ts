/** Edits top-level members of a JSON object and keeps all other bytes, so that large numbers and images pass unchanged. */
import {
  closeBrace,
  closeBracket,
  colon,
  comma,
  endOfString,
  openBrace,
  openBracket,
  quote,
} from "../../../common/json-shape.ts";

/** Larger bodies are returned in parts rather than copied. */
const maxCopyBytes = 256 * 1024;

/**
 * Replaces or adds members.
 * @param body a valid JSON object with at least one member and without duplicates
 */
export function setMembers(body: Buffer, members: Readonly<Record<string, unknown>>): Buffer | Buffer[] {
  const missing = new Map(Object.entries(members));
  if (missing.size === 0) return body;
  const parts: Buffer[] = [];
  let keptUntil = 0;
  let level = 0;
  let stringStart = 0;
  let name = "";
  let valueStart = 0;
  for (let at = 0; at < body.length; at += 1) {
    const byte = body[at];
    if (byte === quote) {
      stringStart = at;
      at = endOfString(body, at + 1);
    } else if (level === 1 && byte === colon) {
      name = JSON.parse(body.toString("utf8", stringStart, at)) as string;
      valueStart = at + 1;
    } else if (level === 1 && (byte === comma || byte === closeBrace)) {
      if (missing.delete(name)) {
        parts.push(body.subarray(keptUntil, valueStart), Buffer.from(JSON.stringify(members[name])));
        keptUntil = at;
      }
      if (byte === comma) continue;
      const added = missing.size === 0 ? "}" : `,${JSON.stringify(Object.fromEntries(missing)).slice(1)}`;
      parts.push(body.subarray(keptUntil, at), Buffer.from(added));
      break;
    } else if (byte === openBrace || byte === openBracket) level += 1;
    else if (byte === closeBrace || byte === closeBracket) level -= 1;
  }
  return body.length > maxCopyBytes ? parts : Buffer.concat(parts);
}
