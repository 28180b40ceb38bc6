/**
 * After a restore, automatic deletion waits. Otherwise the rule that has deleted the data would delete it again at once.
 * The pause is one key, which the restore writes with the data. Whatever deletes reads that key first, so no node acts on an
 * unknown or stale state. Standby regions replicate the key, and backups omit it.
 */
import * as z from "zod";
import type { HealthCheck } from "../common/health-check.ts";
import type { ReadOptions, Store } from "../store/store.ts";
import { deletionPauseKey } from "./keys.ts";

export const deletionPausePath = "/api/v1/cluster/deletion-pause";

/** Outlasts a weekend. */
export const defaultPauseHours = 72;

const recordSchema = z.object({ until: z.iso.datetime() });

/** Returns the end of a pause after a restore. */
export function getDefaultPauseEnd(now: number): Date {
  return new Date(now + defaultPauseHours * 3_600_000);
}

/** @throws StoreError */
export async function writePauseEnd(store: Pick<Store, "txn">, until: Date): Promise<void> {
  const record: z.output<typeof recordSchema> = { until: until.toISOString() };
  await store.txn({ then: [{ operation: "put", key: deletionPauseKey, value: JSON.stringify(record) }] });
}

/**
 * Returns the stored end, which may have passed.
 * @throws StoreError
 */
export async function readPauseEnd(store: Pick<Store, "get">, options?: ReadOptions): Promise<Date | null> {
  const entry = await store.get(deletionPauseKey, options);
  return entry && new Date(recordSchema.parse(JSON.parse(entry.value)).until);
}

export function describePause(until: Date): string {
  return (
    `automatic deletion is paused until ${until.toISOString()}, so that you can check the restored data and the retention rules; ` +
    `to change that, POST ${deletionPausePath}/resume or ${deletionPausePath}/extend?duration=7d`
  );
}

interface DeletionPauseOptions {
  store: Pick<Store, "get">;
  /** With standby regions, it accepts writes only in the primary region. */
  primaryStore: Pick<Store, "txn">;
  /** The cluster's time, so that one member with a wrong clock does not end the pause. */
  now: () => number;
}

/** What background work needs before it deletes. */
export type DeletionPauseView = Pick<DeletionPause, "isActive">;

export class DeletionPause {
  readonly #options: DeletionPauseOptions;

  constructor(options: DeletionPauseOptions) {
    this.#options = options;
  }

  /** @throws StoreError if the state is unknown, in which case the caller must not delete */
  async isActive(): Promise<boolean> {
    return (await this.read()) !== null;
  }

  /**
   * Returns the end of the pause, or null if deletion is not paused.
   * @throws StoreError
   */
  async read(options?: ReadOptions): Promise<Date | null> {
    const { store, now } = this.#options;
    const until = await readPauseEnd(store, options);
    return until !== null && until.getTime() > now() ? until : null;
  }

  /**
   * The pause is intended and limits no client, so it must not alarm a monitor that expects `healthy`.
   * @throws StoreError
   */
  async health(): Promise<HealthCheck[]> {
    const until = await this.read({ consistency: "stale" });
    return until === null ? [] : [{ name: "deletion_pause", status: "healthy", reason: describePause(until) }];
  }

  /**
   * Pauses deletion for at least this long from now, also if the pause has ended.
   * @throws ApiProblem, StoreError
   */
  async extend(milliseconds: number): Promise<void> {
    const { primaryStore, now } = this.#options;
    const currentEnd = (await this.read())?.getTime() ?? 0;
    await writePauseEnd(primaryStore, new Date(Math.max(currentEnd, now() + milliseconds)));
  }

  /**
   * Idempotent.
   * @throws ApiProblem, StoreError
   */
  async resume(): Promise<void> {
    await this.#options.primaryStore.txn({ then: [{ operation: "delete", key: deletionPauseKey }] });
  }
}
