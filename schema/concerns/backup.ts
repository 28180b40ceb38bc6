/** Options for off-node backups and on-node recovery. */
import * as z from "zod";
import { httpUrl } from "../kit/address.ts";
import { ageRecipient } from "../kit/age-recipient.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets } from "../kit/option.ts";
import { absolutePath, bucketName, cron, dnsLabel } from "../kit/string-formats.ts";
import { deletes, hides, warns, weakens } from "../kit/impact.ts";
import {
  changed,
  disabled,
  enabled,
  entryRemoved,
  lowered,
  raised,
  reduced,
  removed,
  whileOn,
} from "../kit/triggers.ts";
import { rescheduled } from "./schedule-trigger.ts";

const locationImpact = weakens(
  whileOn("backup.enabled", changed),
  "backups, because the existing ones stay in the old location",
);

/** Without an access key, the nodes depend on the host's IAM role. */
const credentialImpact = weakens(whileOn("backup.enabled", removed), "backups, unless the host's IAM role has access");

const storage = section(
  { title: "Backup storage", description: "The primary backup location. Every backup is written here first." },
  {
    type: option(z.enum(["filesystem", "s3"]).default("filesystem"), {
      description: "Type of the backup storage: a directory (preferably on another host's disk) or an S3 bucket.",
      apply: "hot",
      impact: locationImpact,
      decides: serviceTargets,
    }),
    path: option(absolutePath().optional(), {
      description: "Directory for backups if the type is `filesystem`. Defaults to `<data_dir>-backups`.",
      apply: "hot",
      impact: locationImpact,
      decides: ["compose"],
      example: "/mnt/backups/quorumkit",
    }),
    bucket: option(bucketName().optional(), {
      description: "Bucket for backups if the type is `s3`.",
      apply: "hot",
      impact: locationImpact,
      example: "ollama-backups",
    }),
    prefix: option(z.string().max(512).optional(), {
      description: "Prefix of the names of all backup objects. Defaults to the cluster name.",
      apply: "hot",
      impact: locationImpact,
      decides: ["global"],
      example: "production",
    }),
    region: option(z.string().min(1).max(63).optional(), {
      description: "Region of the bucket. Reads for a restore follow a redirect to a different region; writes do not.",
      apply: "hot",
      impact: "none",
      example: "us-west-2",
    }),
    endpoint: option(httpUrl().optional(), {
      description: "URL of an S3-compatible service other than Amazon S3.",
      apply: "hot",
      impact: locationImpact,
      example: "https://s3.example.com",
    }),
    checksums: option(z.boolean().optional(), {
      description:
        "Sends CRC32 checksums with uploads. Some S3 services require them and others reject them. Defaults to true for Amazon S3, and to false if an endpoint is set.",
      apply: "hot",
      impact: "none",
      example: true,
    }),
    accessKeyId: option(z.string().min(1).optional(), {
      description:
        "Access key ID for the bucket. If unset, the AWS SDK's default credential chain is used (profile, SSO, web identity, container or instance role).",
      apply: "hot",
      impact: credentialImpact,
      secret: true,
      env: ["AWS_ACCESS_KEY_ID"],
    }),
    secretAccessKey: option(z.string().min(1).optional(), {
      description: "Secret access key that belongs to access_key_id.",
      apply: "hot",
      impact: "none",
      secret: true,
      env: ["AWS_SECRET_ACCESS_KEY"],
    }),
    sessionToken: option(z.string().min(1).optional(), {
      description:
        "Session token of a temporary access key. It is not refreshed, so prefer a role for a running cluster. If the access key comes from AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN is used instead.",
      apply: "hot",
      impact: "none",
      secret: true,
    }),
    encryption: option(z.boolean().default(true), {
      description: "Encrypts backups before they leave the node.",
      apply: "hot",
      impact: weakens(whileOn("backup.enabled", disabled), "the encryption of backups"),
    }),
    passwordFile: option(absolutePath().optional(), {
      description:
        "Path of a file that contains the backup encryption password. If unset, the components generate a password and store it as a stack secret.",
      apply: "hot",
      impact: weakens(
        whileOn("backup.enabled", whileOn("backup.storage.encryption", changed)),
        "backups, because existing ones may need the old password",
      ),
      reads: "file",
      example: "/etc/quorumkit/backup-password",
    }),
    recoveryRecipients: option(z.array(ageRecipient()).max(16).optional(), {
      description:
        "Additional age public keys whose private keys can decrypt the backups. Use them for a recovery key that is stored away from the cluster.",
      apply: "hot",
      impact: weakens(reduced(), "backups, because those keys cannot decrypt new ones"),
      example: ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"],
    }),
  },
);

