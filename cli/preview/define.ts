/** Defines `quorumkit preview`. */
import { type Command, Option } from "commander";
import { examples, parseStackName, type CliContext } from "../options.ts";
import type { PreviewOptions } from "./command.ts";
import { verdicts } from "./report.ts";

export function addPreviewCommand(program: Command, context: CliContext): void {
  program
    .command("preview")
    .description(
      "Say what a change will do to running clusters, the worst stack first. It changes nothing, and doesn't look at nodes " +
        "unless it is told to. Without a name: every stack file of the project.",
    )
    .addOption(
      new Option("--stack <stack...>", "stacks: the part of their files between Pulumi. and .yaml").argParser(collect),
    )
    .option("--since <commit>", "only the stacks that the files changed since then touch")
    .option("--ignore <glob...>", "with --since: files that no program reads, relative to the project")
    .option("--policy-pack <path...>", "check the change against these policy packs, as pulumi up will")
    .option("--policy-pack-config <path...>", "one config file for each policy pack")
    .addOption(
      new Option("--format <format>", "how it is printed").choices(["text", "markdown", "json"]).default("text"),
    )
    .option("--look", "look at the nodes, too: the program that is previewed gets to reach them", false)
    .addOption(
      new Option("--comment <forge>", "write it into the pull request of this job").choices(["github", "gitlab"]),
    )
    .option("--key <name>", "with --comment: distinguishes matrix jobs that preview the same project and stacks")
    .addOption(new Option("--fail-on <verdict>", "exit with 1 from this verdict on").choices(verdicts))
    .addOption(
      new Option("--drift", "say instead whether nodes and resources are still as declared").conflicts("failOn"),
    )
    .addHelpText("after", `\nVerdicts, the worst first:\n  ${verdicts.join(", ")}\n`)
    .addHelpText(
      "after",
      examples([
        "preview",
        "preview --stack prod-eu prod-us --look",
        "preview --since main --fail-on deletes-data",
        "preview --drift",
      ]),
    )
    .addHelpText(
      "after",
      "\nExit codes: 0 whatever the verdict, 1 it failed or --fail-on was reached, 2 bad command line.\n" +
        "With --drift: 0 all is as declared, 3 something differs, 4 nobody could look at a stack.\n",
    )
    .action(async ({ drift, ...options }: PreviewOptions & { drift?: true }) =>
      drift === true
        ? (await import("./drift-command.ts")).driftCommand(options, context)
        : (await import("./command.ts")).previewCommand(options, context),
    );
}

function collect(text: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), parseStackName(text)];
}
