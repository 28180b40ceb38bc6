/** Commands that access backup storage without a running node: `backup-data --check`, `backups --identity`. */
import type { NodeConfig } from "@quorumkit/schema";
import { count } from "@quorumkit/schema/internal/kit/count.ts";
import { recordFields } from "../backup/repository/record.ts";
import { checkLocation } from "../backup/repository/check.ts";
import { readBackupPassword } from "../backup/repository/password.ts";
import { listCopies, type RepositorySettings, storageDefaults } from "../backup/repository/location.ts";
import { loadNodeConfig } from "../cluster/local-node-client.ts";
import { type Output, printResult } from "../common/command-output.ts";
import { type BackupsCommand, describeStored } from "./backups.ts";
import { openFlaggedSource, withCommandErrors } from "./restore.ts";

/** @throws ConfigError, or a CommandError that names the missing option or permission */
export async function checkStorageCommand(files: readonly string[], output: Output): Promise<void> {
  const config = await loadNodeConfig(files, output);
  const { storage } = config.backup;
  const common = { defaults: storageDefaults(config), dataDirectory: config.storage.dataDir };
  await withCommandErrors(() => readBackupPassword(storage));
  const lines: string[] = [];
  const check = async (settings: Pick<RepositorySettings, "storage" | "options">): Promise<object> => {
    const result = await withCommandErrors(() => checkLocation({ ...common, ...settings }));
    const { place: location, warnings, leftovers } = result;
    for (const warning of warnings) output.err(output.style("yellow", warning));
    const parts = settings.storage.type === "s3" ? ", including a multipart upload" : "";
    lines.push(`${location} is usable for backups: a test object was written, listed, read back and deleted${parts}`);
    if (leftovers !== undefined) lines.push(leftovers);
    return result;
  };
  const primary = await check({ storage });
  const copies: object[] = [];
  for (const copy of listCopies(config.backup)) copies.push({ name: copy.name, ...(await check(copy)) });
  printResult(output, { ok: true, ...primary, ...(copies.length > 0 && { copies }) }, lines.join("\n"));
}

/** @throws CommandError */
export async function storedBackupsCommand(
  config: NodeConfig,
  { full, ...source }: BackupsCommand,
  output: Output,
): Promise<void> {
  const { location, backups, problems } = await withCommandErrors(async () => {
    await using repository = await openFlaggedSource(config, source);
    return { location: repository.location, ...(await repository.list()) };
  });
  const listed = backups
    .filter(({ kind }) => !full || kind === "full")
    .reverse()
    .map((record) => ({ ...recordFields(record), took_ms: record.tookMilliseconds }));
  const lines = describeStored({ place: location, backups: listed, problems: [...problems] }, Date.now(), output);
  const text = [...lines, `${count(listed.length, "backup")} in ${location}`].join("\n");
  printResult(output, { ok: true, place: location, backups: listed, problems }, text);
}
