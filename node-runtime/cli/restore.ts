/** `restore-data` replaces a stopped node's data with a backup. `drill` tests that a restore would succeed. */
import { type NodeConfig, shellQuote } from "@quorumkit/schema";
import { count } from "@quorumkit/schema/internal/kit/count.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { RestoreNotice } from "../workloads/module.ts";
import type { BackupRepository } from "../backup/repository/repository.ts";
import { type DrillReport, runDrill } from "../backup/restore/drill.ts";
import { BackupError } from "../backup/errors.ts";
import type { DrillResult } from "../backup/status.ts";
import { readIdentity } from "../backup/repository/password.ts";
import { requireState } from "../backup/restore/guard.ts";
import { restoreData, type RestoreReport } from "../backup/restore/restore-data.ts";
import { openSource } from "../backup/restore/source.ts";
import type { RestoreRequest, StateEntry } from "../backup/types.ts";
import { loadConfig } from "../config/load.ts";
import { describePause } from "../cluster/deletion-pause.ts";
import { getErrorDetail } from "../cluster/node-api-client.ts";
import { requestNode } from "../cluster/local-node-client.ts";
import { CommandError, exitCode, type Output, printResult } from "../common/command-output.ts";
import { workloadModules } from "../workloads/registry.ts";
import { useDeployedPrograms } from "../process/deployed-programs.ts";
import { printProgress } from "../common/progress.ts";
import { isConflict, listBackups, type SourceFlags } from "./backups.ts";
import { programName } from "./options.ts";

export async function withCommandErrors<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    const code = error.code === "backup-config" ? exitCode.badConfig : exitCode.failure;
    throw new CommandError(error.message, code, { code: error.code });
  }
}

/** @throws BackupError */
export async function openFlaggedSource(config: NodeConfig, flags: SourceFlags): Promise<BackupRepository> {
  const { from, fromRegion: region, versionsAt } = flags;
  const identity = flags.identity === undefined ? undefined : await readIdentity(flags.identity);
  return openSource(config, { from, region, versionsAt, identity });
}

/** Runs long work with a signal that aborts on SIGTERM or SIGINT, so that the work can clean up. Prints its progress. */
async function runLongOperation<Result>(
  output: Output,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const abort = new AbortController();
  const onSignal = (name: NodeJS.Signals): void => {
    abort.abort(new Error(`stopped by ${name}; nothing was changed`));
  };
  process.on("SIGTERM", onSignal);
  process.on("SIGINT", onSignal);
  try {
    return await printProgress(output.err, work(abort.signal));
  } finally {
    process.off("SIGTERM", onSignal);
    process.off("SIGINT", onSignal);
  }
}

export interface RestoreDataCommand extends SourceFlags, RestoreRequest {
  config: readonly string[];
  force: boolean;
}

type CountedNotice = RestoreNotice & { keys: number };

const probeTimeoutMilliseconds = 2_000;

/** @throws ConfigError, CommandError */
export async function restoreDataCommand(options: RestoreDataCommand, output: Output): Promise<void> {
  const { config: files, at, roundDown } = options;
  if (roundDown === true && at === undefined) throw new CommandError("--round-down requires --at", exitCode.usage);
  const { config, joinToken } = await loadConfig({ file: files, environment: process.env });
  await useDeployedPrograms(files);
  const notices: CountedNotice[] = [];
  for (const { loadRestoreNotice } of workloadModules) {
    if (loadRestoreNotice !== undefined) notices.push({ ...(await loadRestoreNotice()), keys: 0 });
  }
  const onPage = (page: readonly StateEntry[]): void => {
    for (const notice of notices) notice.keys += page.filter(({ key }) => key.startsWith(notice.prefix)).length;
  };
  const report = await withCommandErrors(async () => {
    requireState(config);
    await requireStopped(config);
    await using repository = await openFlaggedSource(config, options);
    return await runLongOperation(output, (signal) =>
      restoreData({ ...options, config, repository, joinToken, signal, onPage, onProgress: output.err }),
    );
  });
  printResult(output, toRestoreDocument(report, notices, config), formatRestoreReport(report, notices, config, files));
}

/**
 * A node that is waiting for its peers has not locked its data yet.
 * @throws BackupError restore-target-in-use
 */
async function requireStopped(config: NodeConfig): Promise<void> {
  const request = { path: "/api/v1/ready", timeoutMilliseconds: probeTimeoutMilliseconds };
  const response = await requestNode(config, request).catch(() => undefined);
  if (response?.body["node_id"] !== config.node.id) return;
  throw new BackupError(
    "restore-target-in-use",
    `${config.node.id} is running (it responds on port ${config.api.port}); stop it before you restore`,
  );
}

function toRestoreDocument(
  report: RestoreReport,
  notices: CountedNotice[],
  config: NodeConfig,
): Record<string, unknown> {
  const { point, built, engine, dataDirectory, replaced, tookMilliseconds } = report;
  return {
    ok: true,
    backup: point.full.id,
    timeline: point.full.timeline,
    deltas: point.deltas.map(({ id }) => id),
    warnings: point.warnings,
    at: point.at.toISOString(),
    keys: built.keys,
    bytes: built.bytes,
    digest: built.digest,
    revision: built.revision,
    revision_before: point.revision,
    ...Object.fromEntries(notices.map(({ field, keys }) => [field, keys])),
    deletion_paused_until: built.deletionPausedUntil.toISOString(),
    engine,
    data_directory: dataDirectory,
    replaced,
    took_ms: tookMilliseconds,
    start_empty: getOtherMembers(config),
  };
}

