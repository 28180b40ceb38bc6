/** Defines the `regions` subcommands. Their implementation is loaded lazily. */
import { type Command, InvalidArgumentError } from "commander";
import { examples, parseWholeNumber } from "./options.ts";
import type { Output } from "../common/command-output.ts";
import type { RegionsCommand, RegionsOptions } from "./regions.ts";

export function addRegionsCommands(program: Command, output: Output): void {
  const url = "--url https://us-east.orders.example.com";
  const regions = program
    .command("regions")
    .description(
      "Show the status of a cluster with standby regions, and switch over or fail over its primary. Reads the admin token from QUORUMKIT_ADMIN_TOKEN.",
    )
    .addHelpText("after", examples([`regions status ${url}`]));
  const add = (name: RegionsCommand, description: string, more = ""): Command =>
    regions
      .command(name)
      .description(description)
      .requiredOption(
        "--url <url>",
        "endpoint of any region; if repeated, the first one that responds is used",
        collectUrls,
      )
      .option("--ca-file <file>", "CA certificate for the regions' endpoints (the caCertificate stack output)")
      .option("--json", "print the result as JSON", false)
      .addHelpText("after", examples([`regions ${name} ${url} ${more}`.trimEnd()]))
      .action(async (options: RegionsOptions) => (await import("./regions.ts")).regionsCommand(name, options, output));

  add("status", "Show the primary and the replication lag of each standby. Exits with 1 if there is a problem.");
  add(
    "bootstrap",
    "Make a new cluster's first region the primary, if it has no backup buckets to verify that no other region exists. Never run it on a recreated region.",
  ).option("--force", "ignore the markers and backups of other regions that have been destroyed", false);
  add(
    "switch",
    "Switch over to a standby while both regions are healthy. No writes are lost.",
    "--to us-east",
  ).requiredOption("--to <region>", "standby to promote");
  add(
    "fail-over",
    "Promote a standby when the primary is unavailable. Unreplicated writes can be listed later with set-aside.",
  )
    .option("--to <region>", "standby to promote (default: the one with the newest data)")
    .option("--force", "promote it even if it lags by more than rpo_target or another standby has newer data", false);
  add("fail-back", "Switch back to the original primary region.");
  add("drill", "Run a real failover, print the RTO and RPO, and switch back. Writes pause, but none are lost.");
  add(
    "set-aside",
    "List a region's unreplicated writes after a failover, as JSON lines.",
    "--region us-west",
  ).requiredOption("--region <region>", "region that has the unreplicated writes");
  add("clear-set-aside", "Discard a region's unreplicated writes.", "--region us-west --count 12")
    .requiredOption("--region <region>", "region that has the unreplicated writes")
    .requiredOption(
      "--count <number>",
      "number of writes that you have reviewed; if there are more, none are discarded",
      parseWholeNumber,
    );
}

function collectUrls(text: string, before: string[] | undefined): string[] {
  const url = URL.parse(text);
  if (url === null || !["http:", "https:"].includes(url.protocol) || url.username + url.password !== "") {
    throw new InvalidArgumentError("It must be an http or https URL without a user name.");
  }
  return [...(before ?? []), text];
}
