/** Shared helpers for command definitions. */
import type { styleText } from "node:util";
import { type Command, InvalidArgumentError } from "commander";

export function parseStackName(text: string): string {
  if (!/^\w[\w.-]*$/.test(text)) throw new InvalidArgumentError("It must be a valid stack name.");
  return text;
}

/** Parses a `--stack` option that can be repeated. */
export function collectStackNames(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, parseStackName(text)];
}

export function withStack(command: Command): Command {
  return command.option("--stack <stack>", "the stack name, as in Pulumi.<stack>.yaml", parseStackName, "dev");
}

export function parseDirectoryName(text: string): string {
  if (text === "") throw new InvalidArgumentError("It must be a directory.");
  return text;
}

/** Checks only the syntax, because the schema's parser is too slow to load for every command. */
export function parseTimeout(text: string): string {
  if (!/^[1-9]\d*[smh]$/.test(text)) throw new InvalidArgumentError("It must be a duration such as 90s or 10m.");
  return text;
}

export function examples(lines: readonly string[]): string {
  return `\nExamples:\n${lines.map((line) => `  $ npx quorumkit ${line}`).join("\n")}\n`;
}

/** Adds `--no-color`, which every command accepts. It also applies to child processes. */
export function addColourOption(command: Command): void {
  command.option("--no-color", "disable coloured output (same as NO_COLOR=1)");
  command.on("option:no-color", () => {
    process.env["NO_COLOR"] = "1";
    delete process.env["FORCE_COLOR"];
  });
}

/** Formats a title with indented lines, or nothing if there are no lines. */
export function block(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ["", title, ...lines.map((line) => `  ${line}`)];
}

export { count } from "@quorumkit/schema/internal/kit/count.ts";

export type Style = (format: Parameters<typeof styleText>[0], text: string) => string;

export interface CliContext {
  /** The working directory. */
  directory: string;
  print: (text: string) => void;
  printError: (text: string) => void;
  /** Prints a warning, prefixed with the command name. */
  warn: (line: string) => void;
  /** Styles text for stdout. Returns it unchanged if colours are off. */
  style: Style;
  /** Like `style`, for stderr. */
  styleError: Style;
  /** Sets the exit code for when the command returns. The command has already printed the error. */
  exitWith: (code: number) => void;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/** The part of the context that the caller supplies. The rest is derived from it. */
export interface Terminal extends Pick<CliContext, "directory" | "print" | "printError" | "now"> {
  /** Whether stdout and stderr support colours. If omitted, colours are off. */
  colours?: { output: () => boolean; error: () => boolean };
}
