/** Scans a JSON body in one pass, skipping strings, for facts that `JSON.parse` cannot provide or would be slow for. */
import {
  closeBrace,
  closeBracket,
  colon,
  endOfString,
  openBrace,
  openBracket,
  quote,
} from "../../../common/json-shape.ts";

export interface JsonScan {
  /** Number of top-level members, including duplicates. */
  members: number;
  /** Maximum nesting depth of arrays and objects. */
  depth: number;
  /** The body with its images emptied, because parsing 20 MB would block all other requests. */
  withoutImages: Buffer;
}

/** Smaller images are not worth removing. */
const minImageBytes = 64 * 1024;
const imageKeys: ReadonlySet<string> = new Set(["images", "image_url", "image"]);
/** How PNG, JPEG, GIF and WebP files start in base64. */
const imageStart = /^(?:iVBOR|\/9j\/|R0lGOD|UklGR)/;

/** Does not validate the syntax; the parser does. */
export function scanJson(bytes: Buffer): JsonScan {
  const kept: Buffer[] = [];
  let keptUntil = 0;
  let members = 0;
  let level = 0;
  let depth = 0;
  // Bounds of the last string and of the last key, without their quotes.
  let start = 0;
  let end = 0;
  let keyStart = 0;
  let keyEnd = 0;
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at];
    if (byte === openBrace || byte === openBracket) depth = Math.max(depth, (level += 1));
    else if (byte === closeBrace || byte === closeBracket) level -= 1;
    else if (byte === colon) {
      if (level === 1) members += 1;
      keyStart = start;
      keyEnd = end;
    } else if (byte === quote) {
      start = at + 1;
      at = end = endOfString(bytes, start);
      if (end - start >= minImageBytes && isImage(bytes.subarray(keyStart, keyEnd), bytes.subarray(start, end))) {
        kept.push(bytes.subarray(keptUntil, start));
        keptUntil = end;
      }
    }
  }
  return {
    members,
    depth,
    withoutImages: kept.length === 0 ? bytes : Buffer.concat([...kept, bytes.subarray(keptUntil)]),
  };
}

function isImage(key: Buffer, value: Buffer): boolean {
  const name = key.toString("latin1", 0, 16);
  const start = value.toString("latin1", 0, 10);
  return (
    imageKeys.has(name) || (name === "url" && start === "data:image") || (name === "data" && imageStart.test(start))
  );
}
