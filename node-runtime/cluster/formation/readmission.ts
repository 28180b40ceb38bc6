/**
 * Readmits a removed node. It does not rejoin automatically, because its data directory records the removal. The deployment
 * that recreates the node grants the admission in a file that the node cannot write.
 */
import { readFile, rename } from "node:fs/promises";
import { join } from "node:path";
import * as z from "zod";
import { syncDirectories } from "../../common/files.ts";
import { fileError } from "../../etcd/errors.ts";
import { ForeignDataError } from "../data-ownership.ts";
import { ifExists } from "../durable-file.ts";
import { formationPath, memberPath, readMember } from "./records.ts";

/** Optional path of the admission file, which contains JSON: `{"admitted_at": "2026-11-21T08:00:00.000Z"}`. */
export const admissionVariable = "QUORUMKIT_ADMISSION_FILE";

const admission = z.object({ admitted_at: z.iso.datetime() });

/**
 * Archives the removal marker if the node was admitted after its removal. The node already moved its old data when it was
 * removed. Does nothing if the admission file is missing or older.
 * @returns whether a marker was archived
 * @throws ForeignDataError if the file or the marker is invalid; the node is then not readmitted
 */
export async function readmit(dataDirectory: string, admissionFile: string | undefined): Promise<boolean> {
  if (admissionFile === undefined || admissionFile === "") return false;
  const member = await readMember(dataDirectory);
  if (member === undefined || member.removedAt === null) return false;
  const admittedAt = await readAdmission(admissionFile);
  if (admittedAt === undefined) return false;
  const removedAt = Date.parse(member.removedAt);
  if (Number.isNaN(removedAt)) {
    throw new ForeignDataError(
      `${memberPath(dataDirectory)}: removed_at is not a valid time: ${JSON.stringify(member.removedAt)}. The node cannot ` +
        "rejoin; start it with an empty storage.data_dir",
    );
  }
  if (admittedAt <= removedAt) return false;
  // Move the marker last, so that the same steps are repeated after a crash in between.
  await moveAside(dataDirectory, formationPath(dataDirectory), `formation-removed-${member.memberId}.json`);
  await moveAside(dataDirectory, memberPath(dataDirectory), `member-removed-${member.memberId}.json`);
  return true;
}

/**
 * Returns the admission time in milliseconds since the epoch, or undefined if there is no file.
 * @throws the same errors as `readmit`
 */
export async function readAdmission(path: string): Promise<number | undefined> {
  const text = await ifExists(path, readFile(path, "utf8"), admissionVariable);
  if (text === undefined) return undefined;
  try {
    return Date.parse(admission.parse(JSON.parse(text)).admitted_at);
  } catch (error) {
    throw new ForeignDataError(
      `${path} (${admissionVariable}) is corrupted, so the node, which was removed from its cluster, cannot rejoin. ` +
        'The file must contain {"admitted_at": "<time in ISO 8601>"}; pulumi up writes it when it creates the node',
      { cause: error },
    );
  }
}

async function moveAside(directory: string, path: string, name: string): Promise<void> {
  try {
    await rename(path, join(directory, name));
    await syncDirectories([directory]);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw fileError(error, path, "storage.data_dir");
  }
}