function formatRestoreReport(
  report: RestoreReport,
  notices: CountedNotice[],
  config: NodeConfig,
  files: readonly string[],
): string {
  const { point, built, dataDirectory, replaced, tookMilliseconds } = report;
  const others = getOtherMembers(config);
  const start = `${programName} start ${files.map((file) => `--config ${shellQuote(file)}`).join(" ")}`;
  return [
    `restored ${point.full.id} to ${dataDirectory} in ${(tookMilliseconds / 1000).toFixed(1)} s: ` +
      `${built.keys} keys as of ${point.at.toISOString()}, all verified (${built.digest})`,
    `this is revision ${point.revision} of timeline ${point.full.timeline}; the cluster starts a new timeline`,
    ...(replaced === null ? [] : [`the old data is in ${replaced}`]),
    ...notices.filter(({ keys }) => keys > 0).map(({ describe, keys }) => describe(keys)),
    describePause(built.deletionPausedUntil),
    `next: ${start}`,
    ...(others.length === 0
      ? []
      : [
          `then: start ${others.join(", ")} with empty data directories (move the old ones away); they join ${config.node.id} and copy its state`,
        ]),
  ].join("\n");
}

/** These members must rejoin empty, because their data belongs to the old cluster. */
function getOtherMembers({ cluster }: NodeConfig): string[] {
  return cluster.peers.filter(({ role }) => role === "member").map(({ id }) => id);
}

export interface DrillCommand extends SourceFlags, Pick<RestoreRequest, "backupId" | "timeline" | "copied"> {
  config: readonly string[];
  dir?: string;
  report: boolean;
}

const reportMilliseconds = 10_000;

/** @throws ConfigError, CommandError */
export async function drillCommand(options: DrillCommand, output: Output): Promise<void> {
  const { config: files, backupId, from, copied, dir } = options;
  const { config } = await loadConfig({ file: files, environment: process.env });
  await useDeployedPrograms(files);
  const running = await fetchBackupStatus(config);
  const coveredUntil = from === undefined ? running.coveredUntil : null;
  // The cluster stores the result as proof that its own data can be restored.
  const timeline = options.timeline ?? (backupId === "latest" && from === undefined ? running.timeline : undefined);
  const openRepository = (): Promise<BackupRepository> =>
    running.conflict !== undefined && options.report
      ? Promise.reject(
          new BackupError("backup-other-timeline", `${running.conflict}. To drill those backups, add --no-report`),
        )
      : openFlaggedSource(config, options);
  const report = await runLongOperation(output, (signal) =>
    runDrill({
      config,
      backupId,
      timeline,
      copied,
      coveredUntil,
      openRepository,
      signal,
      directory: dir,
      environment: process.env,
      onProgress: output.err,
      verifyRestore: workloadModules.find(({ system }) => system === config.system)?.verifyRestore,
    }),
  );
  const { result } = report;
  const reported = options.report ? await reportDrillResult(config, result) : "reporting is disabled";
  const document = { ...report, reported: reported === "yes" };
  if (options.report)
    output.err(
      reported === "yes"
        ? "the result was reported to the cluster"
        : `the result was not reported to the cluster: ${reported}`,
    );
  if (!result.succeeded) {
    throw new CommandError(`the drill failed: ${result.reason ?? "unknown reason"}`, exitCode.failure, document);
  }
  printResult(output, { ok: true, ...document }, formatDrillReport(report));
}

function formatDrillReport({ result, keys, digest, deltas }: DrillReport): string {
  const { backup, rpo_seconds: rpo, rto_seconds: rto } = result;
  return [
    `restored ${backup ?? ""} and ${count(deltas ?? 0, "incremental backup")}: ${keys ?? 0} keys, all verified (${digest ?? ""})`,
    `RPO: ${(rpo ?? 0).toFixed(1)} s (age of the restored state)`,
    `RTO: ${(rto ?? 0).toFixed(1)} s (from the start of the drill until the restored node was ready)`,
  ].join("\n");
}

interface LiveBackupStatus {
  coveredUntil: Date | null;
  timeline?: string;
  conflict?: string;
}

/** Fetches the backup status from the cluster. The result is empty if the cluster is not running. */
async function fetchBackupStatus(config: NodeConfig): Promise<LiveBackupStatus> {
  try {
    const { latest, timeline } = await listBackups(config, { limit: 1 });
    return { coveredUntil: latest.covered_until === null ? null : new Date(latest.covered_until), timeline };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { coveredUntil: null, ...(isConflict(error) ? { conflict: error.message } : {}) };
  }
}

/** @returns `yes`, or the reason why the result was not reported */
async function reportDrillResult(config: NodeConfig, result: DrillResult): Promise<string> {
  try {
    const response = await requestNode(config, {
      method: "POST",
      path: "/api/v1/backups/drill-results",
      body: result,
      timeoutMilliseconds: reportMilliseconds,
    });
    return response.status < 300 ? "yes" : getErrorDetail(response);
  } catch (error) {
    return getErrorMessage(error);
  }
}
