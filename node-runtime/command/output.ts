/** What the command prints: for people, with colours where a terminal shows them, or one JSON document with --json. */
import { stripVTControlCharacters, styleText } from "node:util";
import { show } from "@quorumkit/schema";
import { describeLocated, type LocatedProblem } from "../config/problems.ts";

/** Where a command writes. Results go to standard output, everything else to standard error. */
export interface Output {
  json: boolean;
  out: (text: string) => void;
  err: (text: string) => void;
  style: (format: Parameters<typeof styleText>[0], text: string) => string;
}

/** The output of a real process. `styleText` looks at the terminal, NO_COLOR and FORCE_COLOR itself. */
export function processOutput(json: boolean): Output {
  process.stdout.on("error", forgetReader);
  // There is nobody left to tell: the disk that it goes to may be full, and a node runs on then.
  process.stderr.on("error", () => undefined);
  return {
    json,
    out: (text) => process.stdout.write(`${text}\n`),
    err: (text) => process.stderr.write(`${text}\n`),
    style: (format, text) => styleText(format, text, { stream: process.stderr }),
  };
}

/** Whoever read has enough, as in `quorumkit-node … | head`: what the command does goes on all the same. */
function forgetReader(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE") throw error;
}

/** Prints a result: the document with --json, else the text. */
export function printResult(output: Output, document: Readonly<Record<string, unknown>>, text: string): void {
  output.out(output.json ? JSON.stringify(document) : text);
}

/** One line a problem. */
export function problemLines(output: Output, problems: readonly LocatedProblem[]): string {
  return problems
    .map((problem) => {
      const word = problem.severity === "error" ? output.style("red", "error") : output.style("yellow", "warning");
      return `quorumkit-node: ${word}: ${describeLocated(problem)}`;
    })
    .join("\n");
}

/** A problem as JSON. */
export function problemDocumentOf(problem: LocatedProblem): Record<string, unknown> {
  const { severity, where, path, message, want, rule, got } = problem;
  return { severity, where, path, message, want, rule, ...(got === undefined ? {} : { got: show(got) }) };
}

/** A cell: its text, and its colour where it has one. */
export type Cell = string | { text: string; colour?: Parameters<typeof styleText>[0] | undefined };

/** A table of which the last column is not padded. Columns of numbers are aligned to the right. */
export function formatTable(
  columns: readonly { title: string; right?: boolean }[],
  rows: readonly (readonly Cell[])[],
  output: Pick<Output, "style">,
): string {
  const paint = painter(output);
  const lines = [columns.map(({ title }) => title), ...rows.map((cells) => cells.map(textOf))];
  const widths = columns.map((_column, index) => Math.max(...lines.map((line) => (line[index] ?? "").length)));
  return [columns.map(({ title }): Cell => ({ text: title, colour: "dim" })), ...rows]
    .map((cells) =>
      columns
        .map(({ right = false }, index) => {
          const cell = cells[index] ?? "";
          const gap = " ".repeat((widths[index] ?? 0) - textOf(cell).length);
          const colour = typeof cell === "string" ? undefined : cell.colour;
          const shown = colour === undefined ? textOf(cell) : paint(colour, textOf(cell));
          return right ? `${gap}${shown}` : `${shown}${gap}`;
        })
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

/** Colours for standard output, where results go: none unless it is a terminal. */
export function painter(output: Pick<Output, "style">): Output["style"] {
  return process.stdout.isTTY ? output.style : (_format, text) => text;
}

function textOf(cell: Cell): string {
  return plain(typeof cell === "string" ? cell : cell.text);
}

/** What others say about themselves can't move the cursor then. */
export function plain(text: string): string {
  return stripVTControlCharacters(text).replaceAll(/\p{Cc}+/gu, " ");
}

/** `orders-2` before `orders-10`. */
export function byNumber(left: string, right: string): number {
  // No collator is made beforehand: it would bring 3 MB of ICU into the memory of each node.
  return left.localeCompare(right, "en", { numeric: true });
}

/** `1 model`, `3 models`. */
export function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? "" : "s"}`;
}

/** What the command exits with. */
export const exitCode = {
  ok: 0,
  /** Something failed: a port in use, a node that doesn't answer, a change that was refused. */
  failure: 1,
  /** The command line makes no sense. */
  usage: 2,
  /** EX_CONFIG of sysexits.h: what the config says can't be used; starting again won't help. */
  badConfig: 78,
} as const;

/** Ends a command with a message for people, a code, and (with --json) a document. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;
  readonly document: Readonly<Record<string, unknown>>;

  constructor(message: string, code: number, document: Readonly<Record<string, unknown>> = {}) {
    super(message);
    this.exitCode = code;
    this.document = document;
  }
}
