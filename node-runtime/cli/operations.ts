/** Operational commands: backups, restores, monitoring and recovery. */
import { type Command, InvalidArgumentError, Option } from "commander";
import * as z from "zod";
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
import { CommandError, exitCode, type Output } from "../common/command-output.ts";
import type { CommonOptions } from "./recovery/context.ts";
import type { ForceSingleOptions, RestartOptions } from "./recovery/emergency.ts";
import type { RecoverOptions } from "./recovery/recover.ts";
import type { ReplaceOptions } from "./recovery/replace.ts";
import type { DrillCommand, RestoreDataCommand } from "./restore.ts";

const identity = [
  "--identity <file>",
  "read backup.storage directly with a private key (see backup.storage.recovery_recipients) instead of the password",
] as const;

function withSource(command: Command): Command {
  return command
    .option(
      "--from <place>",
      "read backups from this directory, s3://bucket/prefix or named copy (backup.copies) instead of backup.storage",
    )
    .option("--from-region <region>", "region of the --from bucket, if it differs from backup.storage.region")
    .option("--versions-at <time>", "read a versioned bucket as of this time, to recover deleted objects", parseTime)
    .option(...identity);
}

export function addBackupCommands(program: Command, output: Output): void {
  addCommand(program, "backup-data", {
    description: "Create a full backup of the running cluster and wait until it is stored.",
    config: anyNodeConfigHelp,
    lines: ["backup-data --config node.yaml", "backup-data --config node.yaml --check"],
  })
    .addOption(
      new Option(
        "--check",
        "only test access to backup.storage and backup.copies from this host; needs no running node and leaves nothing behind",
      )
        .default(false)
        .conflicts("url"),
    )
    .option(
      "--url <origin>",
      "send the request to this URL instead: another node, a load balancer or a Kubernetes Service",
      parseHttpOrigin,
    )
    .action(async (options: { config: string[]; url?: string; check: boolean }) =>
      (await import("./backups.ts")).backupDataCommand(options, output),
    );

  const backups = addCommand(program, "backups", {
    description: "List the cluster's backups, newest first, and report unusable ones.",
    config: anyNodeConfigHelp,
    lines: ["backups --config node.yaml", "backups --config node.yaml --from s3://backups/orders --full --json"],
  });
  withSource(backups)
    .option("--full", "list only full backups, not incremental ones", false)
    .action(async (options: BackupsCommand) => (await import("./backups.ts")).backupsCommand(options, output));

  addCommand(program, "check-bootstrap", {
    description:
      "Show how a node without data would start: which backup its restore section selects, or whether its backup location is already in use. Changes nothing.",
    config: "config file of the node",
    lines: ["check-bootstrap --config node.yaml"],
  }).action(async (options: { config: string[] }) =>
    (await import("./check-bootstrap.ts")).checkBootstrapCommand(options, output),
  );
}

const backupId = [
  "--backup-id <id>",
  "ID of a full backup, or latest for the newest one plus all later incremental backups",
  "latest",
] as const;
const timeline = [
  "--timeline <id>",
  "timeline to restore from (default: the newest one that covers the target)",
] as const;
const copied = [
  "--copied",
  "treat the location as a replica that may be incomplete: use the newest complete state and report skipped backups",
] as const;

export function addRestoreCommands(program: Command, output: Output): void {
  const restore = addCommand(program, "restore-data", {
    description:
      "Restore a stopped node from a backup, optionally to a point in time (PITR). All keys are verified before any data is replaced. Existing data is moved aside.",
    config: "config file of the node",
    lines: [
      "restore-data --config node.yaml --backup-id latest",
      "restore-data --config node.yaml --at 2026-11-21T08:00:00Z --force",
      "restore-data --config node.yaml --from s3://backups/orders",
      "restore-data --config node.yaml --from /var/lib/quorumkit/recovery/checkpoints --force",
    ],
  });
  withSource(restore)
    .option(...backupId)
    .option("--at <time>", "restore to this point in time, for example 2026-11-21T08:00:00Z", parseTime)
    .option("--round-down", "if --at cannot be resolved exactly, restore the last certain state before it")
    .addOption(new Option("--revision <number>", "restore to this revision").argParser(parseRevision).conflicts("at"))
    .option(...timeline)
    .option(...copied)
    .option(
      "--force",
      "move existing data aside, allow backups of other clusters, and skip the check for running members",
      false,
    )
    .action(async (options: RestoreDataCommand) => (await import("./restore.ts")).restoreDataCommand(options, output));

  const drill = addCommand(program, "drill", {
    description:
      "Run a restore drill: restore the newest backup into a temporary node, verify all keys, and report the RPO and RTO. The temporary node is then deleted.",
    config: "config file of any node of the cluster",
    lines: ["drill --config node.yaml", "drill --config node.yaml --dir /mnt/spare --json"],
  });
  withSource(drill)
    .option(...backupId)
    .option(...timeline)
    .option(...copied)
    .option("--dir <folder>", "parent directory for the temporary node (default: the recovery directory)")
    .option("--no-report", "do not report the result to the running cluster")
    .action(async (options: DrillCommand) => (await import("./restore.ts")).drillCommand(options, output));
}

function parseRevision(text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("It must be a positive integer.");
}

function parseTime(text: string): Date {
  const parsed = z.iso.datetime({ offset: true }).safeParse(text);
  if (parsed.success) return new Date(parsed.data);
  throw new InvalidArgumentError("It must be an ISO 8601 time with a time zone, for example 2026-11-21T08:00:00Z.");
}

