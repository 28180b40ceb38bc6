/** Measures JSON without parsing it. A parsed `{}` takes 20 times more memory than its text, so a size limit is not enough. */

export interface JsonShape {
  /** Maximum nesting depth of arrays and objects. */
  readonly depth: number;
  /** Elements and members. An empty array or object counts as having one. */
  readonly values: number;
  /** Arrays, objects and strings, including keys. Each needs an allocation. */
  readonly allocations: number;
}

export const quote = 0x22;
export const backslash = 0x5c;
export const colon = 0x3a;
export const comma = 0x2c;
export const openBrace = 0x7b;
export const closeBrace = 0x7d;
export const openBracket = 0x5b;
export const closeBracket = 0x5d;

/** Returns the offset of the closing quote. */
export function endOfString(bytes: Buffer, start: number): number {
  const first = bytes.indexOf(quote, start);
  if (first === -1) return bytes.length;
  if (bytes[first - 1] !== backslash) return first;
  // A search for each of many escaped quotes would be ten times slower.
  let end = start;
  while (end < bytes.length && bytes[end] !== quote) end += bytes[end] === backslash ? 2 : 1;
  return Math.min(end, bytes.length);
}

/** Returns which limit the text exceeds, as soon as it does. Does not validate the syntax. */
export function findExcess(bytes: Buffer, limits: Partial<JsonShape>): string | undefined {
  const { depth = Infinity, values = Infinity, allocations = Infinity } = limits;
  if (bytes.length <= Math.min(depth, values, allocations)) return undefined;
  let level = 0;
  let counted = 0;
  let allocated = 0;
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at];
    if (byte === comma) counted += 1;
    else if (byte === quote) {
      at = endOfString(bytes, at + 1);
      allocated += 1;
    } else if (byte === openBrace || byte === openBracket) {
      counted += 1;
      allocated += 1;
      if ((level += 1) > depth) return `is nested more than ${depth} levels deep`;
    } else if (byte === closeBrace || byte === closeBracket) level -= 1;
    if (counted > values) return `has more than ${values} values`;
    if (allocated > allocations) return `has more than ${allocations} strings, arrays and objects`;
  }
  return undefined;
}
