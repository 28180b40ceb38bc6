/** Parses handwritten YAML and JSON. Errors report a location and never the content, which may be a secret. */
import { type Document, type ErrorCode, isScalar, LineCounter, parseAllDocuments, visit } from "yaml";
import { describeToken, findJsonSyntaxError } from "./json-syntax-error.ts";
import { pulumiScalar } from "./yaml-scalars.ts";

/** A one-based position in a text. */
export interface Location {
  line: number;
  column: number;
}

/** A syntax error and its location. */
export interface SyntaxProblem extends Location {
  message: string;
}

/** `yaml` is YAML 1.2 with merge keys, `pulumi` is YAML as Pulumi parses it, and `json` is strict JSON. */
export type Dialect = "yaml" | "pulumi" | "json";

/** Returns the dialect of a file that Pulumi does not read. */
export function dialectOf(path: string): Dialect {
  return /\.json$/i.test(path) ? "json" : "yaml";
}

export interface ParsedText {
  /** Empty if there are syntax errors. */
  documents: readonly { tree: Document; value: unknown }[];
  /** All duplicate keys, or only the first other error, because later parser errors follow from it. */
  syntaxErrors: readonly SyntaxProblem[];
  toLocation: (offset: number) => Location;
}

/** Decodes UTF-8 or (as Windows writes it) UTF-16 and removes the BOM. Returns undefined for invalid bytes. */
export function decodeText(bytes: Uint8Array): string | undefined {
  const [first, second] = bytes;
  const encoding =
    first === 0xff && second === 0xfe ? "utf-16le" : first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

export const duplicateKey = "Map keys must be unique";

const quoteHint = "quote strings that contain special characters";
const reasons: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: "invalid escape sequence in double quotes; use single quotes to keep a backslash",
  BAD_INDENT: "the indentation is wrong, or an earlier bracket is not closed",
  BAD_SCALAR_START: `a value cannot start with this character; ${quoteHint}`,
  BLOCK_AS_IMPLICIT_KEY: `the line has a second key or is indented too far; ${quoteHint}`,
  MISSING_CHAR: "a closing quote or bracket, a comma, a colon or a space is missing",
  MULTILINE_IMPLICIT_KEY: "a key is missing its colon, or the space after the colon",
  RESOURCE_EXHAUSTION: "the document is nested too deeply",
  TAB_AS_INDENT: "tabs are not allowed in indentation; use spaces",
};

/** Parses all documents of a text. Never throws. */
export function readDocuments(source: string, dialect: Dialect = "yaml"): ParsedText {
  // YAML allows a bare CR as a line break, but the parser does not. The replacement preserves all offsets.
  const text = source.replace(/^\ufeff/, "").replace(/\r(?!\n)/g, "\n");
  const lineCounter = new LineCounter();
  // The parser's warnings would be printed to the terminal and quote the file.
  const trees = parseAllDocuments(text, {
    lineCounter,
    merge: true,
    prettyErrors: false,
    logLevel: "error",
    uniqueKeys: false,
  });
  const toLocation = (offset: number): Location => {
    const { line, col } = lineCounter.linePos(offset);
    return { line: Math.max(line, 1), column: Math.max(col, 1) };
  };
  const errors = dialect === "json" && text.trim() !== "" ? findJsonErrors(text) : [];
  if (errors.length === 0) errors.push(...findSyntaxErrors(trees));
  if (dialect !== "json") errors.splice(0, Infinity, ...(findUnicodeSpace(text, trees) ?? errors));
  const documents = (errors.length > 0 ? [] : trees).flatMap((tree) => {
    const result = toValue(tree, dialect);
    if ("value" in result) return [{ tree, value: result.value }];
    errors.push(result);
    return [];
  });
  const syntaxErrors = errors.map(({ message, offset }) => ({ message, ...toLocation(offset) }));
  return { documents: errors.length > 0 ? [] : documents, syntaxErrors, toLocation };
}

