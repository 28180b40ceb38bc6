/** The `quorumkit` commands, in the order in which a new user needs them. */
import { styleText } from "node:util";
import { Command, CommanderError, Option } from "commander";
import { version } from "@quorumkit/components/internal/version.ts";
import { addCompletionCommand } from "./completion.ts";
import type { ComposeFileOptions } from "./compose-file.ts";
import { docsPath } from "./docs.ts";
import type { DoctorOptions } from "./doctor/doctor.ts";
import { addHashCommand } from "./hash-password.ts";
import { addImportCommand } from "./import-command.ts";
import type { InitOptions } from "./init/init.ts";
import { targets, titleOf } from "./init/templates.ts";
import { addNodeCommand, addRegionsCommand } from "./node-command.ts";
import { systems } from "./generated/systems.ts";
import {
  addColourOption,
  directoryName,
  examples,
  stackName,
  type Style,
  type Surroundings,
  type Terminal,
  withStack,
} from "./options.ts";
import { addPreviewCommand } from "./preview/define.ts";
import { addRecoverCommand } from "./recover/define.ts";
import type { RenderOptions } from "./render.ts";
import { addToolCommands } from "./tool-commands.ts";
import type { ValidateOptions } from "./validate.ts";

function addDoctorCommand(program: Command, surroundings: Surroundings): void {
  program
    .command("doctor")
    .description(
      "Check that this host has what the cluster in a stack file needs, and name the command that fixes what is missing. " +
        "It changes nothing, and does not check clusters that are defined in code.",
    )
    .option("--stack <stack>", "the stack; dev, or the only one, where none is named", stackName)
    .option("--json", "print one JSON document", false)
    .addHelpText("after", examples(["doctor", "doctor --stack prod --json"]))
    .addHelpText("after", "\nExit codes: 0 nothing is missing, 1 something is, 2 bad command line.\n")
    .action(async (options: DoctorOptions) =>
      (await import("./doctor/doctor.ts")).doctorCommand(options, surroundings),
    );
}

function addInitCommand(program: Command, surroundings: Surroundings): void {
  program
    .command("init")
    .description("Make a project with one stack that runs. It is named after its directory.")
    .argument("[directory]", "where; it is made if it isn't there", ".")
    .addOption(new Option("--target <kind>", "where the cluster runs").choices(targets).default("single-node"))
    .addOption(new Option("--system <name>", "what it does").choices(Object.keys(systems)).default("coordinator"))
    .option("--json", "print one JSON document", false)
    .addHelpText("after", explained("Targets", Object.fromEntries(targets.map((target) => [target, titleOf(target)]))))
    .addHelpText("after", explained("Systems", systems))
    .addHelpText("after", examples(["init orders", "init orders --target local-cluster"]))
    .action(async (directory: string, options: InitOptions) => {
      const { initCommand } = await import("./init/init.ts");
      initCommand(directory, options, surroundings);
    });
}

function explained(title: string, meanings: Readonly<Record<string, string>>): string {
  const lines = Object.entries(meanings).map(([word, meaning]) => `  ${word.padEnd(15)}${meaning}`);
  return `\n${title}:\n${lines.join("\n")}`;
}

/** Adds `render` and `compose-file`. */
function addOutputCommands(program: Command, surroundings: Surroundings): void {
  const render = program.command("render");
  withStack(render)
    .description("Write plain manifests of a stack (target.kind: kubernetes): the objects that `pulumi up` makes.")
    .requiredOption("--output <directory>", "an empty directory, none yet, or that of an earlier run", directoryName)
    .option("--discover", "ask the Kubernetes cluster for what decides options that are auto", false)
    .option("--json", "print one JSON document", false)
    .addHelpText(
      "after",
      examples([
        "render --stack prod-us-west --output manifests",
        "render --stack prod-us-west --output manifests --discover",
      ]),
    )
    .action(async (options: RenderOptions) => (await import("./render.ts")).renderCommand(options, surroundings))
    // The option's name in earlier releases.
    .addOption(new Option("--out <directory>").hideHelp())
    .on("option:out", (directory: string) => render.setOptionValue("output", directoryName(directory)));

  withStack(program.command("compose-file"))
    .description(
      "Write a stack (target.kind: compose) as DIRECTORY/compose.yaml, with all files that it mounts. Tokens and " +
        `certificates are made once and kept there. See ${docsPath("compose-file.md")}`,
    )
    .requiredOption("--output <directory>", "an empty directory, none yet, or that of an earlier run", directoryName)
    .option("--swarm", "write DIRECTORY/stack.yaml, for docker stack deploy, instead", false)
    .option("--json", "print one JSON document", false)
    .addHelpText("after", examples(["compose-file --stack coordinator-compose --output /srv/orders"]))
    .action(async (options: ComposeFileOptions) =>
      (await import("./compose-file.ts")).composeFileCommand(options, surroundings),
    );
}

