/**
 * A crash can leave objects of any age out of an instance's graph, because Weaviate buffers the graph's log of one write until
 * the next. Weaviate does not detect that. So a member records each crash, and the leader then repairs all collections.
 */
import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncDirectories } from "../../../common/files.ts";
import type { WeaviateDeps } from "./deps.ts";
import { linkDeadEnds } from "./graph-log.ts";
import type { Mirror } from "./mirror.ts";
import type { Reconciler } from "./reconcile.ts";

const markerName = "clean-shutdown";

/** @param directory of the instance. If this fails, the next start only causes a needless repair. */
export function markCleanShutdown(directory: string): Promise<void> {
  return writeFile(join(directory, markerName), "").catch(() => undefined);
}

/** Must precede each start of a registered instance. */
export async function recordCrashIfUnclean(mirror: Mirror, name: string, directory: string): Promise<void> {
  const marker = join(directory, markerName);
  if (existsSync(join(directory, "raft")) && !existsSync(marker)) {
    await linkDeadEnds(directory);
    await mirror.updateInstance(name, ({ unrepairedCrashes = 0 }) => ({ unrepairedCrashes: unrepairedCrashes + 1 }));
  }
  await rm(marker, { force: true });
  await syncDirectories([directory]);
}

/** Runs on the leader. One repair covers all crashed instances that are ready. @throws if documents are lost */
export async function repairCrashed(
  { pool, mirror, log, reconciler }: WeaviateDeps & { reconciler: Reconciler },
  signal: AbortSignal,
): Promise<void> {
  const crashed = pool.expected.filter(
    ({ name, unrepairedCrashes }) => unrepairedCrashes !== undefined && pool.readiness(name) === "ready",
  );
  if (crashed.length === 0) return;
  const { outage } = pool;
  const result = await reconciler.repairAll(
    crashed.flatMap(({ name }) => pool.clientOf(name) ?? []),
    signal,
  );
  // The repair has skipped an instance that went down in the meantime.
  if (outage.aborted) return;
  for (const { name, unrepairedCrashes } of crashed) {
    await mirror.updateInstance(name, (current) =>
      current.unrepairedCrashes === unrepairedCrashes ? { unrepairedCrashes: undefined } : undefined,
    );
  }
  log.info({ ...result, members: crashed.map(({ nodeId }) => nodeId) }, "repaired Weaviate's indexes after a crash");
}
