/** Defines the commands and their help. */
import { defineImportCommand } from "@quorumkit/schema/import-command";
import { Command, Option } from "commander";
import { maximumFileBytes, readText } from "../config/file.ts";
import { version } from "../node/version.ts";
import { workloadModules } from "../node/workloads.ts";
import {
  addBackupCommands,
  addMonitorCommand,
  addRecoveryCommands,
  addRestoreCommands,
  addSpaceCommand,
} from "./operations.ts";
import {
  addCommand,
  anyNodeConfigHelp,
  parseDurationArg,
  examples,
  collectValues,
  layeredConfigHelp,
  programName as name,
  parseWholeNumber,
} from "./options.ts";
import { CommandError, exitCode, type Output } from "../command/output.ts";
import type { PreStopOptions } from "./pre-stop.ts";
import { addRegionsCommands } from "./regions-commands.ts";
import type { StartCommandOptions } from "./start.ts";

/**
 * Builds the program. Command implementations are loaded lazily, so most commands do not load the whole node. commander
 * throws instead of exiting the process.
 */
export function buildProgram(output: Output): Command {
  const program = new Command(name)
    .description("One node of a quorumkit cluster: runs it, and checks and changes its config.")
    .version(version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .helpCommand("help [command]", "print the help of a command")
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        output.out(text.trimEnd());
      },
      writeErr: (text) => {
        output.err(text.trimEnd());
      },
    })
    .showHelpAfterError(`(${name} --help says more)`)
    .addHelpText("after", examples([`start --config node.yaml`, `validate-config --config node.yaml`]))
    .addHelpText("after", "\nExit codes: 0 done, 1 failed, 2 bad command line, 78 bad config file.");

  program
    .command("start")
    .description("Run the node until SIGTERM or SIGINT. SIGHUP reads the config files again.")
    .requiredOption(
      "-c, --config <file>",
      `config file (YAML or JSON)${layeredConfigHelp}; environment variables such as NODE_ID, PORT and DATA_DIR win over it`,
      collectValues,
    )
    .option("--watch", "take changed config and credential files over, as SIGHUP does", false)
    .addHelpText(
      "after",
      examples([
        "start --config /etc/quorumkit/node.yaml",
        "start -c node.json",
        "start --config shared.yaml --config own.yaml --watch",
      ]),
    )
    .action(async (options: StartCommandOptions) => (await import("./start.ts")).startCommand(options, output));

  program
    .command("pre-stop")
    .description(
      "Wait until the cluster can spare the running node, and hand its leadership to the ready voter with the lowest number: for a hook that runs before the node is stopped.",
    )
    .requiredOption(
      "-c, --config <file>",
      `the node's config file, which also says where it listens${layeredConfigHelp}`,
      collectValues,
    )
    .option("--timeout <duration>", "after which it gives up, and says what it waited for", parseDurationArg, 100_000)
    .option(
      "--grace-period <duration>",
      "in place of a timeout: how long the node's pod may take to stop. It leaves api.drain_timeout and the stop itself as much as they may need, and takes 5 s at least, in which requests still come",
      parseDurationArg,
    )
    .addHelpText("after", examples(["pre-stop --config node.yaml --timeout 100s"]))
    .action(async (options: PreStopOptions) => (await import("./pre-stop.ts")).preStopCommand(options, output));

  program
    .command("balance")
    .description("Run the load balancer: nginx, and who gets its requests. SIGHUP reads the config files again.")
    .requiredOption("-c, --config <file>", "config file of the balancer")
    .option("--watch", "take changed config files over, as SIGHUP does", false)
    .addHelpText("after", examples(["balance --config /etc/quorumkit/balancer.yaml"]))
    .action(async (options: { config: string; watch: boolean }) =>
      (await import("./balance.ts")).balanceCommand(options),
    );

  addCommand(program, "validate-config", {
    description:
      "Say everything that is wrong with a config file and the environment variables over it, as start reads them.",
    config: "config file",
    lines: ["validate-config --config node.yaml", "validate-config --config node.yaml --json"],
  })
    .option("--without-environment", "leave the environment variables out, for the file of another machine", false)
    .addOption(new Option("--with-environment").hideHelp().conflicts("withoutEnvironment"))
    .action(async (options: { config: string[]; withoutEnvironment: boolean }) =>
      (await import("./config.ts")).validateCommand(options, output),
    );

  program
    .command("check-config")
    .description("List what a new config file changes, and what each change does to a running node.")
    .requiredOption("--current <file>", "config file of now")
    .requiredOption("--new <file>", "config file to compare it with")
    .option("--json", "print one JSON document", false)
    .addHelpText("after", examples(["check-config --current node.yaml --new node.new.yaml"]))
    .action(async (options: { current: string; new: string }) =>
      (await import("./config.ts")).checkCommand(options, output),
    );

  addCommand(program, "reload-config", {
    description: "Have the running node read its config file again. Only hot options may differ; else nothing changes.",
    config: "the node's config file, which also says where it listens",
    lines: ["reload-config --config node.yaml"],
  }).action(async (options: { config: string[] }) => (await import("./config.ts")).reloadCommand(options, output));

  program
    .command("reset-config")
    .description("Write the defaults of a section into the config file, keeping its comments, and reload the node.")
    .requiredOption("-c, --config <file>", "the node's config file")
    .requiredOption("--component <name>", "section to reset, for example fault-tolerance or consensus")
    .option("--allow-restart", "also reset options that only a restart applies", false)
    .option("--json", "print one JSON document", false)
    .addHelpText("after", examples(["reset-config --config node.yaml --component fault-tolerance"]))
    .action(async (options: { config: string; component: string; allowRestart: boolean }) =>
      (await import("./config.ts")).resetCommand(options, output),
    );

  const importCommand = program
    .command("import-config")
    .addHelpText("after", examples(["import-config --config node1_config.json > stacks/Pulumi.imported.yaml"]));
  defineImportCommand(importCommand, {
    parseCount: parseWholeNumber,
    readFile: (file) => readText(file, maximumFileBytes),
    note: (colour, word, text) => {
      output.err(`${name}: ${output.style(colour, word)}: ${text}`);
    },
    print: output.out,
    fail: (message, document) => {
      throw new CommandError(message, exitCode.badConfig, document);
    },
  });

  addWorkloadCommands(program, output);
  addBackupCommands(program, output);
  addRestoreCommands(program, output);
  addRecoveryCommands(program, output);
  addRegionsCommands(program, output);
  addSpaceCommand(program, output);
  addMonitorCommand(program, output);
  return program;
}

function addWorkloadCommands(program: Command, output: Output): void {
  for (const { name, description, examples: lines, argument, run } of workloadModules.flatMap(
    ({ commands = [] }) => commands,
  )) {
    const command = addCommand(program, name, { description, config: anyNodeConfigHelp, lines });
    if (argument !== undefined) command.argument(argument.name, argument.description);
    command.action(() => run({ config: command.opts<{ config: string[] }>().config, args: command.args }, output));
  }
}
