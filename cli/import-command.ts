/** `quorumkit import-config`: converts an OllamaMax, Coordinator, Grape or MAIF config to a stack file. */
import { resolve } from "node:path";
import { defineImportCommand } from "@quorumkit/schema/import-command";
import { InvalidArgumentError, type Command } from "commander";
import { examples, type CliContext } from "./options.ts";
import { readTextFile, whyUnreadable } from "@quorumkit/components/internal/plan/stack-file/project.ts";

/** EX_CONFIG from sysexits.h. quorumkit-node uses the same exit code for a rejected file. */
const configErrorCode = 78;

export function addImportCommand(program: Command, context: CliContext): void {
  const { directory, print, printError, styleError, exitWith } = context;
  const command = program
    .command("import-config")
    .addHelpText("after", examples(["import-config --config node1_config.json > Pulumi.imported.yaml"]));
  defineImportCommand(command, {
    parseCount: parseWholeNumber,
    readFile: (file) => {
      try {
        return readTextFile(resolve(directory, file));
      } catch (error) {
        throw new Error(`cannot read ${file}: ${whyUnreadable(error)}`, { cause: error });
      }
    },
    note: (colour, word, text) => {
      printError(`import-config: ${styleError(colour, word)}: ${text}\n`);
    },
    print: (text) => {
      print(`${text}\n`);
    },
    fail: (error, document, json) => {
      printError(`import-config: ${error}\n`);
      if (json) print(`${JSON.stringify({ ok: false, error, ...document })}\n`);
      exitWith(configErrorCode);
    },
  });
}

function parseWholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError("It must be an integer.");
  return Number(text);
}
