/** `quorumkit import-config`: turns a config file of one of the guides' systems into a stack file. */
import { resolve } from "node:path";
import type { ImportFormat } from "@quorumkit/schema";
import { InvalidArgumentError, Option, type Command } from "commander";
import { examples, type Surroundings, systems } from "./options.ts";
import { readTextFile, whyUnreadable } from "@quorumkit/components/internal/plan/stack-file/project.ts";

interface ImportRequest {
  config: string;
  format?: ImportFormat;
  name?: string;
  members?: number;
  json: boolean;
}

/** EX_CONFIG of sysexits.h, as quorumkit-node has it for a file that is rejected. */
const badConfig = 78;

/** Adds it. */
export function addImportCommand(program: Command, surroundings: Surroundings): void {
  program
    .command("import-config")
    .description(
      "Turn a config file of OllamaMax, Coordinator, Grape or MAIF into a stack file, and say what became of each key.",
    )
    .requiredOption("-c, --config <file>", "the config file (YAML or JSON)")
    .addOption(
      new Option("--format <system>", "what the file is; recognised by its keys where not given").choices(
        Object.keys(systems),
      ),
    )
    .option("--name <name>", "name of the cluster, where the file has none")
    .option("--members <number>", "number of members, where the file does not say", wholeNumber)
    .option("--json", "print one JSON document", false)
    .addHelpText("after", examples(["import-config --config node1_config.json > Pulumi.imported.yaml"]))
    .action((request: ImportRequest) => importConfigFile(request, surroundings));
}

/** The stack file goes to standard output, and what became of each key to standard error. */
async function importConfigFile({ config: file, json, ...options }: ImportRequest, surroundings: Surroundings) {
  const { directory, print, printError, styleError, exitWith } = surroundings;
  let content: string;
  try {
    content = readTextFile(resolve(directory, file));
  } catch (error) {
    throw new Error(`${file} can't be read: ${whyUnreadable(error)}`, { cause: error });
  }
  const { reportImport } = await import("@quorumkit/schema");
  const { lines, stack, document } = reportImport(file, content, options);
  for (const { word, text } of lines) {
    const colour = word === "error" ? "red" : word === "warning" ? "yellow" : "dim";
    printError(`import-config: ${styleError(colour, word)}: ${text}\n`);
  }
  if (stack !== undefined) {
    print(`${json ? JSON.stringify(document) : stack}\n`);
    return;
  }
  const error = `${file} was not imported`;
  printError(`import-config: ${error}\n`);
  if (json) print(`${JSON.stringify({ ok: false, error, ...document })}\n`);
  exitWith(badConfig);
}

function wholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError("It must be a whole number.");
  return Number(text);
}
