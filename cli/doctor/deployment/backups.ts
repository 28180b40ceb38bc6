/** Checks the age of a cluster's backups and restore drills against their schedules. */
import { backupResponse, backupsResponse, drillResult } from "@quorumkit/schema/internal/node-api/backups.ts";
import { type ClusterSpec, parseDuration } from "@quorumkit/schema";
import { getCurrentRegion } from "@quorumkit/components/internal/plan/regions/hosts.ts";
import { Cron } from "croner";
import * as z from "zod";
import { docsPath } from "../../docs.ts";
import type { Finding } from "../checks.ts";
import { ApiError, type Endpoint } from "./client.ts";
import { type CheckContext, formatAge, formatTime, notChecked, requestFailed } from "./context.ts";

const time = z.iso.datetime().transform(Date.parse);

const backupsSchema = backupsResponse.pick({ place: true, failure: true, copies: true, problems: true }).extend({
  /** Only the newest full backup is requested. It is listed from the storage, unlike `latest`. */
  backups: z.array(backupResponse.pick({ took_ms: true }).extend({ to_time: time })),
  latest: z.object({
    covered_until: time.nullable(),
    drill: drillResult.pick({ succeeded: true, reason: true }).extend({ at: time }).nullable(),
  }),
  running: z.object({ since: time }).nullable(),
});

export type BackupStatus = z.output<typeof backupsSchema>;

/** The same tolerances as those of the alerts BackupChangesLate and BackupClockAhead. */
const minDelay = 600_000;
const missedIntervals = 5;
const clockTolerance = 300_000;

const name = "Backups";

export async function checkBackups(endpoint: Endpoint, spec: ClusterSpec, context: CheckContext): Promise<Finding[]> {
  if (!spec.backup.enabled) {
    const fix = "set backup.enabled and backup.storage before the cluster holds data that you need";
    return [{ name, state: "warning", found: "backups are disabled", fix }];
  }
  if (getCurrentRegion(spec.regions)?.backups.copyTo !== undefined) context.outOfScope("the copy of the backup bucket");
  try {
    const status = await context.client.json(endpoint, "/api/v1/backups?kind=full&limit=1", backupsSchema, {
      slow: true,
    });
    return evaluateBackups(status, spec, context.now());
  } catch (error) {
    const isConflict = error instanceof ApiError && error.message.includes("timeline");
    const fix = isConflict ? `see ${docsPath("runbooks/BackupTimelineConflict.md")}` : getStorageFix(spec);
    return [requestFailed(name, error, fix)];
  }
}

function getStorageFix({ backup, target }: ClusterSpec): string {
  const { type, accessKeyId } = backup.storage;
  const credentials =
    accessKeyId === undefined && target.kind === "kubernetes"
      ? "the pods' service account has an IAM role for it (on EKS, a pod identity association; restart pods that are older " +
        "than it), and that network_policies.egress_networks admits the credential endpoint"
      : "the nodes have credentials for it";
  const cause =
    type === "s3"
      ? `check that the bucket exists, that ${credentials}`
      : "check that backup.storage.path is writable and has free disk space";
  return `${cause}. See ${docsPath("runbooks/BackupFailing.md")}`;
}

/** Pure. */
export function evaluateBackups(status: BackupStatus, spec: ClusterSpec, now: number): Finding[] {
  const { problems, backups } = status;
  const corrupted = problems.map(({ id, reason }): Finding => {
    const fix = "list all unusable backups with GET /api/v1/backups, and create a new one with POST";
    return { name, state: "warning", found: `the backup ${id} is unusable: ${reason}`, fix };
  });
  const full = evaluateFullBackup(status, spec, now);
  if (backups.length === 0) return [full, ...corrupted];
  const incremental = evaluateIncrementalBackups(status, spec, now);
  return [full, ...corrupted, ...incremental, ...evaluateCopies(status, now), evaluateDrill(status, spec, now)];
}

