/** What the definitions of commands have in common. */
import type { styleText } from "node:util";
import { type Command, InvalidArgumentError } from "commander";

/** Reads the name of a stack. */
export function stackName(text: string): string {
  if (!/^\w[\w.-]*$/.test(text)) throw new InvalidArgumentError("It must be the name of a stack.");
  return text;
}

/** `--stack`, of a command that is for one stack. */
export function withStack(command: Command): Command {
  return command.option(
    "--stack <stack>",
    "the stack: the part of its file between Pulumi. and .yaml",
    stackName,
    "dev",
  );
}

/** Reads the name of a directory. */
export function directoryName(text: string): string {
  if (text === "") throw new InvalidArgumentError("It must be a directory.");
  return text;
}

/** Examples at the end of a help text. */
export function examples(lines: readonly string[]): string {
  return `\nExamples:\n${lines.map((line) => `  $ npx quorumkit ${line}`).join("\n")}\n`;
}

/** `--no-color`, which every command takes. It speaks to the programs that a command starts, too. */
export function addColourOption(command: Command): void {
  command.option("--no-color", "print no colours, as with NO_COLOR=1");
  command.on("option:no-color", () => {
    process.env["NO_COLOR"] = "1";
    delete process.env["FORCE_COLOR"];
  });
}

/** A title with lines beneath it; nothing where there are none. */
export function block(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ["", title, ...lines.map((line) => `  ${line}`)];
}

/** `1 node`, `3 nodes`. */
export function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? "" : "s"}`;
}

/** Colours and weights of a text, as `node:util` has them. */
export type Style = (format: Parameters<typeof styleText>[0], text: string) => string;

export interface Surroundings {
  /** Directory in which the command was given. */
  directory: string;
  print: (text: string) => void;
  printError: (text: string) => void;
  /** A line that is no error, named after the command. */
  warn: (line: string) => void;
  /** Styles what is printed; the text as it is where nobody sees colours. */
  style: Style;
  /** The same for what goes to standard error. */
  styleError: Style;
  /** Ends the command with this exit code once it has returned: it said itself what is wrong. */
  exitWith: (code: number) => void;
  /** Milliseconds since the epoch. */
  now: () => number;
}

/** What the caller of the program gives: the rest follows from it. */
export interface Terminal extends Pick<Surroundings, "directory" | "print" | "printError" | "now"> {
  /** Whether colours are seen on standard output, and on standard error. None are where it is left out. */
  colours?: { output: () => boolean; error: () => boolean };
}