const copy = section(
  {
    title: "Backup copy",
    description:
      "An additional backup location. It can be restored without backup.storage, and has the same encryption and retention.",
  },
  {
    name: option(dnsLabel(), {
      description: "Name of the copy in the status and in metrics, and for `--from` and restore.from.",
      apply: "hot",
      impact: "none",
      example: "offsite",
    }),
    type: option(z.enum(["filesystem", "s3"]), {
      description: "Type of the location: a directory or an S3 bucket. Kubernetes supports only `s3`.",
      apply: "hot",
      impact: locationImpact,
      example: "s3",
    }),
    path: option(absolutePath().optional(), {
      description: "Directory of the copy. Required if the type is `filesystem`.",
      apply: "hot",
      impact: locationImpact,
      example: "/mnt/offsite/quorumkit",
    }),
    bucket: option(bucketName().optional(), {
      description: "Bucket of the copy. Required if the type is `s3`.",
      apply: "hot",
      impact: locationImpact,
      example: "acme-backups-offsite",
    }),
    prefix: option(z.string().max(512).optional(), {
      description:
        "Prefix of the names of all objects of the copy. Defaults to the cluster name. In standby mode, each region appends its name.",
      apply: "hot",
      impact: locationImpact,
      example: "production",
    }),
    region: option(z.string().min(1).max(63).optional(), {
      description: "Region of the bucket.",
      apply: "hot",
      impact: "none",
      example: "eu-west-1",
    }),
    endpoint: storage.shape.endpoint,
    checksums: storage.shape.checksums,
    accessKeyId: option(z.string().min(1).optional(), {
      description:
        "Access key ID for the bucket. If unset, the AWS SDK's default credential chain is used, not the keys of backup.storage.",
      apply: "hot",
      impact: credentialImpact,
      secret: true,
    }),
    secretAccessKey: option(z.string().min(1).optional(), {
      description: "Secret access key that belongs to access_key_id.",
      apply: "hot",
      impact: "none",
      secret: true,
    }),
    sessionToken: storage.shape.sessionToken,
  },
);

export type BackupCopy = z.output<typeof copy>;

/** The default of `backup.keep.minimum`. */
export const defaultMinimumBackups = 3;

const keep = section(
  {
    title: "Backup retention",
    description:
      "Which full backups to keep, among those newer than backup.retention. One backup can count as the daily, weekly and monthly backup at once. Periods are in UTC, and weeks start on Monday.",
  },
  {
    minimum: option(z.int().min(1).max(1_000).optional(), {
      description: `Number of newest full backups to keep regardless of their age. Defaults to ${defaultMinimumBackups}.`,
      unit: "backups",
      apply: "hot",
      impact: deletes(lowered, "expired full backups"),
      example: 5,
    }),
    daily: option(z.int().min(1).max(3_650).default(7), {
      description: "Number of daily backups to keep (the newest of each day that has a backup).",
      unit: "backups",
      apply: "hot",
      impact: deletes(lowered, "older daily backups"),
    }),
    weekly: option(z.int().min(0).max(520).default(4), {
      description: "Number of weekly backups to keep (the newest of each week that has a backup).",
      unit: "backups",
      apply: "hot",
      impact: deletes(lowered, "older weekly backups"),
    }),
    monthly: option(z.int().min(0).max(120).default(1), {
      description: "Number of monthly backups to keep (the newest of each month that has a backup).",
      unit: "backups",
      apply: "hot",
      impact: deletes(lowered, "older monthly backups"),
    }),
  },
);

const delta = section(
  {
    title: "Incremental backups",
    description: "Backups of the changes since the last full backup, for point-in-time recovery (PITR).",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Takes incremental backups between full backups.",
      apply: "hot",
      impact: weakens(disabled, "point-in-time recovery (PITR)"),
    }),
    interval: option(duration({ min: "5s", max: "1h" }).default("1m"), {
      description:
        "Time between incremental backups. This is the recovery point objective (RPO) if the whole cluster is lost.",
      apply: "hot",
      impact: weakens(raised, "the recovery point objective (RPO)"),
    }),
    retention: option(duration({ min: "1h", max: "365d" }).default("7d"), {
      description:
        "How far back point-in-time recovery (PITR) can reach. All full backups in this window are kept too.",
      apply: "hot",
      impact: deletes(lowered, "older restore points"),
    }),
  },
);

