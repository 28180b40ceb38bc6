/** `check-bootstrap`: reports what a node with this config would do if it started without data. Used by previews. */
import type { NodeConfig } from "@quorumkit/schema";
import { timelineConflict } from "../backup/writer/admission.ts";
import { storageDefaults } from "../backup/repository/location.ts";
import { surveyLocation } from "../backup/repository/survey.ts";
import { planBootstrap } from "../backup/restore/bootstrap.ts";
import { describePoint } from "../backup/restore/restore-data.ts";
import { describeAge } from "./backups.ts";
import { loadNodeConfig } from "../cluster/local-node-client.ts";
import { CommandError, exitCode, type Output, printResult } from "../common/command-output.ts";
import { withCommandErrors } from "./restore.ts";

/**
 * Read-only.
 * @throws ConfigError; CommandError if the restore would fail or backups would be rejected
 */
export async function checkBootstrapCommand(
  { config: files }: { config: readonly string[] },
  output: Output,
): Promise<void> {
  const config = await loadNodeConfig(files, output);
  const { restore } = config;
  if (restore === undefined) {
    const summary = await withCommandErrors(() => checkEmptyLocation(config));
    printResult(output, { ok: true, summary, warnings: [] }, summary);
    return;
  }
  const point = await withCommandErrors(() => planBootstrap(config, restore));
  const { full, location, revision, at, warnings } = point;
  const summary =
    `restores ${describePoint(point)} from ${location}: cluster ${full.cluster}, timeline ${full.timeline}, ` +
    `revision ${revision}, as of ${at.toISOString()} (${describeAge(at, Date.now())})`;
  const document = { ok: true, summary, warnings, backup: full.id, timeline: full.timeline, revision, at };
  printResult(output, document, [summary, ...warnings].join("\n"));
}

async function checkEmptyLocation(config: NodeConfig): Promise<string> {
  const { enabled, storage } = config.backup;
  if (!enabled) return "starts an empty cluster without backups";
  const { location, fullBackups } = await surveyLocation({ storage, defaults: storageDefaults(config) });
  const newest = fullBackups.at(-1);
  if (newest === undefined) return `starts an empty cluster that writes backups to ${location}`;
  const { message, code } = timelineConflict(
    location,
    `contains the backups of an earlier cluster (newest: ${newest})`,
  );
  throw new CommandError(message, exitCode.failure, { code });
}
