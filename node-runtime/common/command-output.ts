/** Command output: text, coloured on a terminal, or one JSON document with --json. */
import { stripVTControlCharacters, styleText } from "node:util";

/** Results go to stdout, everything else to stderr. */
export interface Output {
  json: boolean;
  out: (text: string) => void;
  err: (text: string) => void;
  style: (format: Parameters<typeof styleText>[0], text: string) => string;
}

/** Returns the output of this process. `styleText` handles TTY detection, NO_COLOR and FORCE_COLOR. */
export function processOutput(json: boolean): Output {
  process.stdout.on("error", ignoreBrokenPipe);
  // stderr errors cannot be reported anywhere. Its disk may be full, and the node must keep running.
  process.stderr.on("error", () => undefined);
  return {
    json,
    out: (text) => process.stdout.write(`${text}\n`),
    err: (text) => process.stderr.write(`${text}\n`),
    style: (format, text) => styleText(format, text, { stream: process.stderr }),
  };
}

/** The command continues if the reader closes the pipe, as in `quorumkit-node … | head`. */
function ignoreBrokenPipe(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE") throw error;
}

/** Prints a result: the document with --json, else the text. */
export function printResult(output: Output, document: Readonly<Record<string, unknown>>, text: string): void {
  output.out(output.json ? JSON.stringify(document) : text);
}

export type Cell = string | { text: string; colour?: Parameters<typeof styleText>[0] | undefined };

/** Formats a table. The last column is not padded, and numeric columns are right-aligned. */
export function formatTable(
  columns: readonly { title: string; right?: boolean }[],
  rows: readonly (readonly Cell[])[],
  output: Pick<Output, "style">,
): string {
  const paint = getStdoutStyle(output);
  const lines = [columns.map(({ title }) => title), ...rows.map((cells) => cells.map(getCellText))];
  const widths = columns.map((_column, index) => Math.max(...lines.map((line) => (line[index] ?? "").length)));
  return [columns.map(({ title }): Cell => ({ text: title, colour: "dim" })), ...rows]
    .map((cells) =>
      columns
        .map(({ right = false }, index) => {
          const cell = cells[index] ?? "";
          const gap = " ".repeat((widths[index] ?? 0) - getCellText(cell).length);
          const colour = typeof cell === "string" ? undefined : cell.colour;
          const shown = colour === undefined ? getCellText(cell) : paint(colour, getCellText(cell));
          return right ? `${gap}${shown}` : `${shown}${gap}`;
        })
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

/** Returns the style function for stdout, which applies colours only on a terminal. */
export function getStdoutStyle(output: Pick<Output, "style">): Output["style"] {
  return process.stdout.isTTY ? output.style : (_format, text) => text;
}

function getCellText(cell: Cell): string {
  return stripControlChars(typeof cell === "string" ? cell : cell.text);
}

/** Prevents text from remote nodes from moving the cursor. */
export function stripControlChars(text: string): string {
  return stripVTControlCharacters(text).replaceAll(/\p{Cc}+/gu, " ");
}

/** Sorts `orders-2` before `orders-10`. */
export function compareNatural(left: string, right: string): number {
  // A module-level collator would load 3 MB of ICU data into every node.
  return left.localeCompare(right, "en", { numeric: true });
}

export const exitCode = {
  ok: 0,
  /** For example: a port is in use, a node does not respond, or a change was rejected. */
  failure: 1,
  /** Invalid command line. */
  usage: 2,
  /** EX_CONFIG from sysexits.h: the config is invalid, so a restart does not help. */
  badConfig: 78,
} as const;

/** Fails a command with a message, an exit code and, with --json, a document. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;
  readonly document: Readonly<Record<string, unknown>>;

  constructor(message: string, code: number = exitCode.failure, document: Readonly<Record<string, unknown>> = {}) {
    super(message);
    this.exitCode = code;
    this.document = document;
  }
}
