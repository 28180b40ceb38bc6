/**
 * The `import-config` command of both `quorumkit` and `quorumkit-node`. It has its own entry point and loads the importers
 * lazily, so that `--help` stays fast.
 */
import type { ImportOptions } from "./import-config.ts";
import type { ImportReport } from "./report.ts";
import { importFormats } from "./types.ts";

/** The methods of commander's `Command` that are needed here. This package does not depend on commander. */
interface CommandBuilder<Option> {
  description(text: string): this;
  requiredOption(flags: string, description: string): this;
  option(flags: string, description: string, defaultValue?: boolean): this;
  option(flags: string, description: string, parse: (text: string) => number): this;
  createOption(flags: string, description: string): { choices(values: readonly string[]): Option };
  addOption(option: Option): this;
  action(run: (request: ImportOptions & { config: string; json: boolean }) => Promise<void>): this;
}

/** The program-specific operations. */
interface ImportHost {
  parseCount: (text: string) => number;
  readFile: (file: string) => string | Promise<string>;
  /** Prints one line to standard error. */
  note: (colour: "red" | "yellow" | "dim", word: string, text: string) => void;
  /** Prints the result to standard output. */
  print: (text: string) => void;
  /** Fails the command with exit code 78. */
  fail: (message: string, document: ImportReport["document"], json: boolean) => void;
}

/** Returns the system whose config file this is; undefined if the text has a key that the system does not know. */
export async function detectImportFormat(text: string): Promise<string | undefined> {
  const { format, problems } = (await import("./import-config.ts")).importConfig(text);
  return problems.some(({ rule }) => rule === "unknown-key") ? undefined : format;
}

/** Adds the description, the options and the action to a command. */
export function defineImportCommand<Option>(command: CommandBuilder<Option>, host: ImportHost): void {
  const format = command.createOption("--format <system>", "format of the file (default: detected from its keys)");
  command
    .description(
      "Convert an OllamaMax, Coordinator, Grape or MAIF config file to a stack file, and report what changed.",
    )
    .requiredOption("-c, --config <file>", "the config file (YAML or JSON)")
    .addOption(format.choices(importFormats))
    .option("--name <name>", "cluster name, if the file has none")
    .option("--members <number>", "number of members, if the file does not specify it", host.parseCount)
    .option("--json", "print one JSON document", false)
    .action(async ({ config: file, json, ...options }) => {
      const { reportImport } = await import("./report.ts");
      const { lines, stack, document } = reportImport(file, await host.readFile(file), options);
      for (const { word, text } of lines) {
        host.note(word === "error" ? "red" : word === "warning" ? "yellow" : "dim", word, text);
      }
      if (stack === undefined) host.fail(`${file} was not imported`, document, json);
      else host.print(json ? JSON.stringify(document) : stack);
    });
}
