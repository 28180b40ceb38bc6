/**
 * A crash can leave objects of any age out of an instance's graph, because Weaviate buffers the graph's log of one write until
 * the next. Weaviate does not detect that. So a member records each crash, and the leader then repairs all collections.
 *
 * A copied replica needs the same repair, because Weaviate copies objects that are newer than the copy of the graph.
 */
import { existsSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncDirectories } from "../../../common/files.ts";
import type { Mirror } from "./mirror.ts";
import type { DocumentDeps } from "./reconcile.ts";
import { suspectWritesKey } from "./records.ts";

const markerName = "clean-shutdown";
const suspectWrites = { operation: "put", key: suspectWritesKey, value: "" } as const;

/**
 * If this fails, the next start only causes a needless repair.
 * @param directory of the instance
 * @param launch as {@link recordLaunch} has returned it
 */
export function markCleanShutdown(directory: string, launch: number): Promise<void> {
  return writeFile(join(directory, markerName), String(launch)).catch(() => undefined);
}

/**
 * Must precede each start of a registered instance. It records a crash unless the directory is as the latest launch has left it
 * in a clean shutdown. So an older copy of the directory counts as a crash, because it lacks acknowledged writes too.
 * @returns the number of this launch
 */
export async function recordLaunch(
  mirror: Pick<Mirror, "instances" | "updateInstance">,
  { name, directory }: { name: string; directory: string },
): Promise<number> {
  const marker = join(directory, markerName);
  // Earlier releases write an empty marker, which counts as launch 0.
  const cleanLaunch = await readFile(marker, "utf8").then(
    (text) => Number(text) || 0,
    () => -1,
  );
  const latestLaunch = mirror.instances.get(name)?.launch ?? 0;
  if (existsSync(join(directory, "raft")) && cleanLaunch < latestLaunch) {
    await mirror.updateInstance(
      name,
      ({ unrepairedCrashes = 0 }) => ({ unrepairedCrashes: unrepairedCrashes + 1, hasDamagedGraphs: true }),
      [suspectWrites],
    );
  }
  const launch = Math.max(cleanLaunch, latestLaunch) + 1;
  // A full etcd must not keep Weaviate from starting.
  await mirror.updateInstance(name, () => ({ launch })).catch(() => undefined);
  await rm(marker, { force: true });
  await syncDirectories([directory]);
  return launch;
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
