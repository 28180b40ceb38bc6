/**
 * Moves the state of a single node from SQLite to etcd when the node becomes the first member of a cluster. It works like a
 * restore: the new data is built and verified next to the old, and a journaled switch then moves the old data aside.
 */
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { NodeConfig } from "@quorumkit/schema";
import { canMigrateStore } from "@quorumkit/schema/internal/workloads.ts";
import { branchTimeline, getCurrentOrigin } from "../../backup/identity.ts";
import { allEntries, StateSummarizer, summarizeState } from "../../backup/repository/state-digest.ts";
import { buildData, toRestoreError } from "../../backup/restore/build.ts";
import { findData, findLeftovers, getDataPaths } from "../../backup/restore/data-paths.ts";
import { createWorkPaths, discardWork, planSwitch, switchData, type WorkPaths } from "../../backup/restore/switch.ts";
import { embeddedSource } from "../../backup/writer/embedded-source.ts";
import type { StateEntry } from "../../backup/types.ts";
import { claimData } from "../../cluster/data-ownership.ts";
import { readPauseEnd, writePauseEnd } from "../../cluster/deletion-pause.ts";
import { decideStart } from "../../cluster/formation/decide.ts";
import { queryPeers } from "../../cluster/formation/peer-queries.ts";
import { getFormationView } from "../../cluster/formation/view.ts";
import type { PeerClient } from "../../cluster/peer-auth/peer-client.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { countProgress } from "../../common/progress.ts";
import type { NodeComponents } from "../assemble.ts";

/** Leaves the data alone if it must not move. The start then rejects it as the data of another engine. */
export async function migrateStore(
  node: NodeComponents,
  peers: PeerClient | undefined,
  onWaiting: (reasons: readonly string[]) => void,
): Promise<void> {
  const { config: live, log, now, state } = node.deps;
  const config = live.current;
  const paths = getDataPaths(config);
  const file = join(paths.dataDirectory, "store", "store.sqlite");
  if (!canMigrateStore(config) || (await findData(paths)).join() !== file) return;
  if (!(await awaitEmptyPeers(node, peers, onWaiting))) return;
  for (const leftover of await findLeftovers(paths)) await rm(leftover, { recursive: true, force: true });
  const work = createWorkPaths(paths, "etcd");
  await mkdir(work.directory, { mode: 0o700 });
  state.starting("migrating the data from SQLite to the cluster");
  const keys = await copyState(config, work, node.stop).catch(async (error: unknown) => {
    await discardWork(work);
    node.stop.throwIfAborted();
    throw error instanceof Error && error.name === "ForeignDataError" ? error : toRestoreError(error);
  });
  const { journal: note, replaced } = await planSwitch(paths, work, now());
  await switchData(paths.dataDirectory, note);
  log.info({ keys, old_data: replaced }, "migrated the data from SQLite to the cluster and verified it");
}

/**
 * The peers see this node in an unknown state and wait for it, so they cannot bootstrap an empty cluster in the meantime.
 * @returns false if they already have a cluster, or another node is listed first
 */
async function awaitEmptyPeers(
  { deps, stop }: NodeComponents,
  peers: PeerClient | undefined,
  onWaiting: (reasons: readonly string[]) => void,
): Promise<boolean> {
  for (let reported = ""; ;) {
    const view = getFormationView(deps.config.current);
    if (view.members[0]?.id !== view.nodeId || (peers === undefined && view.peers.length > 0)) return false;
    const responses = peers === undefined ? [] : await queryPeers(peers, view, { signal: stop });
    const decision = decideStart({ own: { kind: "fresh" }, view, responses, restores: true });
    if (decision.kind !== "wait") return decision.kind === "restore";
    if (decision.reasons.join() !== reported) onWaiting(decision.reasons);
    reported = decision.reasons.join();
    await delay(500, undefined, { signal: stop });
  }
}

/** @returns the number of keys */
async function copyState(config: NodeConfig, work: WorkPaths, signal: AbortSignal): Promise<number> {
  const directory = join(config.storage.dataDir, "store");
  const old = await openEmbeddedStore({ directory });
  try {
    await claimData(old, config);
    const origin = await getCurrentOrigin(old);
    const pauseEnd = await readPauseEnd(old);
    const image = await embeddedSource({ store: old, file: join(directory, "store.sqlite"), now: Date.now }).image();
    const source = new StateSummarizer();
    async function* entries(): AsyncGenerator<readonly StateEntry[], void> {
      for await (const page of image.entries()) {
        source.add(page);
        yield page;
      }
    }
    await buildData({
      ...work,
      config,
      signal,
      entries: entries(),
      revisionBeyond: image.revision + 1,
      finish: async (store) => {
        const expected = source.finish();
        const found = await summarizeState(countProgress("keys verified", allEntries(store, expected.cuts)));
        if (found.digest !== expected.digest)
          throw new Error(`the copy does not match the original (it has ${found.keys} of ${expected.keys} keys)`);
        // The image omits the deletion pause, as a backup does.
        if (pauseEnd !== null) await writePauseEnd(store, pauseEnd);
        await branchTimeline(store, origin);
      },
    }).finally(() => image.close());
    return source.keys;
  } finally {
    await old.close();
  }
}
