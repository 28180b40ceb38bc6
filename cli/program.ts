/** The `quorumkit` commands, in the order in which a new user needs them. */
import { styleText } from "node:util";
import { Command, CommanderError, Option } from "commander";
import { version } from "@quorumkit/schema/internal/version.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { addCompletionCommand } from "./completion.ts";
import type { ComposeFileOptions } from "./compose-file.ts";
import { docsPath } from "./docs.ts";
import { addDoctorCommand } from "./doctor/define.ts";
import { addHashCommand } from "./hash-password.ts";
import { addImportCommand } from "./import-command.ts";
import type { InitOptions } from "./init/init.ts";
import { targets, getTargetTitle } from "./init/templates.ts";
import { addMoveCommand } from "./move/define.ts";
import { addNodeCommand, addRegionsCommand } from "./node-command.ts";
import { systems } from "./generated/systems.ts";
import {
  addColourOption,
  parseDirectoryName,
  examples,
  parseStackName,
  type Style,
  type CliContext,
  type Terminal,
  withStack,
} from "./options.ts";
import { addPreviewCommand } from "./preview/define.ts";
import { addRebootCommand } from "./reboot/define.ts";
import { addRecoverCommand } from "./recover/define.ts";
import type { RenderOptions } from "./render.ts";
import { addToolCommands } from "./tool-commands.ts";
import type { ValidateOptions } from "./validate.ts";

function addInitCommand(program: Command, context: CliContext): void {
  program
    .command("init")
    .description("Create a Pulumi project with a ready-to-run dev stack. The project is named after its directory.")
    .argument("[directory]", "the project directory, created if it does not exist", ".")
    .addOption(new Option("--target <kind>", "where the cluster runs").choices(targets).default("single-node"))
    .addOption(
      new Option("--system <name>", "the system to deploy").choices(Object.keys(systems)).default("coordinator"),
    )
    .option("--json", "print the result as JSON", false)
    .addHelpText(
      "after",
      formatChoices("Targets", Object.fromEntries(targets.map((target) => [target, getTargetTitle(target)]))),
    )
    .addHelpText("after", formatChoices("Systems", systems))
    .addHelpText("after", examples(["init orders", "init orders --target local-cluster"]))
    .action(async (directory: string, options: InitOptions) => {
      const { initCommand } = await import("./init/init.ts");
      initCommand(directory, options, context);
    });
}

function formatChoices(title: string, meanings: Readonly<Record<string, string>>): string {
  const lines = Object.entries(meanings).map(([word, meaning]) => `  ${word.padEnd(15)}${meaning}`);
  return `\n${title}:\n${lines.join("\n")}`;
}

function addOutputCommands(program: Command, context: CliContext): void {
  const outputHelp = "a new or empty directory, or the output of an earlier run";
  const render = program.command("render");
  withStack(render)
    .description(
      "Generate plain Kubernetes manifests for a stack (target.kind: kubernetes): the objects that `pulumi up` would create.",
    )
    .requiredOption("--output <directory>", outputHelp, parseDirectoryName)
    .option("--discover", "query the Kubernetes cluster to resolve options that are set to auto", false)
    .option("--json", "print the result as JSON", false)
    .addHelpText(
      "after",
      examples(["render --stack prod --output manifests", "render --stack prod --output manifests --discover"]),
    )
    .action(async (options: RenderOptions) => (await import("./render.ts")).renderCommand(options, context))
    // The option's name in earlier releases.
    .addOption(new Option("--out <directory>").hideHelp())
    .on("option:out", (directory: string) => render.setOptionValue("output", parseDirectoryName(directory)));

  withStack(program.command("compose-file"))
    .description(
      "Generate DIRECTORY/compose.yaml and the files that it mounts for a stack (target.kind: compose). Tokens and " +
        `certificates are generated once and kept in the directory. See ${docsPath("compose-file.md")}`,
    )
    .requiredOption("--output <directory>", outputHelp, parseDirectoryName)
    .option("--swarm", "write DIRECTORY/stack.yaml for Docker Swarm (docker stack deploy) instead", false)
    .option("--json", "print the result as JSON", false)
    .addHelpText("after", examples(["compose-file --stack prod --output /srv/orders"]))
    .action(async (options: ComposeFileOptions) =>
      (await import("./compose-file.ts")).composeFileCommand(options, context),
    );
}

