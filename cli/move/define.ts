/** Defines `quorumkit move` and its subcommands. */
import type { Command } from "commander";
import { docsPath } from "../docs.ts";
import { addColourOption, type CliContext, examples, parseDirectoryName, parseStackName } from "../options.ts";
import type { CancelOptions, MoveOptions, VerifyOptions } from "./command.ts";

export function addMoveCommand(program: Command, context: CliContext): void {
  const move = program
    .command("move")
    .description(`Move a cluster's data to a new stack, by backup and restore. See ${docsPath("move.md")}`)
    .addHelpText(
      "after",
      examples(["move start --stack prod", "move verify --stack prod --copy new", "move cancel --stack prod"]),
    );

  const add = (name: string, description: string): Command => {
    const command = move
      .command(name)
      .description(description)
      .requiredOption("--stack <stack>", "the stack of the source", parseStackName)
      .option("--cluster <name>", "the cluster, if a stack has several")
      .option("--ca-file <file>", "the CA certificates to trust, if you provide a cluster's certificate");
    addColourOption(command);
    return command;
  };
  const load = () => import("./command.ts");

  add("start", "Make the source read-only, take its last backup, and print the value for restore.from.").action(
    async (options: MoveOptions) => (await load()).startCommand(options, context),
  );

  add("verify", "Fail unless the copy was restored with exactly the data that the read-only source has.")
    .requiredOption("--copy <stack>", "the stack of the copy", parseStackName)
    .option("--copy-project <directory>", "the Pulumi project of the copy, if it is another one", parseDirectoryName)
    .action(async (options: VerifyOptions) => (await load()).verifyCommand(options, context));

  add("cancel", "Let the source accept writes again.")
    .option("--abandon-copy <stack>", "give up the writes that this verified copy has accepted", parseStackName)
    .action(async (options: CancelOptions) => (await load()).cancelCommand(options, context));
}
