/** `backups` and `backup-data`: ask the running node to list the backups or to take a full backup. */
import { setTimeout as delay } from "node:timers/promises";
import {
  backupResponse,
  backupsResponse,
  backupTimeoutMilliseconds,
} from "@quorumkit/schema/internal/node-api/backups.ts";
import type { NodeConfig } from "@quorumkit/schema";
import type { z } from "zod";
import { count } from "@quorumkit/schema/internal/kit/count.ts";
import { formatSize } from "../common/format-size.ts";
import { isInFuture } from "../backup/repository/timelines.ts";
import { Loop } from "../common/loop.ts";
import { loadNodeConfig, readFromNode } from "../cluster/local-node-client.ts";
import { CommandError, formatTable, type Output, printResult } from "../common/command-output.ts";

export type ListedBackup = z.output<typeof backupResponse>;
export type BackupList = z.output<typeof backupsResponse>;

const listTimeoutMilliseconds = 60_000;
/** Maximum number of backups per response. */
const maxListed = 400;

/**
 * @param origin queried instead of the node in the config
 * @throws CommandError
 */
export function listBackups(
  config: NodeConfig,
  { full = false, limit = maxListed, origin }: { full?: boolean; limit?: number; origin?: string | undefined } = {},
): Promise<BackupList> {
  const path = `/api/v1/backups?limit=${limit}${full ? "&kind=full" : ""}`;
  const request = { path, peers: true, timeoutMilliseconds: listTimeoutMilliseconds, origin };
  return readFromNode(config, request, backupsResponse);
}

/** Flags that override `backup.storage` as the source of backups. */
export interface SourceFlags {
  from?: string;
  fromRegion?: string;
  versionsAt?: Date;
  identity?: string;
}

export interface BackupsCommand extends SourceFlags {
  config: readonly string[];
  full: boolean;
}

/** @throws ConfigError, CommandError */
export async function backupsCommand(options: BackupsCommand, output: Output): Promise<void> {
  const { config: files, full, from, fromRegion, versionsAt, identity } = options;
  const config = await loadNodeConfig(files, output);
  const fromStorage = async (): Promise<void> => {
    const { storedBackupsCommand } = await import("./backup-storage.ts");
    await storedBackupsCommand(config, options, output);
  };
  if ((from ?? fromRegion ?? versionsAt ?? identity) !== undefined) return fromStorage();
  let list: BackupList;
  try {
    list = await listBackups(config, { full });
  } catch (error) {
    // An operator who restores a lost cluster still needs to see which backups exist.
    if (!(error instanceof CommandError) || !(isNodeUnavailable(error) || isConflict(error))) throw error;
    output.err(error.message);
    output.err("listing the backup storage directly:");
    return fromStorage().catch((cause: unknown) => {
      throw cause instanceof CommandError && config.backup.enabled ? cause : error;
    });
  }
  printResult(output, { ok: true, ...list }, describeBackups(list, Date.now(), output));
}

function isNodeUnavailable(error: CommandError): boolean {
  const { url, problem } = error.document as { url?: string; problem?: { status?: number } };
  return url !== undefined || problem?.status === 503;
}

/** Whether the cluster rejects its backup location because it contains a different timeline. */
export function isConflict({ document }: CommandError): boolean {
  return (document as { problem?: { timeline_conflict?: boolean } }).problem?.timeline_conflict === true;
}

function describeBackups(list: BackupList, now: number, output: Pick<Output, "style">): string {
  return [
    ...describeStored(list, now, output),
    ...(list.in_progress ?? []).map(
      (backup) => `running: ${backup.id}, started ${describeAge(new Date(backup.since), now)}${describeFiles(backup)}`,
    ),
    ...(list.failure === null ? [] : [output.style("red", `backups are failing: ${list.failure}`)]),
    formatSummary(list, now),
    ...(list.copies ?? []).map(({ name, place: location, covered_until: covered, failure }) => {
      const state = covered === null ? "no backup yet" : `up to date as of ${describeAge(new Date(covered), now)}`;
      const line = `copy ${name}${location === null ? "" : ` in ${location}`}: ${state}`;
      return failure === null ? line : output.style("red", `${line}; failing: ${failure}`);
    }),
  ].join("\n");
}

function describeFiles(backup: { files: number; total_files: number } | undefined): string {
  if (backup === undefined || backup.total_files === 0) return "";
  return `; ${backup.files} of ${count(backup.total_files, "file")} stored`;
}

