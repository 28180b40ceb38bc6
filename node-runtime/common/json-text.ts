/**
 * Handles JSON as raw text. `JSON.parse` rounds 9007199254740993 and `JSON.stringify` writes 1e400 as null, so client values
 * are extracted from the enclosing object before parsing and reinserted on serialization.
 */

import { backslash, closeBrace, closeBracket, colon, comma, openBrace, openBracket, quote } from "./json-shape.ts";

/** The text of one valid JSON value. */
export type JsonText = string & { readonly isJson: unique symbol };

export function toJsonText(value: unknown): JsonText {
  return JSON.stringify(value) as JsonText;
}

export const jsonNull = toJsonText(null);

/** Serializes `fields` with `JSON.stringify` and appends `texts` verbatim. The keys of `texts` must need no escaping. */
export function buildJsonObject(fields: object, texts: Readonly<Record<string, JsonText>>): JsonText {
  let text = JSON.stringify(fields).slice(0, -1);
  for (const name in texts) text += `${text.length === 1 ? "" : ","}"${name}":${texts[name] ?? jsonNull}`;
  return `${text}}` as JsonText;
}

export function buildJsonArray(texts: readonly JsonText[]): JsonText {
  return `[${texts.join(",")}]` as JsonText;
}

interface JsonSplit<Name extends string> {
  /** The text with each extracted value replaced by null. */
  rest: string;
  /** If a key is duplicated, the last value wins, as in `JSON.parse`. */
  texts: Partial<Record<Name, JsonText>>;
  /** Maximum nesting depth of the whole text. */
  depth: number;
}

/**
 * Extracts the values of the named top-level members in one pass.
 * @param text valid JSON
 */
export function splitJson<Name extends string>(text: string, names: readonly Name[]): JsonSplit<Name> {
  const texts: JsonSplit<Name>["texts"] = {};
  let rest = "";
  let restUntil = 0;
  let level = 0;
  let depth = 0;
  // The quote positions of the latest string, and the member being extracted.
  let open = 0;
  let close = 0;
  let name: Name | undefined;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code === quote) {
      open = at;
      at = close = findClosingQuote(text, open);
    } else if (code === openBrace || code === openBracket) {
      const nested = level === 0 ? { end: at, depth: 0 } : skipNested(text, at);
      at = nested.end;
      level = 1;
      depth = Math.max(depth, 1 + nested.depth);
    } else if (code === colon && level === 1) {
      const written = text.slice(open + 1, close);
      const key = written.includes("\\") ? (JSON.parse(`"${written}"`) as string) : written;
      name = names.find((wanted) => wanted === key);
      if (name === undefined) continue;
      rest += `${text.slice(restUntil, at)}:null`;
      restUntil = at + 1;
    } else if (code === comma || code === closeBrace || code === closeBracket) {
      if (level === 1 && name !== undefined) {
        texts[name] = text.slice(restUntil, at).trim() as JsonText;
        restUntil = at;
      }
      if (code !== comma) level -= 1;
    }
  }
  return { rest: rest + text.slice(restUntil), texts, depth };
}

/**
 * Returns the elements of an array.
 * @param text a valid JSON array without surrounding whitespace
 */
export function splitJsonArray(text: JsonText): JsonText[] {
  const elements: JsonText[] = [];
  let start = 1;
  for (let at = 1; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code === quote) at = findClosingQuote(text, at);
    else if (code === openBrace || code === openBracket) at = skipNested(text, at).end;
    else if (code === comma || code === closeBracket) {
      const element = text.slice(start, at).trim();
      if (element !== "") elements.push(element as JsonText);
      start = at + 1;
    }
  }
  return elements;
}

/** Every character of a payload passes through this loop, so it compares with as few values as possible. */
function skipNested(text: string, start: number): { end: number; depth: number } {
  let level = 0;
  let depth = 0;
  let end = start;
  for (; end < text.length; end += 1) {
    const code = text.charCodeAt(end);
    if (code === 0x22) end = findClosingQuote(text, end);
    else if (code < 0x5b) continue;
    else if (code === 0x5b || code === 0x7b) depth = Math.max(depth, (level += 1));
    else if ((code === 0x5d || code === 0x7d) && (level -= 1) === 0) break;
  }
  return { end, depth };
}

/** Removes whitespace and unnecessary escapes. Numbers stay verbatim. */
export function compactJson(text: JsonText): JsonText {
  let compact = "";
  let at = 0;
  for (let open = text.indexOf('"'); open !== -1; open = text.indexOf('"', at)) {
    compact += text.slice(at, open).replace(/\s+/g, "");
    at = findClosingQuote(text, open) + 1;
    compact += JSON.stringify(JSON.parse(text.slice(open, at)));
  }
  return (compact + text.slice(at).replace(/\s+/g, "")) as JsonText;
}

/** Parses a value for comparison. Numbers that could lose precision are represented by their source text. */
export function comparableJson(text: JsonText): unknown {
  // A reviver makes parsing several times slower.
  if (!/[\d.]{16}|\de\+?\d\d/i.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_key, value: unknown, { source = "" }: { source?: string } = {}) => {
    if (typeof value !== "number" || String(value) === source) return value;
    const isRounded = Math.abs(value) > Number.MAX_SAFE_INTEGER || /[1-9](?:\.?\d){17}/.test(source);
    return isRounded ? { "\0number": source } : value;
  });
}

function findClosingQuote(text: string, open: number): number {
  for (let at = text.indexOf('"', open + 1); at !== -1; at = text.indexOf('"', at + 1)) {
    let before = at - 1;
    while (text.charCodeAt(before) === backslash) before -= 1;
    if ((at - before) % 2 === 1) return at;
  }
  return text.length;
}
