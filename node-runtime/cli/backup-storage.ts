/** Commands that access backup storage without a running node: `backup-data --check`, `backups --identity`. */
import type { NodeConfig } from "@quorumkit/schema";
import { recordFields } from "../backup/repository/record.ts";
import { checkLocation } from "../backup/repository/check.ts";
import { readBackupPassword } from "../backup/repository/password.ts";
import { storageDefaults } from "../backup/repository/location.ts";
import { type BackupsCommand, describeStored } from "./backups.ts";
import { loadNodeConfig } from "../command/node-client.ts";
import { count, type Output, printResult } from "../command/output.ts";
import { openFlaggedSource, withCommandErrors } from "./restore.ts";

/** @throws ConfigError, or a CommandError that names the missing option or permission */
export async function checkStorageCommand(files: readonly string[], output: Output): Promise<void> {
  const config = await loadNodeConfig(files, output);
  const { storage } = config.backup;
  const { place, warnings, leftovers } = await withCommandErrors(async () => {
    await readBackupPassword(storage);
    return checkLocation({ storage, defaults: storageDefaults(config), dataDirectory: config.storage.dataDir });
  });
  for (const warning of warnings) output.err(output.style("yellow", warning));
  const parts = storage.type === "s3" ? ", including a multipart upload" : "";
  const text = `${place} is usable for backups: a test object was written, listed, read back and deleted${parts}`;
  printResult(
    output,
    { ok: true, place, warnings, leftovers },
    leftovers === undefined ? text : `${text}\n${leftovers}`,
  );
}

/** @throws CommandError */
export async function storedBackupsCommand(
  config: NodeConfig,
  { full, ...source }: BackupsCommand,
  output: Output,
): Promise<void> {
  const { place, backups, problems } = await withCommandErrors(async () => {
    const repository = await openFlaggedSource(config, source);
    try {
      return { place: repository.place, ...(await repository.list()) };
    } finally {
      await repository.close();
    }
  });
  const listed = backups
    .filter(({ kind }) => !full || kind === "full")
    .reverse()
    .map((record) => ({ ...recordFields(record), took_ms: record.tookMilliseconds }));
  const lines = describeStored({ place, backups: listed, problems: [...problems] }, Date.now(), output);
  const text = [...lines, `${count(listed.length, "backup")} in ${place}`].join("\n");
  printResult(output, { ok: true, place, backups: listed, problems }, text);
}
