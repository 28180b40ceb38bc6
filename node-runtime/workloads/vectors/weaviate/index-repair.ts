/**
 * A crash can leave objects of any age out of an instance's graph, because Weaviate buffers the graph's log of one write until
 * the next. Weaviate does not detect that. So a member records each crash, and the leader then repairs all collections.
 *
 * A copied replica needs the same repair, because Weaviate copies objects that are newer than the copy of the graph.
 */
import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncDirectories } from "../../../common/files.ts";
import type { Mirror } from "./mirror.ts";
import type { DocumentDeps } from "./reconcile.ts";
import { suspectWritesKey } from "./records.ts";

const markerName = "clean-shutdown";
const suspectWrites = { operation: "put", key: suspectWritesKey, value: "" } as const;

/** @param directory of the instance. If this fails, the next start only causes a needless repair. */
export function markCleanShutdown(directory: string): Promise<void> {
  return writeFile(join(directory, markerName), "").catch(() => undefined);
}

/** Must precede each start of a registered instance. */
export async function recordCrashIfUnclean(
  mirror: Mirror,
  { name, directory }: { name: string; directory: string },
): Promise<void> {
  const marker = join(directory, markerName);
  if (existsSync(join(directory, "raft")) && !existsSync(marker)) {
    await mirror.updateInstance(
      name,
      ({ unrepairedCrashes = 0 }) => ({ unrepairedCrashes: unrepairedCrashes + 1, hasDamagedGraphs: true }),
      [suspectWrites],
    );
  }
  await rm(marker, { force: true });
  await syncDirectories([directory]);
}

/** Must precede the deletion of the transfer, so that the next leader finds one of the two. */
export function recordCopy(mirror: Mirror, target: string): Promise<void> {
  return mirror.updateInstance(target, ({ unrepairedCopies = 0 }) => ({ unrepairedCopies: unrepairedCopies + 1 }), [
    suspectWrites,
  ]);
}

/**
 * Runs on the leader. One repair covers all affected instances that are ready.
 * @param isTransferring whether more copies will follow. They then share one repair.
 * @throws if documents are lost
 */
export async function repairIndexes(
  { pool, mirror, log, reconciler }: DocumentDeps,
  isTransferring: boolean,
  signal: AbortSignal,
): Promise<void> {
  const suspects = pool.expected.filter(
    ({ name, unrepairedCrashes, unrepairedCopies }) =>
      (unrepairedCrashes !== undefined || (unrepairedCopies !== undefined && !isTransferring)) &&
      pool.readiness(name) === "ready",
  );
  if (suspects.length === 0) return;
  const { outage } = pool;
  const { loss, ...result } = await reconciler.repairAll(
    suspects.flatMap(({ name }) => pool.clientOf(name) ?? []),
    signal,
  );
  // The repair has skipped an instance that went down in the meantime.
  if (outage.aborted) return;
  const complete = loss === undefined && { unrepairedCrashes: undefined, unrepairedCopies: undefined };
  for (const { name, unrepairedCrashes, unrepairedCopies } of suspects) {
    await mirror.updateInstance(name, (current) => {
      if (current.unrepairedCrashes !== unrepairedCrashes) return undefined;
      return { hasDamagedGraphs: undefined, ...(current.unrepairedCopies === unrepairedCopies && complete) };
    });
  }
  if (loss !== undefined) throw loss;
  const cause = suspects.some((each) => each.unrepairedCrashes !== undefined) ? "a crash" : "a replica copy";
  log.info({ ...result, members: suspects.map(({ nodeId }) => nodeId) }, `repaired Weaviate's indexes after ${cause}`);
}