function evaluateFullBackup(
  { place: location, backups, running, failure }: BackupStatus,
  spec: ClusterSpec,
  now: number,
): Finding {
  const [newest] = backups;
  const fix = getStorageFix(spec);
  if (failure !== null) return { name, state: "failed", found: `full backups to ${location} fail: ${failure}`, fix };
  if (newest === undefined) {
    if (running === null) return { name, state: "failed", found: `${location} has no full backup`, fix };
    return notChecked(name, "the first backup is still running", "run doctor again when it has finished");
  }
  if (newest.to_time > now + clockTolerance) {
    return notChecked(
      name,
      `the latest backup is dated ${formatTime(newest.to_time)}`,
      "synchronize the clocks with NTP",
    );
  }
  const found = `the latest full backup in ${location} is ${formatAge(now - newest.to_time)} old`;
  const due = getNextRun(spec.backup.schedule, newest.to_time);
  const allowed = Math.max(minDelay, 2 * newest.took_ms);
  if (now <= due + allowed) return { name, state: "ok", found: `${found}; the next is due ${formatTime(due)}` };
  const progress = running === null ? "" : `, and one has been running for ${formatAge(now - running.since)}`;
  return { name, state: "failed", found: `${found}, but the next was due ${formatTime(due)}${progress}`, fix };
}

function evaluateIncrementalBackups({ latest }: BackupStatus, spec: ClusterSpec, now: number): Finding[] {
  const { enabled, interval } = spec.backup.delta;
  if (!enabled) return [];
  const check = "Recovery point";
  if (latest.covered_until === null)
    return [notChecked(check, "the cluster has not recorded one yet", "run doctor again")];
  const age = now - latest.covered_until;
  const found = `changes are backed up until ${formatAge(age)} ago (backup.delta.interval is ${interval})`;
  const isCurrent = age <= Math.max(minDelay, missedIntervals * parseDuration(interval));
  return [
    isCurrent ? { name: check, state: "ok", found } : { name: check, state: "failed", found, fix: getStorageFix(spec) },
  ];
}

function evaluateCopies({ copies = [], latest }: BackupStatus, now: number): Finding[] {
  const fix = `see ${docsPath("runbooks/BackupCopyBehind.md")}`;
  return copies.map(({ name: copy, covered_until: covered, failure }): Finding => {
    const check = "Backup copy";
    if (failure !== null) return { name: check, state: "failed", found: `${copy}: ${failure}`, fix };
    if (covered === null) return { name: check, state: "warning", found: `${copy} has no backup yet`, fix };
    const found = `${copy} has the changes until ${formatAge(now - Date.parse(covered))} ago`;
    const isBehind = (latest.covered_until ?? 0) - Date.parse(covered) > minDelay;
    return isBehind ? { name: check, state: "warning", found, fix } : { name: check, state: "ok", found };
  });
}

function evaluateDrill({ latest: { drill } }: BackupStatus, spec: ClusterSpec, now: number): Finding {
  const check = "Restore drill";
  const { enabled, schedule, timeout } = spec.backup.drill;
  const fix = `${enabled ? "run one now" : "set backup.drill.enabled"}: see ${docsPath("runbooks/BackupUnverified.md")}`;
  if (drill === null) return { name: check, state: "warning", found: "no drill has restored a backup yet", fix };
  const latest = `the latest drill, ${formatAge(now - drill.at)} ago,`;
  if (!drill.succeeded) {
    const found = `${latest} failed: ${drill.reason ?? "unknown reason"}`;
    return { name: check, state: "failed", found, fix: `see ${docsPath("runbooks/DrillFailed.md")}` };
  }
  const due = getNextRun(schedule, drill.at);
  if (now <= due + parseDuration(timeout)) return { name: check, state: "ok", found: `${latest} passed` };
  return { name: check, state: "warning", found: `${latest} passed, but the next was due ${formatTime(due)}`, fix };
}

/** Evaluates a cron expression in UTC, as the nodes do. */
function getNextRun(schedule: string, after: number): number {
  return new Cron(schedule, { utcOffset: 0, paused: true }).nextRun(new Date(after))?.getTime() ?? after;
}
