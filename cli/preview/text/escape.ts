/** Escapes untrusted text so that it cannot run commands, close a block, mention users or hide content. */
import { stripVTControlCharacters } from "node:util";

const lineBreak = /\r\n|[\n\r\v\f\u0085\u2028\u2029]/u;
/** Excludes the joiners for emoji and letters, which occur in normal text. */
const invisibleCharacters = /(?!\u200c|\u200d|\ufe0e|\ufe0f)[\p{Cc}\p{Cs}\p{Default_Ignorable_Code_Point}]/gu;
/** Words that neither Markdown nor GitHub or GitLab interpret, unlike `GH-1` and `www.example.com`. */
const plainWord = /^(?!GH-\d)(?:[a-z\d]|\P{ASCII})+(?:[-'](?:[a-z\d]|\P{ASCII})+)*$/iu;

/** Splits a text into lines without colours. Invisible and bidi control characters are escaped, as in `\u202e`. */
export function sanitizeLines(text: string): string[] {
  return stripVTControlCharacters(text)
    .split(lineBreak)
    .map((line) => line.replaceAll("\t", " ").replaceAll(invisibleCharacters, escapeUnicode));
}

/** Uses JSON notation. */
function escapeUnicode(character: string): string {
  return Array.from({ length: character.length }, (_, index) => {
    return `\\u${character.charCodeAt(index).toString(16).padStart(4, "0")}`;
  }).join("");
}

/** Like `sanitizeLines`, but as one line that is truncated to `maxLength` with a `…`. */
export function sanitize(text: string, maxLength = Infinity): string {
  return truncate(sanitizeLines(text).join(" "), maxLength);
}

function truncate(text: string, maxLength: number): string {
  // Do not split a surrogate pair.
  return text.length <= maxLength
    ? text
    : `${text.slice(0, Math.max(0, maxLength - 1)).replace(/[\ud800-\udbff]$/, "")}…`;
}

export function code(text: string, maxLength?: number): string {
  const shown = sanitize(text, maxLength) || " ";
  const fence = "`".repeat(longestFence(shown) + 1);
  // Markdown strips one space from each end.
  const gap = /^[` ]|[` ]$/.test(shown) && shown.trim() !== "" ? " " : "";
  return `${fence}${gap}${shown}${gap}${fence}`;
}

/** Formats a name for Markdown: unchanged if it is a plain word, otherwise as code. */
export function formatName(text: string, maxLength?: number): string {
  const shown = sanitize(text, maxLength);
  return plainWord.test(shown) ? shown : code(shown);
}

/** Like `formatName`, but in HTML, for contexts in which Markdown is not parsed. */
export function formatHtmlName(text: string, maxLength?: number): string {
  const shown = sanitize(text, maxLength);
  if (plainWord.test(shown)) return shown;
  return `<code>${shown.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;")}</code>`;
}

/** Formats a sentence for Markdown. Text in backticks and anything but plain words becomes code. */
export function sentence(text: string, maxLength = 2000): string {
  return truncate(sanitize(text).trim(), maxLength)
    .split(/(`[^`]+`)/)
    .map((part, index) =>
      index % 2 === 1
        ? code(part.slice(1, -1))
        : part.replaceAll(/\S+/g, (text, offset: number) => escapeWord(text, index + offset === 0)),
    )
    .reduce((before, part) => `${before}${before.endsWith("`") && part.startsWith("`") ? " " : ""}${part}`);
}

function escapeWord(text: string, first: boolean): string {
  if (text === "->") return text;
  const [, before = "", inner = "", after = ""] = /^([("']*)(.*?)([)"',.;:!?…]*)$/u.exec(text) ?? [];
  // A number followed by a dot or parenthesis would start a list.
  const safe = plainWord.test(inner) && !(first && /^\d+$/.test(inner) && /^[.)]/.test(after));
  return safe || inner === "" ? text : `${before}${code(inner)}${after}`;
}

export function codeBlock(text: string, maxLength = Infinity): string {
  const shown = truncate(sanitizeLines(text).join("\n"), maxLength);
  const fence = "`".repeat(Math.max(3, longestFence(shown) + 1));
  // GitLab ends a code block at the first fence and executes lines that start with `/`. Markdown strips the indent.
  return [`${fence}text`, ...shown.split("\n"), fence].map((line) => `  ${line}`).join("\n");
}

/** Escapes the output of the functions above so that it cannot end a table cell. */
export function cell(markdown: string): string {
  // Only an odd number of backslashes escapes a pipe in every parser.
  return markdown.replaceAll(/(\\*)\|/g, (_, slashes: string) => {
    return `${slashes}${slashes.length % 2 === 0 ? "\\" : "\\\\"}|`;
  });
}

function longestFence(text: string): number {
  return Math.max(0, ...Array.from(text.matchAll(/`+/g), ([run]) => run.length));
}
