/** Locates the first syntax error in JSON. V8's messages include a position only for some errors, and they quote the input. */

const token =
  /[\t\n\r ]+|"[ !#-[\]-\uffff]*(?:\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})[ !#-[\]-\uffff]*)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null|[[\]{},:]/y;

/** Locating an error costs ten times as much as parsing. */
const maxLocatedLength = 2 * 1024 * 1024;

type Expected = "value" | "value or ]" | "key" | "key or }" | ":" | ", or ]" | ", or }" | "the end";

/** The zero-based character position of an error, and what was expected there. */
interface JsonSyntaxError {
  position: number;
  expected: string;
}

/**
 * Returns a message such as `expected ":" at line 1, column 6`.
 * @param text the input that `JSON.parse` rejected
 */
export function describeJsonSyntaxError(text: string): string {
  if (text.length > maxLocatedLength) return "the input is too large to locate the error";
  const { position, expected } = findJsonSyntaxError(text);
  const lines = text.slice(0, position).split("\n");
  const location = `line ${lines.length}, column ${(lines.at(-1) ?? "").length + 1}`;
  return `expected ${describeToken(expected)} at ${location}${position < text.length ? "" : ", but the input ends"}`;
}

/** Quotes the punctuation in {@link JsonSyntaxError.expected}, so that it stands out in a sentence. */
export function describeToken(expected: string): string {
  return expected.replace(/[,:\]}]/g, '"$&"').replace(/^(?:value|key)/, "a $&");
}

export function findJsonSyntaxError(text: string): JsonSyntaxError {
  const open: ("{" | "[")[] = [];
  let expected: Expected = "value";
  let position = 0;
  while (position < text.length) {
    token.lastIndex = position;
    const found = token.exec(text)?.[0];
    if (found === undefined) break;
    const next = nextState(found, expected, open);
    if (next === undefined) break;
    expected = next;
    position += found.length;
  }
  return { position, expected };
}

function afterValue(open: readonly ("{" | "[")[]): Expected {
  const inside = open.at(-1);
  return inside === undefined ? "the end" : inside === "{" ? ", or }" : ", or ]";
}

function nextState(found: string, expected: Expected, open: ("{" | "[")[]): Expected | undefined {
  const [first = ""] = found;
  if ("\t\n\r ".includes(first)) return expected;
  const takesValue = expected === "value" || expected === "value or ]";
  switch (first) {
    case "{":
    case "[":
      if (!takesValue) return undefined;
      open.push(first);
      return first === "{" ? "key or }" : "value or ]";
    case "}":
    case "]": {
      const allowed = first === "}" ? ["key or }", ", or }"] : ["value or ]", ", or ]"];
      if (!allowed.includes(expected)) return undefined;
      open.pop();
      return afterValue(open);
    }
    case ",":
      if (expected === ", or }") return "key";
      return expected === ", or ]" ? "value" : undefined;
    case ":":
      return expected === ":" ? "value" : undefined;
    case '"':
      if (expected === "key" || expected === "key or }") return ":";
      return takesValue ? afterValue(open) : undefined;
    default:
      return takesValue ? afterValue(open) : undefined;
  }
}
