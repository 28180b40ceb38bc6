/** The engine of a single node: in-process SQLite. */
import { realpath } from "node:fs/promises";
import { join } from "node:path";
import { type NodeConfig, parseSize } from "@quorumkit/schema";
import type { Logger } from "pino";
import { EventLog } from "../../cluster/events/event-log.ts";
import { assertNoOtherEngineData } from "../../cluster/formation/records.ts";
import { embeddedSource } from "../../backup/writer/embedded-source.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import type { Pragmas } from "../../store/embedded/schema.ts";
import type { Store } from "../../store/store.ts";
import { claimData } from "../../cluster/data-ownership.ts";
import type { NodeComponents } from "../assemble.ts";
import { type Engine, logStoreHealth } from "./engine.ts";
import { getGrowthRestrictions } from "./growth.ts";

/** @throws ForeignDataError, or any error from opening the store */
export async function openEmbeddedEngine({ config: live, log, now, slot }: NodeComponents): Promise<Engine> {
  const config = live.current;
  const directory = join(config.storage.dataDir, "store");
  await assertNoOtherEngineData(config);
  const store = await openEmbeddedStore({
    directory,
    path: config.storage.database.path,
    pragmas: getPragmas(config),
    historyLimit: config.consensus.maxLogSize,
    maximumBytes: parseSize(config.storage.maxSize),
    additions: getGrowthRestrictions(slot.workload),
    onHealthChange: logStoreHealth(log),
  });
  if (!store.canShrink) {
    log.warn(
      "the database file cannot shrink yet: this requires a restart with at most 1 GiB of data and three times that much free disk space",
    );
  }
  try {
    await logDatabase(store, config.storage.database.path, log);
    const term = await claimData(store, config);
    await recordElection(store, config.node.id, term);
    const applySizeLimit = (): void => {
      store.setSizeLimit(parseSize(live.current.storage.maxSize));
    };
    // The config may have been reloaded in the meantime.
    applySizeLimit();
    const unsubscribe = live.subscribe(applySizeLimit);
    return {
      store,
      source: embeddedSource({ store, file: store.file, now }),
      term: () => term,
      pid: () => undefined,
      metricsText: () => Promise.resolve(""),
      stepDown: () => Promise.resolve(),
      close: () => {
        unsubscribe();
        return store.close();
      },
    };
  } catch (error) {
    await store.close();
    throw error;
  }
}

const pageBytes = 4096;
/** The write connection and the read connection. Backups and checksums use short-lived connections with the default cache. */
const cachedConnections = 2;

/** A full page cache evicts pages, so unlike SQLite's hard heap limit, this limit cannot fail a statement. */
function getPragmas({ storage: { database }, resources }: NodeConfig): Pragmas {
  const bytes = Math.min(parseSize(database.memoryLimit), parseSize(resources.limits.memory) / 2);
  return {
    cachePages: Math.min(database.cacheSize, Math.floor(bytes / cachedConnections / pageBytes)),
    synchronous: database.synchronous === "EXTRA" ? "EXTRA" : "FULL",
  };
}

async function logDatabase(
  { file, pragmas }: { file: string; pragmas: Pragmas },
  configured: string | undefined,
  log: Logger,
): Promise<void> {
  log.info({ file, cache_pages: pragmas.cachePages, synchronous: pragmas.synchronous }, "opened the database");
  if (configured === undefined || (await realpath(configured).catch(() => undefined)) === (await realpath(file)))
    return;
  log.warn(
    { file, configured },
    "storage.database.path applies only to a new database; this node keeps using its existing one",
  );
}

/** A single node elects itself once per start. */
async function recordElection(store: Store, nodeId: string, term: number): Promise<void> {
  const event = {
    type: "election",
    id: `election/${term}`,
    at: new Date().toISOString(),
    written_by: nodeId,
    term,
    leader: nodeId,
    previous: null,
    cause: "start",
    requested_by: null,
    took_ms: null,
  } as const;
  await new EventLog({ store }).append([event]);
}
