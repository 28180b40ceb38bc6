/** Options for bootstrapping a new cluster from a backup. */
import * as z from "zod";
import { option, section } from "../kit/option.ts";
import { time, timeOrLatest } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { hides } from "../kit/impact.ts";
import { assigned } from "../kit/triggers.ts";

/** Prefix of the readiness reason of a member whose restore has failed. The provider stops waiting when it sees it. */
export const restoreFailure = "restore failed: ";

/** The message that health, readiness and previews report if the backup location holds another timeline. */
export const backupConflict =
  "backups are stopped because the backup location holds another timeline: restore it (restore.from), or start a new history (an unused backup.storage.prefix)";

const location = matching(
  /^(?:s3:\/\/[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](?:\/[^\0]*)?|\/[^\0]*|[a-z0-9][a-z0-9-]*)$/,
  "s3://bucket/prefix, an absolute path or the name of one of backup.copies",
);

export const restore = section(
  {
    title: "Restore",
    description:
      "Bootstraps a cluster that has no data from a backup. The cluster serves nothing until the restore is complete. Once it has data, this section has no effect.",
  },
  {
    from: option(location, {
      description:
        "Location of the backups, including their prefix, or the name of one of backup.copies. An s3:// URL is read with the endpoint and credentials of backup.storage.",
      apply: "hot",
      impact: "none",
      example: "s3://acme-backups/orders",
    }),
    at: option(timeOrLatest.default("latest"), {
      description: "Target time for point-in-time recovery (PITR), or `latest` for everything that was backed up.",
      apply: "hot",
      impact: "none",
    }),
    roundDown: option(z.boolean().optional(), {
      description:
        "Restores the last certain state before restore.at if that time cannot be resolved exactly. The result has no later write, but may lack some earlier ones.",
      apply: "hot",
      impact: "none",
      example: true,
    }),
    revision: option(z.int().min(1).optional(), {
      description: "The exact revision to restore, instead of a time.",
      apply: "hot",
      impact: "none",
      example: 4711,
    }),
    timeline: option(matching(/^(?:[0-9a-f]{16}|legacy(?:-\d+)?)$/, "a timeline ID").optional(), {
      description:
        "ID of the timeline to restore. Defaults to the newest timeline that reaches back to the restore target.",
      apply: "hot",
      impact: "none",
      example: "9f2c41d07a3b55e1",
    }),
    ignoreBackupsUpTo: option(matching(/^(?:full|delta)-\d{8}T\d{6}Z-\d+-[0-9a-f]{4}$/, "a backup ID").optional(), {
      description:
        "Allows a restore although the cluster's own backup locations have newer data. Set it to the ID of the newest backup, which the refusal names. It stops applying once there is a newer one.",
      apply: "hot",
      impact: hides(assigned, "the data in newer backups from a restore"),
      example: "delta-20261121T085200Z-88310-9f2c",
    }),
    password: option(z.string().min(1).optional(), {
      description:
        "Password of the backups: the backupPassword output of the cluster that wrote them. If not set, this cluster's own backup password is used.",
      apply: "hot",
      impact: "none",
      secret: true,
    }),
    recoveryKey: option(z.string().min(1).optional(), {
      description: "Private age key of one of backup.storage.recovery_recipients, instead of the password.",
      apply: "hot",
      impact: "none",
      secret: true,
    }),
    region: option(z.string().min(1).max(63).optional(), {
      description: "Region of the bucket to restore from. Defaults to the region of backup.storage or of the copy.",
      apply: "hot",
      impact: "none",
      example: "us-east-2",
    }),
    copied: option(z.boolean().default(false), {
      description:
        "Set this if the location is a replica whose objects can arrive out of order. `latest` then restores the newest complete state instead of failing at a gap.",
      apply: "hot",
      impact: "none",
    }),
    versionsAt: option(time.optional(), {
      description:
        "Reads a versioned bucket as it was at this time, to recover backups that were deleted or overwritten.",
      apply: "hot",
      impact: "none",
      example: "2026-11-21T08:00:00Z",
    }),
  },
);