/** Formats the information that is available from the storage alone. */
export function describeStored(
  list: Pick<BackupList, "place" | "backups" | "problems"> & { readonly total?: number },
  now: number,
  output: Pick<Output, "style">,
): string[] {
  const columns = [
    { title: "ID" },
    { title: "KIND" },
    { title: "TIMELINE" },
    { title: "REVISION", right: true },
    { title: "TIME" },
    { title: "SIZE", right: true },
    { title: "ENTRIES", right: true },
    { title: "AGE", right: true },
  ];
  const { backups, problems, total = backups.length } = list;
  const hidden = total - backups.length;
  const table =
    backups.length === 0
      ? `there are no backups in ${list.place}`
      : formatTable(
          columns,
          backups.map((backup) => formatBackupRow(backup, now)),
          output,
        );
  return [
    table,
    ...(hidden > 0 ? [`and ${count(hidden, "older backup")}`] : []),
    "",
    ...problems.map(({ id, reason }) => output.style("red", `unusable: ${id}: ${reason}`)),
  ];
}

function formatBackupRow(backup: ListedBackup, now: number): string[] {
  return [
    backup.id,
    backup.kind,
    backup.timeline,
    String(backup.to_revision),
    backup.to_time,
    formatSize(backup.size_bytes),
    String(backup.items),
    isInFuture(Date.parse(backup.to_time), now) ? "future" : formatAge(now - Date.parse(backup.to_time)),
  ];
}

function formatSummary(
  { place: location, encrypted, made_by: writerId, latest, next_at: next, total }: BackupList,
  now: number,
): string {
  const covered = latest.covered_until;
  return [
    `${count(total, "backup")} in ${location}, ${encrypted ? "encrypted" : "not encrypted"}, written by ${writerId}`,
    covered === null ? undefined : `changes are backed up as of ${describeAge(new Date(covered), now)}`,
    latest.last_verified === null ? "no backup has been verified yet" : `last verified ${latest.last_verified}`,
    next === null ? undefined : `next full backup ${next}`,
  ]
    .filter((part) => part !== undefined)
    .join("; ");
}

/** Formats an age such as `45 s ago`. Clock skew must not look like a fresh backup. */
export function describeAge(time: Date, now: number): string {
  return isInFuture(time, now) ? `${formatAge(+time - now)} in the future` : `${formatAge(now - +time)} ago`;
}

/** `45 s`, `12 min`, `7 h`, `3 d`. */
function formatAge(milliseconds: number): string {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3_600)} h`;
  return `${Math.floor(seconds / 86_400)} d`;
}

/** @throws ConfigError; CommandError if the backup failed */
export async function backupDataCommand(
  { config: files, url: origin, check }: { config: readonly string[]; url?: string; check?: boolean },
  output: Output,
): Promise<void> {
  if (check === true) return (await import("./backup-storage.ts")).checkStorageCommand(files, output);
  const config = await loadNodeConfig(files, output);
  const progress = showProgress(() => listBackups(config, { limit: 1, origin }), output);
  try {
    const request = { method: "POST", path: "/api/v1/backups", peers: true, origin } as const;
    const timeoutMilliseconds = backupTimeoutMilliseconds;
    const send = () => readFromNode(config, { ...request, timeoutMilliseconds }, backupResponse);
    const backup = await (origin === undefined ? send() : retryUnreachable(send));
    const text = [
      `${backup.id}: ${count(backup.items, "key")} as of revision ${backup.to_revision} (${backup.to_time})`,
      `${formatSize(backup.size_bytes)} stored in ${(backup.took_ms / 1000).toFixed(1)} s by ${backup.node_id}`,
    ].join("\n");
    printResult(output, { ok: true, backup }, text);
  } finally {
    await progress.close();
  }
}

/** Retries for a minute if there is no response: network policies take a few seconds to admit a new pod. */
async function retryUnreachable<Result>(send: () => Promise<Result>): Promise<Result> {
  const deadline = performance.now() + 60_000;
  for (;;) {
    try {
      return await send();
    } catch (error) {
      const isUnreachable = error instanceof CommandError && error.document["url"] !== undefined;
      if (!isUnreachable || performance.now() > deadline) throw error;
      await delay(500);
    }
  }
}

/** Prints the progress to stderr every second. */
function showProgress(fetchBackups: () => Promise<BackupList>, output: Output): { close: () => Promise<void> } {
  let hasWaited = false;
  let lastMessage = "";
  return new Loop({
    round: async () => {
      if (!hasWaited) {
        hasWaited = true;
        return 1_000;
      }
      const { running, in_progress: inProgress, made_by: writerId } = await fetchBackups();
      const files = describeFiles(inProgress?.find(({ kind }) => kind === "full"));
      const text = running === null ? "" : `${writerId} has read ${count(running.entries, "key")}${files}`;
      if (text !== "" && text !== lastMessage) output.err(text);
      lastMessage = text;
      return 1_000;
    },
    // The backup request itself reports errors.
    onError: () => undefined,
    backoffMilliseconds: { initial: 1_000, max: 10_000 },
  });
}