export function addMonitorCommand(program: Command, output: Output): void {
  program
    .command("monitor")
    .description(
      "Monitor the cluster: roles, terms, leader, lag, checksums, load, disks, problems and events. Uses the full screen on a terminal, and plain text otherwise.",
    )
    .option("-c, --config <file>", `config file of any node of the cluster${layeredConfigHelp}`, collectValues)
    .option(
      "--nodes <addresses...>",
      "nodes to monitor instead of --config: host:port or URL, separated by spaces or commas",
    )
    .addOption(
      new Option("--interval <duration>", "time between polls").argParser(parseDurationArg).default(1_000, "1s"),
    )
    .option("--once", "poll once and exit", false)
    .option("--output-dir <directory>", "also write every poll to this directory as JSON lines")
    .option("--json", "print one JSON document per poll", false)
    .addHelpText(
      "after",
      examples([
        "monitor --config node.yaml",
        "monitor --nodes 10.0.0.1:8080 10.0.0.2:8080 10.0.0.3:8080 --interval 1s --output-dir /var/log/quorumkit",
        "monitor --config node.yaml --once --json",
      ]),
    )
    .addHelpText("after", "\nWith --nodes, set QUORUMKIT_ADMIN_TOKEN if the nodes require authentication.")
    .action(async (options: MonitorOptions) => (await import("./monitor/monitor.ts")).monitorCommand(options, output));
}

const localConfigHelp = "config file of the node on this host";

export function addSpaceCommand(program: Command, output: Output): void {
  addCommand(program, "free-space", {
    description:
      "Free space in etcd so that the cluster accepts writes again: compact old revisions, defragment one member at a time, and clear the NOSPACE alarm.",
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
      "Diagnose the cluster (crash, partition, corruption, split brain, divergence, deadlock, resource exhaustion, slow follower, lost quorum). With --act, apply safe repairs.",
    )
    .enablePositionalOptions()
    // Optional, because the subcommands have their own.
    .addOption(configOption(localConfigHelp).makeOptionMandatory(false))
    .option(
      "--act",
      "apply safe repairs: at most one action per check, within the recovery.* limits of the config",
      false,
    )
    .option("--daemon", "check repeatedly until stopped; use with --act", false)
    .addOption(
      new Option("--interval <duration>", "time between checks with --daemon")
        .argParser(parseDurationArg)
        .default(30_000, "30s"),
    )
    .option("--supervised", "never start the node on this host, because systemd, Docker or Kubernetes restarts it")
    .option("--json", "print one JSON document per check", false)
    .addHelpText(
      "after",
      examples([
        "recover --config node.yaml",
        "recover --config node.yaml --act",
        "recover --config node.yaml --act --daemon --interval 30s",
      ]),
    )
    .addHelpText("after", "\nExit codes: 0 healthy or repaired, 1 problems remain, 2 usage error, 78 invalid config.")
    .action(
      async ({ config, ...options }: Partial<Pick<RecoverOptions, "config">> & Omit<RecoverOptions, "config">) => {
        if (config === undefined) throw new CommandError("recover: --config <file> is required", exitCode.usage);
        const { recoverCommand } = await import("./recovery/recover.ts");
        await recoverCommand({ config, ...options }, output);
      },
    );

  const add = (name: string, description: string, lines: readonly string[]): Command =>
    addCommand(recover, name, { description, config: localConfigHelp, lines }).option(
      "--yes",
      "do not ask for confirmation",
      false,
    );

  add(
    "restart",
    "Stop and start the node on this host. For an emergency restart of the cluster, run it on every host.",
    ["recover restart --config node.yaml --stop --yes", "recover restart --config node.yaml --start --yes"],
  )
    .option("--stop", "only stop the node")
    .option("--start", "only start the node")
    .action(async (options: RestartOptions) =>
      (await import("./recovery/emergency.ts")).restartCommand(options, output),
    );

  for (const [name, why, description] of [
    [
      "corrupted",
      "corrupted",
      "Replace a member whose data is corrupted or divergent: remove it, move its data aside, and rejoin it empty.",
    ],
    [
      "replace",
      "failed",
      "Replace a failed member: remove it, so that it or a new host can rejoin with an empty data directory.",
    ],
  ] as const) {
    add(name, description, [`recover ${name} --config node.yaml --node orders-3 --yes`])
      .requiredOption("--node <id>", "ID of the node to replace")
      .option("--force", "replace the node even if it appears healthy", false)
      .option("--no-start", "do not start the node on this host afterwards")
      .action(async (options: ReplaceOptions) =>
        (await import("./recovery/replace.ts")).replaceCommand(why, options, output),
      );
  }

  add(
    "force-single",
    "Turn the member on this host into a single-member cluster after the quorum is permanently lost.",
    ["recover force-single --config node.yaml --yes"],
  )
    .option("--force", "proceed even if other members respond; requires --cluster", false)
    .option("--cluster <name>", "name of the cluster, to confirm --force")
    .option("--accept-partial-data", "proceed even if this member has only some of the shards or blocks")
    .option("--no-start", "do not start the node afterwards")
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

  add("split-brain", "Show which side of a split brain the node on this host is on, and rejoin it to the majority.", [
    "recover split-brain --config node.yaml",
    "recover split-brain --config node.yaml --yes",
  ]).action(async (options: CommonOptions) =>
    (await import("./recovery/emergency.ts")).splitBrainCommand(options, output),
  );
}
