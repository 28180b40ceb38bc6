/** Helpers shared by the command definitions. */
import { readFileSync } from "node:fs";
import { parseDuration } from "@quorumkit/schema";
import { type Command, InvalidArgumentError, Option } from "commander";

export const programName = "quorumkit-node";

/** Parses a duration into milliseconds. */
export function parseDurationArg(text: string): number {
  try {
    return parseDuration(text);
  } catch {
    throw new InvalidArgumentError("It must be a duration, for example 100s.");
  }
}

/** Help text suffix for a repeatable `--config`. */
export const layeredConfigHelp = "; repeat to merge several files (later files override earlier ones)";

/**
 * Extracts a node's config files from its process's command line.
 * @param line in the format of /proc
 */
export function parseConfigFiles(line: string): readonly string[] | undefined {
  const args = line.split("\0");
  const start = args.indexOf("start");
  if (!args.slice(0, Math.max(0, start)).some((arg) => arg.includes(programName))) return undefined;
  const files = args.filter((_, index) => index > start && ["--config", "-c"].includes(args[index - 1] ?? ""));
  return files.length === 0 ? undefined : files;
}

/** Returns the config files of PID 1 if it is a node. Commands run in its container default to these. */
function findContainerConfigFiles(): readonly string[] | undefined {
  try {
    return parseConfigFiles(readFileSync("/proc/1/cmdline", "utf8"));
  } catch {
    // /proc may be missing or unreadable.
    return undefined;
  }
}

/** Creates the `--config` option, which is optional inside a node's container. */
export function configOption(description: string): Option {
  const defaults = findContainerConfigFiles();
  return new Option("-c, --config <file>", `${description}${layeredConfigHelp}`)
    .default(defaults)
    .argParser((file: string, before: readonly string[] | undefined) =>
      collectValues(file, before === defaults ? undefined : before),
    )
    .makeOptionMandatory();
}

export function collectValues(file: string, before: readonly string[] | undefined): readonly string[] {
  return [...(before ?? []), file];
}

export function parseHttpOrigin(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.pathname !== "/" || url.search !== "") {
    throw new InvalidArgumentError("It must be a URL without a path, for example http://host:8080.");
  }
  return url.origin;
}

export function parseWholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError("It must be a whole number.");
  return Number(text);
}

/** Adds a command that reads config files, can print JSON, and has examples. */
export function addCommand(
  parent: Command,
  name: string,
  { description, config, lines }: { description: string; config: string; lines: readonly string[] },
): Command {
  return parent
    .command(name)
    .description(description)
    .addOption(configOption(config))
    .option("--json", "print the result as JSON", false)
    .addHelpText("after", examples(lines));
}

/** Help text for `--config` if the config of any node works. */
export const anyNodeConfigHelp = "config file of any node of the cluster, used to find its API";

export function examples(lines: readonly string[]): string {
  return `\nExamples:\n${lines.map((line) => `  $ ${programName} ${line}`).join("\n")}`;
}
