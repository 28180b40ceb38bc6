/**
 * Tombstones for deleted models. A node that was down during the delete still has its copy when it returns. The tombstone in
 * the store causes it to remove the copy rather than replicate it.
 */
import type { Logger } from "pino";
import { z } from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { PrefixMirror } from "../../../cluster/prefix-mirror.ts";
import type { Store } from "../../../store/store.ts";
import { modelKey, withTag } from "../model-name.ts";
import type { ModelCopy } from "../types.ts";

const prefix = "inference/deleted/";
const recordSchema = z.object({ at: z.number() });

/** Tombstones expire after 90 days. */
const retentionMilliseconds = 90 * 24 * 3_600_000;

/** The name is spelled as in the client's delete request. */
type Tombstone = [name: string, { readonly value: number }];

export class Tombstones {
  readonly #store: Store;
  readonly #log: Logger;
  readonly #now: () => number;
  readonly #onChange: () => void;
  #mirror: PrefixMirror<number> | undefined;
  /** Keyed by `modelKey`. Rebuilt lazily after each change. */
  #index: Map<string, Tombstone[]> | undefined;

  /** @param options.onChange called when a tombstone is added or removed */
  constructor(options: { store: Store; log: Logger; now: () => number; onChange: () => void }) {
    this.#store = options.store;
    this.#log = options.log;
    this.#now = options.now;
    this.#onChange = options.onChange;
  }

  start(): void {
    this.#mirror = new PrefixMirror({
      store: this.#store,
      prefix,
      parse: (text) => recordSchema.safeParse(parseJson(text)).data?.at,
      onChange: () => {
        this.#index = undefined;
        this.#onChange();
      },
      onError: (error) => {
        this.#log.debug({ reason: (error as Error).message }, "cannot watch for deleted models; retrying");
      },
    });
  }

  async stop(): Promise<void> {
    await this.#mirror?.close();
  }

  /** Resolves when the tombstones have been read. */
  get ready(): Promise<void> {
    return this.#mirror?.ready ?? Promise.resolve();
  }

  /** Marks all existing copies for removal, on all nodes. @throws store errors; nothing has changed then */
  async markDeleted(model: string): Promise<void> {
    const value = JSON.stringify({ at: this.#now() });
    await this.#store.txn({ then: [{ operation: "put", key: prefix + withTag(model), value }] });
  }

  /** Removes the tombstones of a model that exists again. @throws store errors */
  async clear(model: string): Promise<void> {
    // Most models were never deleted, so there is usually nothing to write.
    for (const [name] of this.#find(model))
      await this.#store.txn({ then: [{ operation: "delete", key: prefix + name }] });
  }

  /** Returns whether a copy is deleted, which means that it is not newer than the tombstone. */
  covers({ name, modifiedAt }: Pick<ModelCopy, "name" | "modifiedAt">): boolean {
    return this.deletedSince(name, Date.parse(modifiedAt));
  }

  /** Returns whether a model was deleted at or after this time. */
  deletedSince(model: string, time: number): boolean {
    return this.#find(model).some(([, { value }]) => value >= time);
  }

  #find(model: string): readonly Tombstone[] {
    // The initial list triggers no change event, so the index must not be built before it.
    if (this.#mirror === undefined || this.#mirror.values.size === 0) return [];
    this.#index ??= Map.groupBy(this.#mirror.values, ([name]) => modelKey(name));
    return this.#index.get(modelKey(model)) ?? [];
  }

  /** Removes tombstones that are older than any plausible node outage. */
  async prune(): Promise<void> {
    const limit = this.#now() - retentionMilliseconds;
    const old = [...(this.#mirror?.values ?? [])].filter(([, { value }]) => value < limit);
    for (const [name, { modRevision }] of old) {
      const key = prefix + name;
      await this.#store.txn({
        compare: [{ key, target: "modRevision", operator: "=", value: modRevision }],
        then: [{ operation: "delete", key }],
      });
    }
  }
}