function addValidateCommand(program: Command, context: CliContext): void {
  program
    .command("validate")
    .description(
      "Validate stack files and node config files, and report each error with its location. Checks every " +
        "stack file of the project by default.",
    )
    .argument("[file...]", "stack files or node config files")
    .option("--stack <stack>", "the stack name, as in Pulumi.<stack>.yaml", parseStackName)
    .option("--json", "print the result as JSON", false)
    .addHelpText("after", examples(["validate", "validate --stack dev", "validate node.yaml --json"]))
    .addHelpText("after", "\nExit codes: 0 valid, 1 errors found, 2 usage error.\n")
    .action(async (files: string[], options: ValidateOptions) =>
      (await import("./validate.ts")).validateCommand(files, options, context),
    );
}

/** Runs a command line. Returns the exit code: 0, 1 if the command failed, or 2 for a usage error. */
export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { printError, colours } = terminal;
  let name = "quorumkit";
  let exitCode = 0;
  const styleError = createStyle(colours?.error);
  const reportError = (text: string) => {
    printError(`${name}: ${text}\n`);
  };
  const context: CliContext = {
    ...terminal,
    style: createStyle(colours?.output),
    styleError,
    warn: (line) => {
      reportError(`${styleError("yellow", "warning")}: ${line}`);
    },
    exitWith: (code) => (exitCode = code),
  };
  try {
    const program = buildProgram(context, colours);
    program.commands.forEach((command) => command.hook("preAction", () => void (name = command.name())));
    await program.parseAsync([...args], { from: "user" });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    const message = getErrorMessage(error);
    reportError(message.replace(/^pulumi\.InputPropertiesError: /, ""));
    return 1;
  }
}

/** Builds the CLI. A command's implementation is loaded only when it runs. */
export function buildProgram(context: CliContext, colours: Terminal["colours"]): Command {
  const program = new Command("quorumkit")
    .description("Create, deploy, check and repair quorumkit clusters.")
    .version(version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .exitOverride()
    .enablePositionalOptions()
    .configureHelp({ styleTitle: (title) => styleText("bold", title, { validateStream: false }) })
    .configureOutput({
      writeOut: context.print,
      writeErr: context.printError,
      getOutHasColors: () => colours?.output() === true,
      getErrHasColors: () => colours?.error() === true,
    })
    .showHelpAfterError("(run with --help for usage)");

  program.commandsGroup("Deploy a cluster:");
  addInitCommand(program, context);
  addDoctorCommand(program, context);
  addToolCommands(program, context);
  program.commandsGroup("Change a cluster:");
  addValidateCommand(program, context);
  addPreviewCommand(program, context);
  addRegionsCommand(program, context);
  addMoveCommand(program, context);
  addRebootCommand(program, context);
  addImportCommand(program, context);
  addHashCommand(program, context);
  program.commandsGroup("Repair a cluster:");
  addRecoverCommand(program, context);
  program.commandsGroup("Export for other tools:");
  addOutputCommands(program, context);
  program.commandsGroup("Run a node directly:");
  addNodeCommand(program, context);

  program.commandsGroup("Other commands:");
  addCompletionCommand(program, context);
  program.helpCommand("help [command]", "print the help for a command");
  program.addHelpText("after", `\nDocumentation: ${docsPath()}`);

  for (const command of [program, ...program.commands]) addColourOption(command);
  return program;
}

function createStyle(hasColours: (() => boolean) | undefined): Style {
  return (format, text) => (hasColours?.() === true ? styleText(format, text, { validateStream: false }) : text);
}
