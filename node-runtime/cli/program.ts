/** Defines the commands and their help. */
import { defineImportCommand } from "@quorumkit/schema/import-command";
import { Command, Option } from "commander";
import { maximumFileBytes, readText } from "../config/file.ts";
import { version } from "../node/version.ts";
import { workloadModules } from "../workloads/registry.ts";
import { CommandError, exitCode, type Output } from "../common/command-output.ts";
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
import type { PreStopOptions } from "./pre-stop.ts";
import { addRegionsCommands } from "./regions-commands.ts";
import type { StartCommandOptions } from "./start.ts";

/**
 * Builds the program. Command implementations are loaded lazily, so most commands do not load the whole node. commander
 * throws instead of exiting the process.
 */
export function buildProgram(output: Output): Command {
  const program = new Command(name)
    .description("Run, configure, back up and recover a quorumkit node.")
    .version(version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .helpCommand("help [command]", "print help for a command")
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        output.out(text.trimEnd());
      },
      writeErr: (text) => {
        output.err(text.trimEnd());
      },
    })
    .showHelpAfterError(`(run ${name} --help for usage)`)
    .addHelpText("after", examples([`start --config node.yaml`, `validate-config --config node.yaml`]))
    .addHelpText("after", "\nExit codes: 0 success, 1 failure, 2 usage error, 78 invalid config.");

  program
    .command("start")
    .description("Run the node until SIGTERM or SIGINT. SIGHUP reloads the config files.")
    .requiredOption(
      "-c, --config <file>",
      `config file (YAML or JSON)${layeredConfigHelp}; environment variables such as NODE_ID, PORT and DATA_DIR take precedence`,
      collectValues,
    )
    .option("--watch", "reload automatically when a config or credential file changes", false)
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
      "Wait until the node can stop without loss of quorum, and transfer its leadership to the lowest-numbered ready voter. Use it as a pre-stop hook.",
    )
    .requiredOption(
      "-c, --config <file>",
      `config file of the node, used to find its API${layeredConfigHelp}`,
      collectValues,
    )
    .addOption(
      new Option("--timeout <duration>", "maximum time to wait before failing with the unmet condition")
        .argParser(parseDurationArg)
        .default(100_000, "100s"),
    )
    .option(
      "--grace-period <duration>",
      "the pod's termination grace period, instead of --timeout; reserves time for api.drain_timeout and shutdown, and waits at least 5 s because requests may still arrive",
      parseDurationArg,
    )
    .addHelpText("after", examples(["pre-stop --config node.yaml --timeout 100s"]))
    .action(async (options: PreStopOptions) => (await import("./pre-stop.ts")).preStopCommand(options, output));

  program
    .command("balance")
    .description(
      "Run the load balancer: nginx and the health checks that update its upstreams. SIGHUP reloads the config files.",
    )
    .requiredOption("-c, --config <file>", "config file of the load balancer")
    .option("--watch", "reload automatically when a config file changes", false)
    .addHelpText("after", examples(["balance --config /etc/quorumkit/balancer.yaml"]))
    .action(async (options: { config: string; watch: boolean }) =>
      (await import("./balance.ts")).balanceCommand(options),
    );

  addCommand(program, "validate-config", {
    description:
      "Validate a config file and its environment variable overrides as start would, and report every problem.",
    config: "config file",
    lines: ["validate-config --config node.yaml", "validate-config --config node.yaml --json"],
  })
    .option("--without-environment", "ignore environment variables, for example to validate another host's file", false)
    .addOption(new Option("--with-environment").hideHelp().conflicts("withoutEnvironment"))
    .action(async (options: { config: string[]; withoutEnvironment: boolean }) =>
      (await import("./config.ts")).validateCommand(options, output),
    );

  program
    .command("check-config")
    .description("Compare two config files, and show how each change would be applied to a running node.")
    .requiredOption("--current <file>", "current config file")
    .requiredOption("--new <file>", "new config file")
    .option("--json", "print the result as JSON", false)
    .addHelpText("after", examples(["check-config --current node.yaml --new node.new.yaml"]))
    .action(async (options: { current: string; new: string }) =>
      (await import("./config.ts")).checkCommand(options, output),
    );

  addCommand(program, "reload-config", {
    description:
      "Reload the config of the running node. If a changed option is not hot-reloadable, nothing is applied.",
    config: "config file of the node, used to find its API",
    lines: ["reload-config --config node.yaml"],
  }).action(async (options: { config: string[] }) => (await import("./config.ts")).reloadCommand(options, output));

  program
    .command("reset-config")
    .description("Reset a section of the config file to its defaults, preserving comments, and reload the node.")
    .requiredOption("-c, --config <file>", "config file of the node")
    .requiredOption("--component <name>", "section to reset, for example fault-tolerance or consensus")
    .option("--allow-restart", "also reset options that require a restart", false)
    .option("--json", "print the result as JSON", false)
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
