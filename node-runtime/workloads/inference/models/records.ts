/**
 * Stores the last change of each model. A backend that missed a change still has the old copy when it returns. The record
 * keeps all nodes from serving or replicating that copy.
 */
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { PrefixMirror } from "../../../cluster/prefix-mirror.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { Operation } from "../../../store/store.ts";
import { modelKey } from "../model-name.ts";
import type { AnnouncedBackend, InferenceContext, ModelCopy } from "../types.ts";
import type { ChangeLock } from "./change-locks.ts";
import {
  applyRecords,
  type ChangeRecord,
  changeRecordSchema,
  type ChangeResult,
  createRecord,
} from "./change-record.ts";

const buildsPrefix = "inference/builds/";
/** The record of a delete is a tombstone, which earlier releases read and write too. They spell the name as the client did. */
const tombstonesPrefix = "inference/deleted/";
/** Longer than any plausible outage of a node. */
const retentionMilliseconds = 90 * 24 * 3_600_000;

export interface StoredRecord extends ChangeRecord {
  key: string;
  revision: number;
}

type ModelRecordsOptions = Pick<InferenceContext, "store" | "log" | "now">;

export class ModelRecords {
  readonly #options: ModelRecordsOptions;
  readonly #mirrors = new Map<string, PrefixMirror<ChangeRecord>>();
  readonly #listeners = new Set<() => void>();
  /** Keyed by `modelKey`, newest first. Rebuilt lazily after each change. */
  #index: Map<string, StoredRecord[]> | undefined;
  /** The fleet detects a new model list by its identity. */
  #applied = new WeakMap<readonly ModelCopy[], ReturnType<typeof applyRecords>>();
  /** The revision of the newest record at the time when a model list arrived. */
  readonly #listedAt = new WeakMap<readonly ModelCopy[], number>();
  /** Infinity until the records have been read. */
  #revision = Infinity;

  constructor(options: ModelRecordsOptions) {
    this.#options = options;
  }

  start(): void {
    const { store, log } = this.#options;
    const onChange = (): void => {
      this.#index = undefined;
      this.#applied = new WeakMap();
      // The index starts with the newest record.
      this.#revision = this.#getIndex().values().next().value?.[0]?.revision ?? 0;
      for (const listener of this.#listeners) listener();
    };
    const onError = (error: unknown): void => {
      log.debug({ reason: (error as Error).message }, "cannot watch for model changes; retrying");
    };
    for (const prefix of [buildsPrefix, tombstonesPrefix]) {
      this.#mirrors.set(prefix, new PrefixMirror({ store, prefix, parse: parseRecord, onChange, onError }));
    }
    void this.ready.then(onChange);
  }

  async stop(): Promise<void> {
    this.#listeners.clear();
    await Promise.all([...this.#mirrors.values()].map((mirror) => mirror.close()));
  }

  /** Resolves when the records have been read, or on stop. */
  get ready(): Promise<unknown> {
    return Promise.all([...this.#mirrors.values()].map(({ ready }) => ready));
  }

  /** @returns an unsubscribe function */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns a model's record as this node knows it. */
  find(model: string): StoredRecord | undefined {
    return this.#getIndex().get(modelKey(model))?.[0];
  }

  /**
   * Returns a model's record with a linearizable read.
   * @throws store errors
   */
  async read(model: string): Promise<StoredRecord | undefined> {
    const then = this.#getKeys(model).map((key): Operation => ({ operation: "get", key }));
    const { results } = await this.#options.store.txn({ then });
    const records = results.flatMap((result) => {
      const entry = result.operation === "get" ? result.entry : null;
      const record = entry === null ? undefined : parseRecord(entry.value);
      return entry === null || record === undefined ? [] : [{ ...record, key: entry.key, revision: entry.modRevision }];
    });
    return records.sort(newestFirst)[0];
  }

  /** Returns the backend with its copies sorted into `models` and `superseded`. */
  apply(backend: AnnouncedBackend): AnnouncedBackend {
    const listedAt = this.#listedAt.get(backend.models) ?? this.#revision;
    this.#listedAt.set(backend.models, listedAt);
    if (backend.api !== "ollama" || this.#getIndex().size === 0) return backend;
    const applied =
      this.#applied.get(backend.models) ??
      applyRecords(
        backend,
        (model) => this.find(model),
        ({ revision }) => listedAt < revision,
      );
    this.#applied.set(backend.models, applied);
    return { ...backend, ...applied };
  }

  /**
   * Records a change.
   * @returns the revision of the record
   * @throws store errors, or ApiProblem if the lock was lost
   */
  async commit(model: string, result: ChangeResult, lock: Pick<ChangeLock, "key">): Promise<number> {
    const { store, now } = this.#options;
    const value = JSON.stringify(createRecord(result, await this.read(model), now()));
    const key = (result.digests.length === 0 ? tombstonesPrefix : buildsPrefix) + modelKey(model);
    const others = this.#getKeys(model).filter((other) => other !== key);
    const { succeeded, revision } = await store.txn({
      compare: [{ key: lock.key, target: "version", operator: ">", value: 0 }],
      then: [
        { operation: "put", key, value },
        ...others.map((other): Operation => ({ operation: "delete", key: other })),
      ],
    });
    if (succeeded) return revision;
    throw new ApiProblem(
      "conflict",
      `the node lost its lock on '${model}', so the change may be incomplete; try again`,
    );
  }

  /**
   * Removes the old records of models that no backend has.
   * @throws store errors
   */
  async prune(isHeld: (model: string) => boolean): Promise<void> {
    const { store, now } = this.#options;
    for (const [model, records] of this.#getIndex()) {
      for (const { key, revision, at, digests } of records) {
        if (at >= now() - retentionMilliseconds || (digests.length > 0 && isHeld(model))) continue;
        await store.txn({
          compare: [{ key, target: "modRevision", operator: "=", value: revision }],
          then: [{ operation: "delete", key }],
        });
      }
    }
  }

  #getKeys(model: string): string[] {
    const name = modelKey(model);
    const known = this.#getIndex().get(name) ?? [];
    return [...new Set([buildsPrefix + name, tombstonesPrefix + name, ...known.map(({ key }) => key)])];
  }

  #getIndex(): Map<string, StoredRecord[]> {
    this.#index ??= Map.groupBy(
      [...this.#mirrors]
        .flatMap(([prefix, { values }]) =>
          [...values].map(([name, { value, modRevision }]) => ({
            ...value,
            name,
            key: prefix + name,
            revision: modRevision,
          })),
        )
        .sort(newestFirst),
      ({ name }) => modelKey(name),
    );
    return this.#index;
  }
}

function parseRecord(text: string): ChangeRecord | undefined {
  return changeRecordSchema.safeParse(parseJson(text)).data;
}

function newestFirst(left: StoredRecord, right: StoredRecord): number {
  return right.revision - left.revision;
}