function addValidateCommand(program: Command, surroundings: Surroundings): void {
  program
    .command("validate")
    .description(
      "Say everything that is wrong with stack files and config files of nodes, with its place. Without a name: every " +
        "stack file of the project.",
    )
    .argument("[file...]", "stack files, and config files of nodes")
    .option("--stack <stack>", "the stack file: the part between Pulumi. and .yaml", stackName)
    .option("--json", "print one JSON document", false)
    .addHelpText("after", examples(["validate", "validate --stack dev", "validate node.yaml --json"]))
    .addHelpText("after", "\nExit codes: 0 all is well, 1 there are mistakes, 2 bad command line.\n")
    .action(async (files: string[], options: ValidateOptions) =>
      (await import("./validate.ts")).validateCommand(files, options, surroundings),
    );
}

/** Runs a command line. Returns the exit code: 0, 1 if the command failed, or 2 for a usage error. */
export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { printError, colours } = terminal;
  let name = "quorumkit";
  let exitCode = 0;
  const styleError = styleWhere(colours?.error);
  const complain = (text: string) => {
    printError(`${name}: ${text}\n`);
  };
  const surroundings: Surroundings = {
    ...terminal,
    style: styleWhere(colours?.output),
    styleError,
    warn: (line) => {
      complain(`${styleError("yellow", "warning")}: ${line}`);
    },
    exitWith: (code) => (exitCode = code),
  };
  try {
    const program = buildProgram(surroundings, colours);
    program.commands.forEach((command) => command.hook("preAction", () => void (name = command.name())));
    await program.parseAsync([...args], { from: "user" });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    const message = error instanceof Error ? error.message : String(error);
    complain(message.replace(/^pulumi\.InputPropertiesError: /, ""));
    return 1;
  }
}

/** Builds the CLI. A command's implementation is loaded only when it runs. */
export function buildProgram(surroundings: Surroundings, colours: Terminal["colours"]): Command {
  const program = new Command("quorumkit")
    .description("Clusters that must not lose data: starts a project for one, checks it, and runs its nodes.")
    .version(version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .exitOverride()
    .enablePositionalOptions()
    .configureHelp({ styleTitle: (title) => styleText("bold", title, { validateStream: false }) })
    .configureOutput({
      writeOut: surroundings.print,
      writeErr: surroundings.printError,
      getOutHasColors: () => colours?.output() === true,
      getErrHasColors: () => colours?.error() === true,
    })
    .showHelpAfterError("(--help says more)");

  program.commandsGroup("Start a cluster:");
  addInitCommand(program, surroundings);
  addDoctorCommand(program, surroundings);
  addToolCommands(program, surroundings);
  program.commandsGroup("Change a cluster:");
  addValidateCommand(program, surroundings);
  addPreviewCommand(program, surroundings);
  addRegionsCommand(program, surroundings);
  addImportCommand(program, surroundings);
  addHashCommand(program, surroundings);
  program.commandsGroup("Repair a cluster:");
  addRecoverCommand(program, surroundings);
  program.commandsGroup("Write a cluster for other tools:");
  addOutputCommands(program, surroundings);
  program.commandsGroup("Run a node by itself:");
  addNodeCommand(program, surroundings);

  program.commandsGroup("This program:");
  addCompletionCommand(program, surroundings);
  program.helpCommand("help [command]", "print the help of a command");
  program.addHelpText("after", `\nDocumentation: ${docsPath()}`);

  for (const command of [program, ...program.commands]) addColourOption(command);
  return program;
}

function styleWhere(seen: (() => boolean) | undefined): Style {
  return (format, text) => (seen?.() === true ? styleText(format, text, { validateStream: false }) : text);
}
