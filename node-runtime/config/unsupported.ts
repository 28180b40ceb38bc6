/** Settings that the schema accepts but the node cannot honour. Security settings cause errors, others startup warnings. */
import type { NodeConfig, Problem } from "@quorumkit/schema";
import { validateSchedule } from "../common/schedule.ts";
import { validatePasswordHash } from "./password-hash.ts";

/** Errors prevent startup; warnings are logged. */
export function findUnsupportedSettings(config: NodeConfig): { errors: Problem[]; warnings: Problem[] } {
  return { errors: [...findUnverifiableHashes(config)], warnings: [...findBackupProblems(config)] };
}

function* findUnverifiableHashes(config: NodeConfig): Generator<Problem> {
  for (const [position, { passwordHash }] of config.security.users.entries()) {
    const reason = validatePasswordHash(passwordHash);
    if (reason === undefined) continue;
    const path = `security.users[${position}].password_hash`;
    yield createProblem("error", path, `unsupported password hash: ${reason}`, "a bcrypt hash with cost 12");
  }
}

/**
 * Warns about settings that would break backups, before the first is due. Not errors, because such configs ran before
 * backups existed.
 */
function* findBackupProblems({ backup }: NodeConfig): Generator<Problem> {
  if (!backup.enabled) return;
  const { encryption, passwordFile } = backup.storage;
  if (encryption && passwordFile === undefined) {
    const message = "backup encryption is enabled, but no password is configured";
    const want = "a file whose first line is the password, or backup.storage.encryption: false";
    yield {
      ...createProblem("warning", "backup.storage.password_file", message, want),
      rule: "encrypted-backups-need-a-password",
    };
  }
  for (const [path, schedule] of [
    ["backup.schedule", backup.schedule],
    ["backup.drill.schedule", backup.drill.schedule],
  ] as const) {
    const reason = validateSchedule(schedule);
    if (reason === undefined) continue;
    const message = `invalid schedule: ${reason}`;
    yield {
      ...createProblem("warning", path, message, "a cron expression with five fields, for example 0 2 * * *", schedule),
      rule: "schedule",
    };
  }
}

function createProblem(
  severity: Problem["severity"],
  path: string,
  message: string,
  want: string,
  got?: unknown,
): Problem {
  return { severity, path, message, want, rule: "not-in-this-release", ...(got === undefined ? {} : { got }) };
}
