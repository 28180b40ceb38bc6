/**
 * Models that were deleted on purpose. A node that was down has its copy still when it comes back: the tombstone in the
 * store tells it that the copy is to go, and not to be given to others again.
 */
import type { Logger } from "pino";
import { z } from "zod";
import { PrefixMirror } from "../../../cluster/prefix-mirror.ts";
import { parseJson } from "../../../common/calls.ts";
import type { Store } from "../../../store/store.ts";
import { modelKey, withTag } from "../model-name.ts";
import type { ModelCopy } from "../types.ts";

const prefix = "inference/deleted/";
const record = z.object({ at: z.number() });

/** After this long a tombstone goes, too: 90 days. */
const keptMilliseconds = 90 * 24 * 3_600_000;

/** Its name is spelled as the client did who deleted the model. */
type Tombstone = [name: string, { readonly value: number }];

export class Tombstones {
  readonly #store: Store;
  readonly #log: Logger;
  readonly #now: () => number;
  readonly #onChange: () => void;
  #mirror: PrefixMirror<number> | undefined;
  /** By the key of their model; made when it is asked for, after each change. */
  #index: Map<string, Tombstone[]> | undefined;

  /** @param options.onChange told when there is another one, or one less */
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
      parse: (text) => record.safeParse(parseJson(text)).data?.at,
      onChange: () => {
        this.#index = undefined;
        this.#onChange();
      },
      onError: (error) => {
        this.#log.debug({ reason: (error as Error).message }, "deleted models can't be followed; tried again");
      },
    });
  }

  async stop(): Promise<void> {
    await this.#mirror?.close();
  }

  /** Resolves when the tombstones are known. */
  get ready(): Promise<void> {
    return this.#mirror?.ready ?? Promise.resolve();
  }

  /** Every copy that is there now is to go, wherever it is. @throws the store's errors; nothing is changed then */
  async forget(model: string): Promise<void> {
    const value = JSON.stringify({ at: this.#now() });
    await this.#store.txn({ then: [{ operation: "put", key: prefix + withTag(model), value }] });
  }

  /** There is a model of this name again. @throws the store's errors */
  async remember(model: string): Promise<void> {
    // Of most models nothing was ever deleted, and then there is nothing to write.
    for (const [name] of this.#of(model))
      await this.#store.txn({ then: [{ operation: "delete", key: prefix + name }] });
  }

  /** Whether a copy is one of those that were deleted: it is no younger than the deletion. */
  covers({ name, modifiedAt }: Pick<ModelCopy, "name" | "modifiedAt">): boolean {
    return this.deletedSince(name, Date.parse(modifiedAt));
  }

  /** Whether a model was deleted at this time or later. */
  deletedSince(model: string, time: number): boolean {
    return this.#of(model).some(([, { value }]) => value >= time);
  }

  #of(model: string): readonly Tombstone[] {
    // The first list comes without a word, so nothing is kept of the time before it.
    if (this.#mirror === undefined || this.#mirror.values.size === 0) return [];
    this.#index ??= Map.groupBy(this.#mirror.values, ([name]) => modelKey(name));
    return this.#index.get(modelKey(model)) ?? [];
  }

  /** Removes those that are so old that no node can have been away for as long. */
  async prune(): Promise<void> {
    const limit = this.#now() - keptMilliseconds;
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
