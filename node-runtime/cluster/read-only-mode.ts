/**
 * Read-only mode stops all changes to a cluster's data. Every write compares one key in its own transaction, so no write
 * commits after that key, even on a node that has not seen it yet. Standby regions replicate the key, and backups omit it.
 */
import type { ReadOnlyState } from "@quorumkit/schema/internal/node-api/move.ts";
import type { Logger } from "pino";
import * as z from "zod";
import type { HealthCheck } from "../common/health-check.ts";
import { logFirstFailure } from "../common/loop.ts";
import type { StartPhase } from "../common/phases.ts";
import { ApiProblem } from "../http/problem.ts";
import { forwardingStore } from "../store/forwarding-store.ts";
import type { Compare, Operation, Store, TxnRequest, TxnResult } from "../store/store.ts";
import { readOnlyKey } from "./keys.ts";
import { PrefixMirror } from "./prefix-mirror.ts";

const recordSchema = z.object({ since: z.iso.datetime(), moved_to: z.string().nullable() });

const isWritable: Compare = { key: readOnlyKey, target: "createRevision", operator: "=", value: 0 };
const readKey: Operation = { operation: "get", key: readOnlyKey };

const reason = "the cluster is read-only, because its data is being moved to another cluster";

/** Returns a view of the store that rejects every write while the cluster is read-only. */
export function rejectWritesIfReadOnly(store: Store): Store {
  return forwardingStore(store, { txn: (request) => commitIfWritable(store, request) }, 1);
}

async function commitIfWritable(store: Store, request: TxnRequest): Promise<TxnResult> {
  const { compare = [], then = [], else: otherwise = [] } = request;
  if (otherwise.some(isWrite)) throw new Error("`else` also runs if the cluster is read-only, so it must only read");
  if (!then.some(isWrite)) return store.txn(request);
  const result = await store.txn({ ...request, compare: [...compare, isWritable], else: [...otherwise, readKey] });
  if (result.succeeded) return result;
  const marker = result.results.at(-1);
  if (marker?.operation === "get" && marker.entry === null) return { ...result, results: result.results.slice(0, -1) };
  throw new ApiProblem("read-only", reason, { headers: { "retry-after": "5" }, members: { outcome: "not-applied" } });
}

function isWrite({ operation }: Operation): boolean {
  return operation !== "get" && operation !== "range";
}

interface ReadOnlyModeOptions {
  /** Has the revisions that backups name. */
  store: Store;
  /** With standby regions, it accepts writes only in the primary region. */
  primaryStore: Store;
  log: Logger;
  now: () => number;
}

export class ReadOnlyMode {
  readonly #options: ReadOnlyModeOptions;
  readonly #mirror: PrefixMirror<string>;

  constructor(options: ReadOnlyModeOptions) {
    this.#options = options;
    this.#mirror = new PrefixMirror({
      store: options.store,
      prefix: readOnlyKey,
      parse: (text) => text,
      onChange: ({ after }) => {
        options.log.warn(after === undefined ? "the cluster accepts writes again" : reason);
      },
      onError: logFirstFailure(options.log, "cannot watch whether the cluster is read-only; retrying"),
      autoStart: false,
    });
  }

  /** Requires an open store. */
  get phase(): StartPhase {
    return {
      name: "read-only",
      startLimitMilliseconds: 1_000,
      stopLimitMilliseconds: 1_000,
      start: () => {
        this.#mirror.start();
      },
      stop: () => this.#mirror.close(),
    };
  }

  /** May lag, so it only pauses background work that would be rejected anyway. */
  get isEnabled(): boolean {
    return this.#mirror.values.size > 0;
  }

  health(): HealthCheck[] {
    return this.isEnabled ? [{ name: "read_only", status: "degraded", reason }] : [];
  }

  /** @throws StoreError */
  async read(): Promise<ReadOnlyState | null> {
    const entry = await this.#options.store.get(readOnlyKey);
    return entry && { ...recordSchema.parse(JSON.parse(entry.value)), revision: entry.createRevision };
  }

  /**
   * Idempotent.
   * @param movedTo the stack of a verified copy
   * @throws ApiProblem, StoreError
   */
  async enable(movedTo?: string): Promise<void> {
    const { primaryStore, now } = this.#options;
    const current = await this.read();
    const record: z.output<typeof recordSchema> = {
      since: current?.since ?? new Date(now()).toISOString(),
      moved_to: movedTo ?? current?.moved_to ?? null,
    };
    await primaryStore.txn({ then: [{ operation: "put", key: readOnlyKey, value: JSON.stringify(record) }] });
  }

  /**
   * Idempotent.
   * @throws ApiProblem, StoreError
   */
  async disable(): Promise<void> {
    await this.#options.primaryStore.txn({ then: [{ operation: "delete", key: readOnlyKey }] });
  }
}
