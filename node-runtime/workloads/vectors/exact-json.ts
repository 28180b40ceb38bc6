/** JSON in which an integer beyond 2^53 is a bigint, so that 64-bit IDs and timestamps in nanoseconds keep every digit. */

/** TypeScript does not declare it yet. */
const json = JSON as JSON & { rawJSON(text: string): unknown };

export function hasLongInteger(text: string): boolean {
  return /[\s:,[]-?\d{16}/.test(text);
}

/** A reviver is slow and recursive, so the caller must have limited the size and depth of text from a client. */
export function parseExact(text: string): unknown {
  if (!hasLongInteger(text)) return JSON.parse(text);
  return JSON.parse(text, (_name, item: unknown, { source = "" }: { source?: string } = {}) =>
    Number.isInteger(item) && !Number.isSafeInteger(item) && /^-?\d+$/.test(source) ? BigInt(source) : item,
  );
}

export function stringifyExact(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    // Few values have a bigint, and a replacer is slow.
    return JSON.stringify(value, (_name, item: unknown) =>
      typeof item === "bigint" ? json.rawJSON(String(item)) : item,
    );
  }
}
