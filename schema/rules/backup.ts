/** Validation rules for backups. */
import { parseDuration } from "../kit/duration.ts";
import type { Region } from "../regions.ts";
import type { SharedConfig } from "../sections.ts";
import { type Rule, violationIf } from "./rule.ts";

interface Scope extends SharedConfig {
  /** Only a cluster spec has this section. */
  regions?: { mode?: string | undefined; list: readonly Region[] };
}

/** Whether regions.list[].backups.bucket replaces backup.storage.bucket in every region that has data. */
export function regionsHaveOwnBuckets(regions: Scope["regions"]): boolean {
  return (
    regions?.mode !== undefined &&
    regions.list.every(({ role, backups }) => role === "witness" || backups.bucket !== undefined)
  );
}

export const backupRules: readonly Rule<Scope>[] = [
  {
    id: "s3-backups-need-a-bucket",
    severity: "error",
    description: "Backups to S3 require a bucket, unless every region has its own.",
    reads: ["backup.enabled", "backup.storage.type", "backup.storage.bucket"],
    check: ({ backup: { enabled, storage }, regions }) =>
      violationIf(enabled && storage.type === "s3" && storage.bucket === undefined && !regionsHaveOwnBuckets(regions), {
        path: "backup.storage.bucket",
        message: "backup.storage.type s3 requires backup.storage.bucket",
        want: "a bucket name, or type: filesystem",
      }),
    counterexample: { backup: { enabled: true, storage: { type: "s3" } } },
  },
  {
    id: "s3-keys-come-in-pairs",
    severity: "error",
    description: "access_key_id and secret_access_key must be set together.",
    reads: ["backup.storage.accessKeyId", "backup.storage.secretAccessKey"],
    check: ({ backup: { storage } }) => {
      const missing = storage.accessKeyId === undefined ? "accessKeyId" : "secretAccessKey";
      return violationIf((storage.accessKeyId === undefined) !== (storage.secretAccessKey === undefined), {
        path: `backup.storage.${missing}`,
        message: "backup.storage.access_key_id and backup.storage.secret_access_key must be set together",
        want: "both, or neither to use the host's IAM role",
      });
    },
    counterexample: { backup: { storage: { access_key_id: "example" } } },
  },
  {
    id: "s3-session-token-needs-keys",
    severity: "warning",
    description: "session_token has an effect only together with access_key_id and secret_access_key.",
    reads: ["backup.storage.accessKeyId", "backup.storage.sessionToken"],
    check: ({ backup: { storage } }) =>
      violationIf(storage.sessionToken !== undefined && storage.accessKeyId === undefined, {
        path: "backup.storage.sessionToken",
        message: "backup.storage.session_token has no effect without backup.storage.access_key_id",
        want: "all three values of the temporary credentials, or none of them",
      }),
    counterexample: { backup: { storage: { session_token: "example" } } },
  },
  {
    id: "backups-outlive-the-data-directory",
    severity: "warning",
    description: "The backup directory should be outside storage.data_dir, or it is lost together with the data.",
    reads: ["backup.enabled", "backup.storage.type", "backup.storage.path", "storage.dataDir"],
    check: ({ backup: { enabled, storage: backupStorage }, storage: { dataDir } }) => {
      const directory = `${dataDir.replace(/\/+$/, "")}/`;
      const inside = backupStorage.path !== undefined && `${backupStorage.path}/`.startsWith(directory);
      if (!enabled || backupStorage.type !== "filesystem" || !inside) return [];
      const message = `backups in ${backupStorage.path ?? ""} would be lost together with storage.data_dir ${dataDir}`;
      return [{ path: "backup.storage.path", message, want: "a directory on another disk" }];
    },
    counterexample: {
      storage: { data_dir: "/var/lib/quorumkit" },
      backup: { enabled: true, storage: { path: "/var/lib/quorumkit/backups" } },
    },
  },
  {
    id: "changes-are-kept-no-longer-than-backups",
    severity: "warning",
    description:
      "backup.delta.retention should not exceed backup.retention, because incremental backups depend on a full backup.",
    reads: ["backup.enabled", "backup.retention", "backup.delta"],
    check: ({ backup: { enabled, retention, delta } }) =>
      violationIf(enabled && delta.enabled && parseDuration(delta.retention) > parseDuration(retention), {
        path: "backup.delta.retention",
        message: `backup.delta.retention (${delta.retention}) is longer than backup.retention (${retention}), which deletes the full backups that the incremental backups depend on`,
        want: `at most ${retention}, or a longer backup.retention`,
      }),
    counterexample: { backup: { enabled: true, delta: { retention: "60d" } } },
  },
  {
    id: "kept-backups-are-younger-than-retention",
    severity: "warning",
    description:
      "The periods in backup.keep should fit within backup.retention, which deletes older backups regardless.",
    reads: ["backup.enabled", "backup.retention", "backup.keep"],
    check: ({ backup: { enabled, retention, keep } }) => {
      const day = 86_400_000;
      const spans = { daily: keep.daily * day, weekly: keep.weekly * 7 * day, monthly: keep.monthly * 28 * day };
      if (!enabled) return [];
      return Object.entries(spans)
        .filter(([, span]) => span > parseDuration(retention))
        .map(([name]) => ({
          path: `backup.keep.${name}`,
          message: `backup.keep.${name} covers a longer period than backup.retention (${retention}), which deletes the older backups`,
          want: "a lower number, or a longer backup.retention",
        }));
    },
    counterexample: { backup: { enabled: true, keep: { monthly: 12 } } },
  },
];
