/** Readmits a local node that was removed from its cluster. */
import { readFile, rename } from "node:fs/promises";
import { join } from "node:path";

/**
 * A removed node does not rejoin automatically, because its data directory records the removal. An update that wants it
 * renames the record. The node moved its old data when it was removed.
 * @returns whether there was a removal record
 */
export async function archiveRemovalRecord(dataDirectory: string): Promise<boolean> {
  const file = join(dataDirectory, "member.json");
  let record: unknown;
  try {
    record = JSON.parse(await readFile(file, "utf8"));
  } catch {
    // The record is missing, or it is corrupted and the node reports that.
    return false;
  }
  if (typeof record !== "object" || record === null) return false;
  const { removed_at: removedAt, member_id: memberId } = record as Record<string, unknown>;
  if (typeof removedAt !== "string" || typeof memberId !== "string") return false;
  await rename(join(dataDirectory, "formation.json"), join(dataDirectory, `formation-removed-${memberId}.json`)).catch(
    (error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    },
  );
  await rename(file, join(dataDirectory, `member-removed-${memberId}.json`));
  return true;
}