interface ParseError {
  message: string;
  offset: number;
}

function findSyntaxErrors(trees: readonly Document[]): ParseError[] {
  const [first] = trees.flatMap((tree) => tree.errors).sort((a, b) => a.pos[0] - b.pos[0]);
  if (first === undefined) return trees.flatMap(findDuplicateKeys).sort((a, b) => a.offset - b.offset);
  return [{ message: reasons[first.code] ?? `unexpected content in YAML; ${quoteHint}`, offset: first.pos[0] }];
}

/**
 * A Unicode space after a key's colon or in the indentation looks correct, but YAML reads it as part of a plain scalar.
 * It is the cause of whatever the parser reports after it.
 */
function findUnicodeSpace(text: string, trees: readonly Document[]): ParseError[] | undefined {
  if (!/(?! )\p{Zs}/u.test(text)) return undefined;
  let offset = Infinity;
  for (const tree of trees) {
    visit(tree, {
      Scalar(role, { type, range }, ancestors) {
        if (type !== "PLAIN" || !range) return;
        // A value on the line of its key is free text.
        const startsLine = /^ *$/.test(text.slice(text.lastIndexOf("\n", range[0]) + 1, range[0]));
        if (role !== "key" && !startsLine && ancestors.length > 1) return;
        const found = /(?<=^|^[\w:.-]+:)(?! )\p{Zs}/u.exec(text.slice(range[0], range[1]));
        if (found !== null) offset = Math.min(offset, range[0] + found.index);
      },
    });
  }
  if (offset === Infinity) return undefined;
  const code = text.charCodeAt(offset).toString(16).toUpperCase().padStart(4, "0");
  const name = code === "00A0" ? "a no-break space" : "a Unicode space";
  return [{ message: `${name} (U+${code}) is not whitespace in YAML; replace it with an ordinary space`, offset }];
}

/** The parser's own check is quadratic and takes seconds for a map with thousands of keys. */
function findDuplicateKeys(tree: Document): ParseError[] {
  const errors: ParseError[] = [];
  visit(tree, {
    Map(_, { items }) {
      const seen = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        if (seen.has(key.value)) errors.push({ message: duplicateKey, offset: key.range?.[0] ?? 0 });
        seen.add(key.value);
      }
    },
  });
  return errors;
}

function toValue(tree: Document, dialect: Dialect): { value: unknown } | ParseError {
  const anchors = new Set<string>();
  let unresolved: number | undefined;
  visit(tree, {
    Alias(_, { source, range }) {
      if (!anchors.has(source)) unresolved ??= range?.[0] ?? 0;
    },
    Value(_, { anchor }) {
      if (anchor !== undefined) anchors.add(anchor);
    },
    Scalar(_, scalar) {
      const { anchor, type, tag, source, value } = scalar;
      if (anchor !== undefined) anchors.add(anchor);
      const isPlain = type === "PLAIN" && tag === undefined && typeof value !== "symbol";
      if (dialect === "pulumi" && isPlain && source !== undefined) scalar.value = pulumiScalar(source);
    },
  });
  if (unresolved !== undefined) {
    return { message: `* starts an alias, but no earlier anchor has that name; ${quoteHint}`, offset: unresolved };
  }
  try {
    const value: unknown = tree.toJS({ maxAliasCount: 100 });
    // Throws on a circular value.
    if (anchors.size > 0) JSON.stringify(value);
    return { value };
  } catch {
    const message =
      "the aliases cannot be resolved: they expand too far, are circular, or merge a value that is not a map";
    return { message, offset: 0 };
  }
}

function findJsonErrors(text: string): ParseError[] {
  const { position, expected } = findJsonSyntaxError(text);
  const atEnd = position === text.length;
  if (atEnd && expected === "the end") return [];
  return [
    {
      message: `not JSON: expected ${describeToken(expected)}${atEnd ? ", but the input ends" : ""}`,
      offset: position,
    },
  ];
}
