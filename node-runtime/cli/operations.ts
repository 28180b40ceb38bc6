/** Operational commands: backups, restores, monitoring and recovery. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { z } from "zod";
import type { BackupsCommand } from "./backups.ts";
import type { MonitorOptions } from "./monitor/monitor.ts";
import {
  addCommand,
  anyNodeConfigHelp,
  configOption,
  parseDurationArg,
  examples,
  collectValues,
  parseHttpOrigin,
  layeredConfigHelp,
} from "./options.ts";
import { CommandError, exitCode, type Output } from "../command/output.ts";
import type { CommonOptions } from "./recovery/context.ts";
import type { ForceSingleOptions, RestartOptions } from "./recovery/emergency.ts";
import type { RecoverOptions } from "./recovery/recover.ts";
import type { ReplaceOptions } from "./recovery/replace.ts";
import type { DrillCommand, RestoreDataCommand } from "./restore.ts";

const identity = [
  "--identity <file>",
  "open backup.storage from here with a private key (backup.storage.recovery_recipients), without the password",
] as const;

function withSource(command: Command): Command {
  return command
    .option("--from <place>", "a folder or s3://bucket/prefix with backups, in place of backup.storage")
    .option("--from-region <region>", "region of that bucket, if it is not backup.storage.region")
    .option(
      "--versions-at <time>",
      "read a versioned bucket as it was at this time, before objects were deleted",
      parseTime,
    )
    .option(...identity);
}

export function addBackupCommands(program: Command, output: Output): void {
  addCommand(program, "backup-data", {
    description: "Have the running cluster make a full backup now, and wait until it is stored.",
    config: anyNodeConfigHelp,
    lines: ["backup-data --config node.yaml", "backup-data --config node.yaml --check"],
  })
    .addOption(
      new Option(
        "--check",
        "make none, and see whether backup.storage can be used: from here, also while no node runs. Nothing of it stays",
      )
        .default(false)
        .conflicts("url"),
    )
    .option(
      "--url <origin>",
      "ask there instead: another node, or what stands before several, such as a Service",
      parseHttpOrigin,
    )
    .action(async (options: { config: string[]; url?: string; check: boolean }) =>
      (await import("./backups.ts")).backupDataCommand(options, output),
    );

  const backups = addCommand(program, "backups", {
    description: "List the backups of the cluster, newest first, and those that can't be used.",
    config: anyNodeConfigHelp,
    lines: ["backups --config node.yaml", "backups --config node.yaml --from s3://backups/orders --full --json"],
  });
  withSource(backups)
    .option("--full", "only full backups, without those of changes", false)
    .action(async (options: BackupsCommand) => (await import("./backups.ts")).backupsCommand(options, output));

  addCommand(program, "check-bootstrap", {
    description:
      "Check what a node without data would do: which backup its restore section selects, or whether its backup location is in use. Changes nothing.",
    config: "the node's config file",
    lines: ["check-bootstrap --config node.yaml"],
  }).action(async (options: { config: string[] }) =>
    (await import("./check-bootstrap.ts")).checkBootstrapCommand(options, output),
  );
}

const backupId = [
  "--backup-id <id>",
  "id of a full backup, or latest: the newest one with all changes since",
  "latest",
] as const;
const timeline = [
  "--timeline <id>",
  "the timeline to use; by default the newest one that reaches back to the target",
] as const;
const copied = [
  "--copied",
  "the place is a copy whose files arrive in any order: take the newest state that is whole, and name what is passed over",
] as const;

export function addRestoreCommands(program: Command, output: Output): void {
  const restore = addCommand(program, "restore-data", {
    description:
      "Put a backup in the place of the node's data. The node must be stopped. All keys are read back and compared before anything is replaced; old data is moved aside.",
    config: "the node's config file",
    lines: [
      "restore-data --config node.yaml --backup-id latest",
      "restore-data --config node.yaml --at 2026-11-21T08:00:00Z --force",
      "restore-data --config node.yaml --from s3://backups/orders",
      "restore-data --config node.yaml --from /var/lib/quorumkit/recovery/checkpoints --force",
    ],
  });
  withSource(restore)
    .option(...backupId)
    .option("--at <time>", "the state of this time instead, for example 2026-11-21T08:00:00Z", parseTime)
    .addOption(
      new Option("--revision <number>", "the state of this revision instead").argParser(parseRevision).conflicts("at"),
    )
    .option(...timeline)
    .option(...copied)
    .option("--force", "move data that is there aside, and take backups of other clusters", false)
    .action(async (options: RestoreDataCommand) => (await import("./restore.ts")).restoreDataCommand(options, output));

  const drill = addCommand(program, "drill", {
    description:
      "Restore the newest backup into a throwaway node, compare all keys, and say how much would have been lost (RPO) and how long it took (RTO). Nothing of it stays.",
    config: "the config file of a node of the cluster",
    lines: ["drill --config node.yaml", "drill --config node.yaml --dir /mnt/spare --json"],
  });
  withSource(drill)
    .option(...backupId)
    .option(...timeline)
    .option(...copied)
    .option("--dir <folder>", "where the throwaway node's folder is made; the recovery directory where left out")
    .option("--no-report", "don't tell the running cluster what came of it")
    .action(async (options: DrillCommand) => (await import("./restore.ts")).drillCommand(options, output));
}

function parseRevision(text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("It must be a positive whole number.");
}

function parseTime(text: string): Date {
  const parsed = z.iso.datetime({ offset: true }).safeParse(text);
  if (parsed.success) return new Date(parsed.data);
  throw new InvalidArgumentError("It must be a time in ISO 8601 with its zone, for example 2026-11-21T08:00:00Z.");
}

export function addMonitorCommand(program: Command, output: Output): void {
  program
    .command("monitor")
    .description(
      "Watch the cluster: roles, terms, leader, lag, checksums, load, disks, what is wrong and what happened. A full screen on a terminal, plain text elsewhere.",
    )
    .option("-c, --config <file>", `the config file of a node of the cluster${layeredConfigHelp}`, collectValues)
    .option("--nodes <addresses...>", "nodes instead of a config: host:port or URL, with blanks or commas between them")
    .addOption(
      new Option("--interval <duration>", "between two looks").argParser(parseDurationArg).default(1_000, "1s"),
    )
    .option("--once", "look once and end", false)
    .option("--output-dir <directory>", "write every look there as well, as JSON lines")
    .option("--json", "print one JSON document a look", false)
    .addHelpText(
      "after",
      examples([
        "monitor --config node.yaml",
        "monitor --nodes 10.0.0.1:8080 10.0.0.2:8080 10.0.0.3:8080 --interval 1s --output-dir /var/log/quorumkit",
        "monitor --config node.yaml --once --json",
      ]),
    )
    .addHelpText(
      "after",
      "\nWith --nodes the admin token, where nodes ask for one, is taken from QUORUMKIT_ADMIN_TOKEN.",
    )
    .action(async (options: MonitorOptions) => (await import("./monitor/monitor.ts")).monitorCommand(options, output));
}

const localConfigHelp = "the config file of this host's node";

export function addSpaceCommand(program: Command, output: Output): void {
  addCommand(program, "free-space", {
    description:
      "Make room in etcd's databases, so that the cluster takes writes again: drops old revisions, defragments one member after the other, and takes the alarm back.",
    config: localConfigHelp,
    lines: ["free-space --config node.yaml"],
  }).action(async (options: CommonOptions) =>
    (await import("./recovery/free-space.ts")).freeSpaceCommand(options, output),
  );
}

export function addRecoveryCommands(program: Command, output: Output): void {
  // With positional options, each subcommand can have its own --config.
  program.enablePositionalOptions();
  const recover = program
    .command("recover")
    .description(
      "Find out what is wrong with the cluster (crash, partition, corruption, split brain, divergence, deadlock, exhaustion, slow follower, lost quorum), and with --act do what is safe.",
    )
    .enablePositionalOptions()
    // Optional, because the subcommands have their own.
    .addOption(configOption(localConfigHelp).makeOptionMandatory(false))
    .option("--act", "do what is safe: at most one deed a look, within recovery.* of the config", false)
    .option("--daemon", "look again and again until it is ended; with --act", false)
    .addOption(
      new Option("--interval <duration>", "between two looks of --daemon")
        .argParser(parseDurationArg)
        .default(30_000, "30s"),
    )
    .option("--supervised", "systemd, Docker or Kubernetes starts this host's node again: never start it from here")
    .option("--json", "print one JSON document a look", false)
    .addHelpText(
      "after",
      examples([
        "recover --config node.yaml",
        "recover --config node.yaml --act",
        "recover --config node.yaml --act --daemon --interval 30s",
      ]),
    )
    .addHelpText(
      "after",
      "\nExit codes: 0 nothing is wrong or it was mended, 1 something is left, 2 bad command line, 78 bad config file.",
    )
    .action(
      async ({ config, ...options }: Partial<Pick<RecoverOptions, "config">> & Omit<RecoverOptions, "config">) => {
        if (config === undefined) throw new CommandError("recover: --config <file> is missing", exitCode.usage);
        const { recoverCommand } = await import("./recovery/recover.ts");
        await recoverCommand({ config, ...options }, output);
      },
    );

  const add = (name: string, description: string, lines: readonly string[]): Command =>
    addCommand(recover, name, { description, config: localConfigHelp, lines }).option(
      "--yes",
      "do it without being asked",
      false,
    );

  add("restart", "Emergency restart: stop and start this host's node; run it on every host.", [
    "recover restart --config node.yaml --stop --yes",
    "recover restart --config node.yaml --start --yes",
  ])
    .option("--stop", "only stop it")
    .option("--start", "only start it")
    .action(async (options: RestartOptions) =>
      (await import("./recovery/emergency.ts")).restartCommand(options, output),
    );

  for (const [name, why, description] of [
    [
      "corrupted",
      "corrupted",
      "A node whose data is damaged or differs: it leaves, its data is moved aside, and it joins empty.",
    ],
    ["replace", "failed", "A node that failed: it leaves, and it or another in its place joins empty."],
  ] as const) {
    add(name, description, [`recover ${name} --config node.yaml --node orders-3 --yes`])
      .requiredOption("--node <id>", "the node")
      .option("--force", "also where it looks well", false)
      .option("--no-start", "don't start this host's node afterwards")
      .action(async (options: ReplaceOptions) =>
        (await import("./recovery/replace.ts")).replaceCommand(why, options, output),
      );
  }

  add("force-single", "Make this host's member the whole cluster, where a majority is gone for good.", [
    "recover force-single --config node.yaml --yes",
  ])
    .option("--force", "although others answer; with the cluster's name", false)
    .option("--cluster <name>", "the cluster's name, for --force")
    .option("--no-start", "don't start the node afterwards")
    .action(async (options: ForceSingleOptions) =>
      (await import("./recovery/emergency.ts")).forceSingleCommand(options, output),
    );

  addCommand(recover, "inspect", {
    description: "Show what this member's data directory contains: cluster ID, last Raft log entry, corruption.",
    config: localConfigHelp,
    lines: ["recover inspect --config node.yaml"],
  }).action(async (options: CommonOptions) =>
    (await import("./recovery/member-data.ts")).inspectCommand(options, output),
  );

  add(
    "reset",
    "Move this member's data aside at its next start. Unlike replace, it does not check the other members.",
    ["recover reset --config node.yaml --yes"],
  ).action(async (options: CommonOptions) => (await import("./recovery/member-data.ts")).resetCommand(options, output));

  add("split-brain", "Say which side of a split brain this host's node is on, and bring it to the majority.", [
    "recover split-brain --config node.yaml",
    "recover split-brain --config node.yaml --yes",
  ]).action(async (options: CommonOptions) =>
    (await import("./recovery/emergency.ts")).splitBrainCommand(options, output),
  );
}