const drill = section(
  {
    title: "Restore drill",
    description: "Verifies the newest backup by restoring it into a temporary node and comparing checksums.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Runs restore drills on the leader, according to the schedule.",
      apply: "hot",
      impact: weakens(disabled, "the verification of backups"),
    }),
    schedule: option(cron().default("0 4 * * 0"), {
      description: "Cron schedule for restore drills, in UTC.",
      apply: "hot",
      impact: weakens(rescheduled, "the verification of backups if it runs less often"),
    }),
    timeout: option(duration({ min: "1m", max: "24h" }).default("30m"), {
      description:
        "How long a scheduled restore drill may make no progress before it fails. Half of it is the RTO target of the DrillOverTarget alert.",
      apply: "hot",
      impact: "none",
    }),
  },
);

export const backup = section(
  { title: "Backup", description: "Scheduled full and incremental backups of all data, stored outside the node." },
  {
    // Off by default, because only the user knows a location that outlives the host. The production preset enables it.
    enabled: option(z.boolean().default(false), {
      description: "Enables scheduled backups.",
      apply: "hot",
      impact: [
        weakens(disabled, "recovery, because no backups are taken"),
        warns(enabled, "applies `backup.retention` to any backups that are left from an earlier period"),
      ],
      decides: serviceTargets,
    }),
    schedule: option(cron().default("0 2 * * *"), {
      description: "Cron schedule for full backups, in UTC.",
      apply: "hot",
      impact: weakens(rescheduled, "backups if they run less often"),
    }),
    retention: option(duration({ min: "1d", max: "3650d" }).default("30d"), {
      description:
        "Age at which a backup expires. The newest backup.keep.minimum full backups and the last verified one never expire. Time during which the cluster misses its schedule does not count.",
      apply: "hot",
      impact: deletes(lowered, "older backups"),
    }),
    keep: keep.prefault({}),
    delta: delta.prefault({}),
    drill: drill.prefault({}),
    storage: storage.prefault({}),
    copies: option(z.array(copy).max(8).optional(), {
      description:
        "Additional locations, each of which receives a copy of every backup in backup.storage. A copy that is unavailable catches up later.",
      apply: "hot",
      impact: weakens(entryRemoved(), "the redundancy of backups"),
      entries: { noun: "backup location", field: "name" },
      example: [{ name: "offsite", type: "s3", bucket: "acme-backups-offsite", region: "eu-west-1" }],
    }),
  },
);

export const recovery = section(
  { title: "Recovery", description: "Local checkpoints, and automatic recovery of crashed nodes." },
  {
    // Off by default, because a hundred checkpoints take a hundred times the size of the state.
    enabled: option(z.boolean().default(false), {
      description: "Keeps checkpoints on the node's own disk, so that you can return to an earlier state.",
      apply: "hot",
      impact: [
        weakens(disabled, "local recovery"),
        warns(enabled, "applies `recovery.max_checkpoints` to any checkpoints that are left from an earlier period"),
      ],
    }),
    checkpointInterval: option(duration({ min: "10s", max: "24h" }).default("5m"), {
      description: "Time between recovery checkpoints. This is unrelated to fault_tolerance.checkpoint_interval.",
      apply: "hot",
      impact: weakens(raised, "local recovery"),
    }),
    maxCheckpoints: option(z.int().min(1).max(10_000).default(100), {
      description: "Maximum number of checkpoints to keep.",
      unit: "checkpoints",
      apply: "hot",
      impact: deletes(lowered, "the oldest checkpoints"),
    }),
    dir: option(absolutePath().optional(), {
      description:
        "Directory for checkpoints and for the working files of a recovery. Defaults to `recovery` in the data directory.",
      apply: "rolling",
      impact: hides(whileOn("recovery.enabled", changed), "the existing checkpoints"),
      writes: "directory",
      example: "/var/lib/quorumkit/recovery",
    }),
    autoRestart: option(z.boolean().default(true), {
      description: "Restarts a crashed node automatically.",
      apply: "hot",
      impact: weakens(disabled, "local recovery"),
    }),
    backupBeforeRecovery: option(z.boolean().default(true), {
      description: "Copies the node's data before a recovery modifies it.",
      apply: "hot",
      impact: weakens(disabled, "local recovery"),
    }),
    maxRestartAttempts: option(z.int().min(1).max(100).default(5), {
      description: "Maximum number of consecutive restarts, after which a crashed node is left stopped.",
      unit: "attempts",
      apply: "hot",
      impact: "none",
    }),
    restartCooldown: option(duration({ min: "1s", max: "1h" }).default("60s"), {
      description: "Minimum time between automatic restarts of a node.",
      apply: "hot",
      impact: "none",
    }),
  },
);
