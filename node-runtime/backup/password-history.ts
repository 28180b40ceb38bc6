/** The backup passwords that a node has had. The previous one is needed once more, to open the keys during a rotation. */
import * as z from "zod";
import { getCredentialPath, readStoredCredential } from "../cluster/credential-rotation/shared-secret.ts";
import { writeJsonDurably } from "../cluster/durable-file.ts";
import { Mutex } from "../common/mutex.ts";

const historySchema = z.object({
  /** Newest first. */
  passwords: z.array(z.string()),
  /** Absent if the password has never changed, or only under a release that kept the encryption key. */
  rotation: z.enum(["pending", "complete"]).optional(),
});

export type PasswordHistory = z.output<typeof historySchema>;

/** The password may be rotated several times before this node creates backups again. */
const maxPasswords = 5;
const mutex = new Mutex();

/**
 * Makes `password` the current one.
 * @throws EtcdError if the data directory is not writable
 */
export function recordPassword(dataDirectory: string, password: string): Promise<PasswordHistory> {
  return updateHistory(dataDirectory, (history) => {
    if (history.passwords[0] === password) return history;
    const passwords = [...new Set([password, ...history.passwords])].slice(0, maxPasswords);
    return passwords.length > 1 ? { passwords, rotation: "pending" } : { passwords };
  });
}

/**
 * Has no effect if the password has changed again.
 * @throws EtcdError
 */
export function completeRotation(dataDirectory: string, password: string): Promise<PasswordHistory> {
  return updateHistory(dataDirectory, (history) =>
    history.passwords[0] === password ? { ...history, rotation: "complete" } : history,
  );
}

function updateHistory(
  dataDirectory: string,
  change: (history: PasswordHistory) => PasswordHistory,
): Promise<PasswordHistory> {
  const path = getCredentialPath(dataDirectory, "backup-passwords.json");
  return mutex.runExclusive(async () => {
    const before = (await readStoredCredential(path, historySchema)) ?? { passwords: [] };
    const after = change(before);
    if (after !== before) await writeJsonDurably(path, after);
    return after;
  });
}
