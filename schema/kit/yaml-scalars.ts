/**
 * Parses plain scalars as Pulumi does. Its Go YAML parser mixes 1.1 and 1.2: `no` is a string, but `017` is 15, `1_2` is 12,
 * and `2027-01-01` is a timestamp that reaches the program as a different string.
 */

const keywords: Readonly<Record<string, boolean | number | null>> = {
  ...Object.fromEntries(["true", "True", "TRUE"].map((word) => [word, true])),
  ...Object.fromEntries(["false", "False", "FALSE"].map((word) => [word, false])),
  ...Object.fromEntries(["", "~", "null", "Null", "NULL"].map((word) => [word, null])),
};

/** Returns the value that a Pulumi program receives for a plain scalar. */
export function pulumiScalar(word: string): string | number | boolean | null {
  if (Object.hasOwn(keywords, word)) return keywords[word] ?? null;
  return parseTimestamp(word) ?? parseNumber(word) ?? word;
}

function parseNumber(word: string): number | undefined {
  if (!/^[-+.\d]/.test(word)) return undefined;
  const [, sign, digits = ""] = /^([-+]?)(.*)$/s.exec(word.replaceAll("_", "")) ?? [];
  const isNumber = /^(?:0x[\da-f]+|0o[0-7]+|0b[01]+|(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?)$/i.test(digits);
  const magnitude = isNumber ? Number(digits.replace(/^0([0-7]+)$/, "0o$1")) : NaN;
  // A number that is too large for Go stays a string. A commit ID may look like 1e99999.
  if (!Number.isFinite(magnitude)) return undefined;
  return sign === "-" ? -magnitude : magnitude;
}

const timestampPattern =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:([Tt]| +)(\d\d?):(\d\d?):(\d\d?)(?:[.,](\d+))?(Z|[-+]\d\d:\d\d)?)?$/;

function parseTimestamp(word: string): string | undefined {
  const [, year, month, day, separator, hour, minute, second, fraction = "", zone] = timestampPattern.exec(word) ?? [];
  // A timestamp has both a T and a zone, or neither.
  if (year === undefined || /t/i.test(separator ?? "") !== (zone !== undefined)) return undefined;
  const pad = (digits = "") => digits.padStart(2, "0");
  const date = `${year}-${pad(month)}-${pad(day)}`;
  const clock = [hour, minute, second].map(pad).join(":");
  const moment = new Date(`${date}T${clock}Z`);
  if (Number.isNaN(moment.getTime()) || !moment.toISOString().startsWith(date)) return undefined;
  const offset = zone === undefined || zone === "Z" ? undefined : zone.replace(":", "");
  const rest = `.${fraction.slice(0, 9)}`.replace(/\.?0*$/, "");
  return `${date} ${clock}${rest} ${offset ?? "+0000"} ${offset ?? "UTC"}`;
}

/**
 * Converts a timestamp as Pulumi passes it (`2027-12-31 23:59:59 +0000 UTC`) to ISO 8601. Returns undefined for other
 * strings.
 */
export function fromPulumiTime(text: string): string | undefined {
  const [, date, clock, hours, minutes] =
    /^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d(?:\.\d+)?) ([-+]\d\d)(\d\d) \S+$/.exec(text) ?? [];
  return date === undefined
    ? undefined
    : `${date}T${clock ?? ""}${`${hours ?? ""}:${minutes ?? ""}`.replace("+00:00", "Z")}`;
}
