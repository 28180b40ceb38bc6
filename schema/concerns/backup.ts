/** Options for off-node backups and on-node recovery. */
import { z } from "zod";
import { httpUrl } from "../kit/address.ts";
import { ageRecipient } from "../kit/age-recipient.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets } from "../kit/option.ts";
import { absolutePath, bucketName, cron } from "../kit/string-formats.ts";

const storage = section(
  { title: "Backup storage", description: "Where backups go." },
  {
    type: option(z.enum(["filesystem", "s3"]).default("filesystem"), {
      description: "A directory, best on another machine's disk, or an S3 bucket.",
      apply: "hot",
      decides: serviceTargets,
    }),
    path: option(absolutePath().optional(), {
      description: "Directory for type filesystem; <data_dir>-backups where none is given.",
      apply: "hot",
      decides: ["compose"],
      example: "/mnt/backups/quorumkit",
    }),
    bucket: option(bucketName().optional(), {
      description: "Bucket for type s3.",
      apply: "hot",
      example: "ollama-backups",
    }),
    prefix: option(z.string().max(512).optional(), {
      description: "Put before the names of all objects; the name of the cluster where none is given.",
      apply: "hot",
      decides: ["global"],
      example: "production",
    }),
    region: option(z.string().min(1).max(63).optional(), {
      description: "Region of the bucket. Reads for a restore follow a redirect to a different region; writes do not.",
      apply: "hot",
      example: "us-west-2",
    }),
    endpoint: option(httpUrl().optional(), {
      description: "Address of an S3-compatible service that is not Amazon's.",
      apply: "hot",
      example: "https://s3.example.com",
    }),
    checksums: option(z.boolean().optional(), {
      description:
        "Sends CRC32 checksums along with what goes to the bucket. Some services refuse them, and some ask for them; Amazon's gets them and an endpoint doesn't where nothing is given.",
      apply: "hot",
      example: true,
    }),
    accessKeyId: option(z.string().min(1).optional(), {
      description:
        "Access key. If it is not set, the AWS SDK's default credential chain is used (profile, SSO, web identity, container or instance role).",
      apply: "hot",
      secret: true,
      env: ["AWS_ACCESS_KEY_ID"],
    }),
    secretAccessKey: option(z.string().min(1).optional(), {
      description: "Secret of the access key.",
      apply: "hot",
      secret: true,
      env: ["AWS_SECRET_ACCESS_KEY"],
    }),
    sessionToken: option(z.string().min(1).optional(), {
      description:
        "Session token of a temporary access key. It is not refreshed, so prefer a role for a running cluster. If the access key comes from AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN is used instead.",
      apply: "hot",
      secret: true,
    }),
    encryption: option(z.boolean().default(true), {
      description: "Encrypts backups before they leave the node.",
      apply: "hot",
    }),
    passwordFile: option(absolutePath().optional(), {
      description:
        "File with the password of encrypted backups; the components make one, kept as a stack secret, where none is given.",
      apply: "hot",
      reads: "file",
      example: "/etc/quorumkit/backup-password",
    }),
    recoveryRecipients: option(z.array(ageRecipient()).max(16).optional(), {
      description:
        "Public keys of age whose private keys open encrypted backups, too: for one that is kept away from the cluster.",
      apply: "hot",
      example: ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"],
    }),
  },
);

/** The default of `backup.keep.minimum`. */
export const defaultMinimumBackups = 3;

const keep = section(
  {
    title: "Kept backups",
    description:
      "Which full backups stay, of those younger than backup.retention. One that is the newest of its day, week or month counts for each of them (UTC; weeks begin on Monday).",
  },
  {
    minimum: option(z.int().min(1).max(1_000).optional(), {
      description: `Number of newest full backups that are kept whatever their age; ${defaultMinimumBackups} if not set.`,
      unit: "backups",
      apply: "hot",
      example: 5,
    }),
    daily: option(z.int().min(1).max(3_650).default(7), {
      description: "Days with a backup of which the newest one stays.",
      unit: "backups",
      apply: "hot",
    }),
    weekly: option(z.int().min(0).max(520).default(4), {
      description: "Weeks with a backup of which the newest one stays.",
      unit: "backups",
      apply: "hot",
    }),
    monthly: option(z.int().min(0).max(120).default(1), {
      description: "Months with a backup of which the newest one stays.",
      unit: "backups",
      apply: "hot",
    }),
  },
);

