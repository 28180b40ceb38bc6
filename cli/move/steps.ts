/** The steps of a move (docs/move.md). Each can be repeated, and returns its result as a line of text. */
import { backupResponse, backupsResponse } from "@quorumkit/schema/internal/node-api/backups.ts";
import {
  type DataDigest,
  dataDigestPath,
  dataDigestResponse,
  readOnlyPath,
  readOnlyResponse,
  type ReadOnlyState,
  restoredDataResponse,
} from "@quorumkit/schema/internal/node-api/move.ts";
import { docsPath } from "../docs.ts";
import { ApiError, describeError, isTimeout } from "../doctor/deployment/client.ts";
import { count } from "../options.ts";
import type { ClusterApi } from "./connect.ts";

export type Log = (line: string) => void;

const backupsPath = "/api/v1/backups";
const post = { method: "POST" } as const;
const progressKeys = 100_000;

const startOver = `Start over with a new copy: ${docsPath("move.md")}#start-over`;

/** @returns the location of the backups */
export async function startMove(source: ClusterApi, log: Log): Promise<string> {
  const { stack } = source;
  const wasReadOnly = (await readState(source)) !== null;
  const problem = wasReadOnly ? undefined : await findBackupProblem(source);
  if (problem !== undefined) {
    throw new Error(`nothing was changed, because ${stack} cannot take its last backup: ${describeError(problem)}`);
  }
  const { since, revision } = await enableReadOnly(source);
  log(`${stack} is read-only since ${since}.`);
  try {
    const { id, location } = await ensureBackup(source, revision, log);
    log(`The backup ${id} has every acknowledged write.`);
    return location;
  } catch (error) {
    throw new Error(
      `the last backup failed: ${describeError(error)}\n${stack} is still read-only. ` +
        `Run this command again, or npx quorumkit move cancel --stack ${stack}`,
      { cause: error },
    );
  }
}

export async function verifyMove(source: ClusterApi, copy: ClusterApi, log: Log): Promise<string> {
  if ((await readState(copy)) !== null) {
    throw new Error(`the copy ${copy.stack} is read-only. --stack names the source, and --copy the new stack.`);
  }
  const state = await readState(source);
  if (state === null) {
    throw new Error(
      `${source.stack} still accepts writes, which the copy would lack. Run npx quorumkit move start --stack ${source.stack}`,
    );
  }
  const { restored } = await copy.call(`${dataDigestPath}/restored`, restoredDataResponse);
  if (restored === null) throw new Error(`${copy.stack} was not restored from a backup. ${startOver}`);
  const expected = await computeDigest(source, log);
  if (restored.digest !== expected.digest) {
    throw new Error(
      `${copy.stack} does not have the data of ${source.stack}: it was restored from ${restored.backup} with ` +
        `${describeDigest(restored)}, but ${source.stack} has ${describeDigest(expected)}. ${startOver}`,
    );
  }
  await requireOwnBackups(copy, log);
  if ((await readState(source))?.revision !== state.revision) {
    throw new Error(`${source.stack} accepted writes during the comparison. Run move start and move verify again.`);
  }
  await enableReadOnly(source, copy.stack);
  return `${copy.stack} was restored with exactly the data of ${source.stack}: ${describeDigest(expected)}. Switch the clients to it.`;
}

export async function cancelMove(source: ClusterApi, abandonedCopy: string | undefined): Promise<string> {
  const { stack } = source;
  const copy = (await readState(source))?.moved_to ?? null;
  if (copy !== null && copy !== abandonedCopy) {
    throw new Error(
      `${stack} has moved to ${copy}, and lacks all writes that ${copy} has accepted since. To keep them, move the data of ` +
        `${copy} to a new stack. To give them up, stop its clients and add --abandon-copy ${copy}`,
    );
  }
  await source.call(`${readOnlyPath}/disable`, readOnlyResponse, post);
  return `${stack} accepts writes.`;
}

async function readState({ stack, call }: ClusterApi): Promise<ReadOnlyState | null> {
  try {
    return (await call(readOnlyPath, readOnlyResponse)).read_only;
  } catch (error) {
    const isOutdated = error instanceof ApiError && error.status === 404;
    const problem = isOutdated ? "it runs an earlier release. Upgrade it with pulumi up" : describeError(error);
    throw new Error(`cannot read the state of ${stack}: ${problem}`, { cause: error });
  }
}

async function enableReadOnly({ stack, call }: ClusterApi, movedTo?: string): Promise<ReadOnlyState> {
  const query = movedTo === undefined ? "" : `?moved_to=${encodeURIComponent(movedTo)}`;
  const { read_only: state } = await call(`${readOnlyPath}/enable${query}`, readOnlyResponse, post);
  if (state === null) throw new Error(`another operator has cancelled the move of ${stack}`);
  return state;
}

function listFullBackups({ call }: ClusterApi) {
  return call(`${backupsPath}?kind=full`, backupsResponse);
}

/** Returns why the cluster cannot take backups, or undefined if nothing is known to prevent them. */
async function findBackupProblem(cluster: ClusterApi): Promise<Error | undefined> {
  try {
    const { failure } = await listFullBackups(cluster);
    return failure === null ? undefined : new Error(failure);
  } catch (error) {
    return error as Error;
  }
}

/** A request joins a backup that is already running, which may have begun before the writes stopped. */
async function ensureBackup(source: ClusterApi, revision: number, log: Log): Promise<{ id: string; location: string }> {
  for (;;) {
    const { backups, timeline, place, running } = await listFullBackups(source);
    const last = backups.find((backup) => backup.timeline === timeline && backup.to_revision >= revision);
    if (last !== undefined) return { id: last.id, location: place };
    log(running === null ? "Taking a full backup." : `The running backup has read ${count(running.entries, "key")}.`);
    await source.call(backupsPath, backupResponse, post).catch((error: unknown) => {
      // The backup outlasts a request that this client or the load balancer has given up.
      if (!isTimeout(error) && !(error instanceof ApiError && error.status === 504)) throw error;
    });
  }
}

/** A copy writes no backups while it shares their location with its source. */
async function requireOwnBackups(copy: ClusterApi, log: Log): Promise<void> {
  const problem = await findBackupProblem(copy);
  if (problem === undefined) return;
  if (problem instanceof ApiError && problem.code === "backups-off") {
    log(`Warning: ${copy.stack} takes no backups.`);
    return;
  }
  throw new Error(
    `${copy.stack} has the data, but cannot take backups: ${describeError(problem)}\n` +
      "If it has the source's backup location, set another backup.storage.prefix, run pulumi up, and verify again.",
  );
}

async function computeDigest({ stack, call }: ClusterApi, log: Log): Promise<DataDigest> {
  const total = { keys: 0, digest: "" };
  let reportedKeys = 0;
  for (let start: string | null = ""; start !== null;) {
    const body: string = JSON.stringify({ start, digest: total.digest });
    const part = await call(dataDigestPath, dataDigestResponse, { ...post, body });
    total.keys += part.keys;
    total.digest = part.digest;
    start = part.next;
    if (total.keys - reportedKeys < progressKeys) continue;
    reportedKeys = total.keys;
    log(`Read ${count(total.keys, "key")} of ${stack}.`);
  }
  return total;
}

function describeDigest({ keys, digest }: DataDigest): string {
  return keys === 0 ? "no keys" : `${count(keys, "key")} (digest ${digest.slice(0, 12)})`;
}
