/** Defines `quorumkit preview`. */
import { type Command, Option } from "commander";
import { type CliContext, collectStackNames, examples } from "../options.ts";
import type { PreviewOptions } from "./command.ts";
import { verdicts } from "./report.ts";

export function addPreviewCommand(program: Command, context: CliContext): void {
  program
    .command("preview")
    .description(
      "Show how a change will affect running clusters, most disruptive stack first. Changes nothing, and contacts nodes " +
        "only with --look or --drift. Previews every stack of the project by default.",
    )
    .addOption(
      new Option("--stack <stack...>", "the stack names, as in Pulumi.<stack>.yaml").argParser(collectStackNames),
    )
    .option("--since <commit>", "preview only the stacks affected by files changed since this commit")
    .option("--ignore <glob...>", "with --since: ignore changes to these files (relative to the project)")
    .option("--policy-pack <path...>", "check the change against these policy packs, as pulumi up does")
    .option("--policy-pack-config <path...>", "one config file for each policy pack")
    .addOption(
      new Option("--format <format>", "the output format").choices(["text", "markdown", "json"]).default("text"),
    )
    .option("--look", "also check the live nodes (gives the previewed program access to them)", false)
    .addOption(
      new Option("--comment <forge>", "post the result as a comment on this CI job's pull request").choices([
        "github",
        "gitlab",
      ]),
    )
    .option("--key <name>", "with --comment: distinguishes matrix jobs that preview the same project and stacks")
    .addOption(new Option("--fail-on <verdict>", "exit with 1 on this verdict or a worse one").choices(verdicts))
    .addOption(
      new Option("--drift", "report drift instead: nodes and resources that differ from their declaration").conflicts(
        "failOn",
      ),
    )
    .addHelpText("after", `\nVerdicts, worst first:\n  ${verdicts.join(", ")}\n`)
    .addHelpText(
      "after",
      examples([
        "preview",
        "preview --stack prod-eu prod-us --look",
        "preview --since main --fail-on revokes-access",
        "preview --drift",
      ]),
    )
    .addHelpText(
      "after",
      "\nExit codes: 0 the preview completed, 1 it failed or reached --fail-on, 2 usage error.\n" +
        "With --drift: 0 no drift, 3 drift detected, 4 a stack could not be checked.\n",
    )
    .action(async ({ drift, ...options }: PreviewOptions & { drift?: true }) =>
      drift === true
        ? (await import("./drift-command.ts")).driftCommand(options, context)
        : (await import("./command.ts")).previewCommand(options, context),
    );
}
