/** Defines `quorumkit recover` and its subcommands. */
import type { Command } from "commander";
import { addColourOption, examples, type CliContext, parseTimeout } from "../options.ts";
import type { RecoverAction, RecoverOptions } from "./command.ts";
import type { QuorumRequest } from "./decisions.ts";

export function addRecoverCommand(program: Command, context: CliContext): void {
  const recover = program
    .command("recover")
    .description("Diagnose and repair a cluster on Docker or Kubernetes. Without a subcommand it changes nothing.")
    .addHelpText(
      "after",
      examples([
        "recover --stack prod",
        "recover quorum --stack prod",
        "recover replace --stack prod --member orders-3",
        "recover exec --stack prod --member orders-1 -- backups",
      ]),
    )
    .addHelpText(
      "after",
      "\nExit codes: 0 the cluster is healthy (stop: it is stopped), 1 it is not or the action was rejected, 2 usage error.\n" +
        "exec exits with the code of its command.\n",
    );

  const add = (name: string, description: string): Command => {
    const command = recover
      .command(name, { isDefault: name === "diagnose" })
      .description(description)
      .requiredOption("--stack <stack>", "the Pulumi stack")
      .option("--cluster <name>", "the cluster, if the stack has several")
      .option("--timeout <duration>", "how long each wait may make no progress", parseTimeout, "5m");
    addColourOption(command);
    return command;
  };
  const addProcedure = (name: string, description: string): Command =>
    add(name, description).option("--yes", "do not ask for confirmation", false);
  const run = async (action: RecoverAction, options: RecoverOptions): Promise<void> =>
    (await import("./command.ts")).recoverCommand(action, options, context);

  add("diagnose", "Show the state of each member and the recommended next step (default).").action(
    (options: RecoverOptions) => run({ name: "diagnose" }, options),
  );

  addProcedure("quorum", "Recover from a permanently lost quorum: rebuild the cluster from one surviving member.")
    .option("--member <id>", "the member whose data to keep (default: the one with the newest data)")
    .option("--force", "continue even if a majority of the members still has its data", false)
    .option("--accept-partial-data", "continue even if that member has only some of the shards or blocks")
    .action(({ member, force, acceptPartialData, ...options }: RecoverOptions & QuorumRequest) =>
      run({ name: "quorum", member, force, acceptPartialData }, options),
    );

  addProcedure(
    "replace",
    "Move the data of members aside and let them rejoin. For lost volumes, corruption and split brain.",
  )
    .requiredOption("--member <id...>", "the members to replace")
    .action(({ member, ...options }: RecoverOptions & { member: string[] }) =>
      run({ name: "replace", members: member }, options),
    );

  addProcedure("restart", "Stop all members, start them, and wait until the cluster is healthy.").action(
    (options: RecoverOptions) => run({ name: "restart" }, options),
  );

  addProcedure("stop", "Stop all members, for example to run restore-data with exec.").action(
    (options: RecoverOptions) => run({ name: "stop" }, options),
  );

  add("exec", "Run a quorumkit-node command with a member's config and volume, whether or not the member is running.")
    .requiredOption("--member <id>", "the member")
    .argument("<command...>", "the arguments of quorumkit-node without --config, after --")
    .action((args: string[], { member, ...options }: RecoverOptions & { member: string }) =>
      run({ name: "exec", member, args }, options),
    );
}