const delta = section(
  {
    title: "Backups of changes",
    description:
      "What has changed since the last full backup, so that the cluster can be put back as it was at any minute.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Backs up changes between full backups.",
      apply: "hot",
    }),
    interval: option(duration({ min: "5s", max: "1h" }).default("1m"), {
      description: "How often changes go to the storage: what can be lost with the cluster.",
      apply: "hot",
    }),
    retention: option(duration({ min: "1h", max: "365d" }).default("7d"), {
      description: "How far back any minute can be restored. All full backups of this time stay, too.",
      apply: "hot",
    }),
  },
);

const drill = section(
  {
    title: "Restore drill",
    description:
      "Restores the newest backup into a throwaway node and compares checksums, since a backup that was never restored is a hope.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Has the leader try the newest backup on the schedule.",
      apply: "hot",
    }),
    schedule: option(cron().default("0 4 * * 0"), { description: "When, in UTC.", apply: "hot" }),
    timeout: option(duration({ min: "1m", max: "24h" }).default("30m"), {
      description: "After which a drill has failed.",
      apply: "hot",
    }),
  },
);

export const backup = section(
  { title: "Backup", description: "Regular copies of all data away from the node." },
  {
    // Off by default, because only the user knows a location that outlives the host. The production preset enables it.
    enabled: option(z.boolean().default(false), {
      description: "Makes backups.",
      apply: "hot",
      decides: serviceTargets,
    }),
    schedule: option(cron().default("0 2 * * *"), {
      description: "When, in UTC.",
      apply: "hot",
    }),
    retention: option(duration({ min: "1d", max: "3650d" }).default("30d"), {
      description:
        "Age at which a backup expires. The newest backup.keep.minimum full backups and the last verified one never expire. Time in which the cluster misses its schedule does not count.",
      apply: "hot",
    }),
    keep: keep.prefault({}),
    delta: delta.prefault({}),
    drill: drill.prefault({}),
    storage: storage.prefault({}),
  },
);

export const recovery = section(
  { title: "Recovery", description: "Checkpoints to go back to, and what a crashed node does." },
  {
    // Off by default, because a hundred checkpoints take a hundred times the size of the state.
    enabled: option(z.boolean().default(false), {
      description: "Keeps checkpoints on the node, for recovery to a point in time.",
      apply: "hot",
    }),
    checkpointInterval: option(duration({ min: "10s", max: "24h" }).default("5m"), {
      description: "How often a checkpoint is made. fault_tolerance.checkpoint_interval is that of running work.",
      apply: "hot",
    }),
    maxCheckpoints: option(z.int().min(1).max(10_000).default(100), {
      description: "Checkpoints that are kept.",
      unit: "checkpoints",
      apply: "hot",
    }),
    dir: option(absolutePath().optional(), {
      description:
        "Directory of checkpoints and of a recovery's work; recovery in the data directory where none is given.",
      apply: "rolling",
      writes: "directory",
      example: "/var/lib/quorumkit/recovery",
    }),
    autoRestart: option(z.boolean().default(true), {
      description: "Restarts a crashed node.",
      apply: "hot",
    }),
    backupBeforeRecovery: option(z.boolean().default(true), {
      description: "Copies the data before a recovery touches it.",
      apply: "hot",
    }),
    maxRestartAttempts: option(z.int().min(1).max(100).default(5), {
      description: "Restarts in a row after which a node is left down.",
      unit: "attempts",
      apply: "hot",
    }),
    restartCooldown: option(duration({ min: "1s", max: "1h" }).default("60s"), {
      description: "Wait between restarts.",
      apply: "hot",
    }),
  },
);
