/** Defines the `regions` subcommands. Their implementation is loaded lazily. */
import { type Command, InvalidArgumentError } from "commander";
import { examples, parseWholeNumber } from "./options.ts";
import type { Output } from "../command/output.ts";
import type { RegionsCommand, RegionsOptions } from "./regions.ts";

export function addRegionsCommands(program: Command, output: Output): void {
  const url = "--url https://us-east.orders.example.com";
  const regions = program
    .command("regions")
    .description(
      "Look at the regions of a cluster with standbys, and move its primary. The admin token is taken from QUORUMKIT_ADMIN_TOKEN.",
    )
    .addHelpText("after", examples([`regions status ${url}`]));
  const add = (name: RegionsCommand, description: string, more = ""): Command =>
    regions
      .command(name)
      .description(description)
      .requiredOption("--url <url>", "endpoint of any region; given several times, the first that answers", collectUrls)
      .option("--ca-file <file>", "authority of the regions' certificates: the output caCertificate")
      .option("--json", "print one JSON document", false)
      .addHelpText("after", examples([`regions ${name} ${url} ${more}`.trimEnd()]))
      .action(async (options: RegionsOptions) => (await import("./regions.ts")).regionsCommand(name, options, output));

  add("status", "Show who the primary is, and how far the others are behind. Exits with 1 where something is wrong.");
  add("switch", "Make a standby the primary while both are well. No write is lost.", "--to us-east").requiredOption(
    "--to <region>",
    "the standby",
  );
  add("fail-over", "Make a standby the primary when that is gone. Writes that it lacks are listed later.")
    .option("--to <region>", "the standby; without it the one with the newest copy")
    .option("--force", "also where it lacks more than rpo_target allows, or another copy is newer", false);
  add("fail-back", "Switch to the region where the primary began.");
  add("drill", "Let a standby take over for real, print RTO and RPO, and switch back. Writes pause; none is lost.");
  add(
    "set-aside",
    "List the writes that a failover left behind in a region, a JSON document on each line.",
    "--region us-west",
  ).requiredOption("--region <region>", "the region that has them");
  add("clear-set-aside", "Forget those writes.", "--region us-west --count 12")
    .requiredOption("--region <region>", "the region that has them")
    .requiredOption("--count <number>", "how many you have seen; with more there, none is forgotten", parseWholeNumber);
}

function collectUrls(text: string, before: string[] | undefined): string[] {
  const url = URL.parse(text);
  if (url === null || !["http:", "https:"].includes(url.protocol) || url.username + url.password !== "") {
    throw new InvalidArgumentError("It must be an http or https URL without a user name.");
  }
  return [...(before ?? []), text];
}
