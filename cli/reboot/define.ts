/** Defines `quorumkit reboot`. */
import type { Command } from "commander";
import { type CliContext, examples, parseTimeout } from "../options.ts";
import type { RebootOptions } from "./command.ts";

export function addRebootCommand(program: Command, context: CliContext): void {
  program
    .command("reboot")
    .description(
      "Drain and reboot the hosts of a stack (target.kind: hosts) one at a time, the leader last, and wait until each " +
        "is healthy. Stops at the first problem. Safe to interrupt and run again.",
    )
    .requiredOption("--stack <stack>", "the Pulumi stack")
    .option("--cluster <name>", "the cluster, if the stack has several")
    .option("--host <name...>", "reboot only these hosts of target.hosts.list")
    .option("--command <command>", "a shell command to run as root on each drained host before its reboot")
    .option("--timeout <duration>", "how long each wait may make no progress", parseTimeout, "10m")
    .option("--yes", "do not ask for confirmation", false)
    .addHelpText(
      "after",
      examples([
        "reboot --stack prod --host a",
        'reboot --stack prod --command "apt-get update && apt-get -y upgrade"',
      ]),
    )
    .addHelpText("after", "\nExit codes: 0 the hosts were rebooted and are healthy, 1 they were not, 2 usage error.\n")
    .action(async (options: RebootOptions) => (await import("./command.ts")).rebootCommand(options, context));
}
