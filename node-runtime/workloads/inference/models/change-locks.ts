/**
 * Serializes the changes of a model across the cluster, and pauses its replication during them. A lock is a key under a
 * lease, and the oldest key goes first.
 */
import { setTimeout as delay } from "node:timers/promises";
import { PrefixMirror } from "../../../cluster/prefix-mirror.ts";
import { Loop } from "../../../common/loop.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { Entry } from "../../../store/store.ts";
import type { InferenceContext } from "../types.ts";
import { modelKey } from "../model-name.ts";

/** `inference/changing/<model>#<lease>` holds the lock's mode. */
const prefix = "inference/changing/";
const ttlMilliseconds = 15_000;
const pollMilliseconds = 100;

/** Pulls share the lock, because Ollama merges concurrent pulls of a model. */
export type LockMode = "shared" | "exclusive";

export interface ChangeLock {
  key: string;
  /** Never rejects: the lease expires otherwise. */
  release: () => Promise<void>;
}

interface ChangeLocksOptions extends Pick<InferenceContext, "store" | "log"> {
  /** Called when a lock is taken or released, on any node. */
  onChange: () => void;
  /** How long a change waits for an earlier one. Default 30 s. */
  waitMilliseconds?: number;
}

export class ChangeLocks extends PrefixMirror<true> {
  readonly #options: ChangeLocksOptions;
  readonly #logError: (error: unknown) => void;

  constructor(options: ChangeLocksOptions) {
    const onError = (error: unknown): void => {
      options.log.debug({ reason: (error as Error).message }, "cannot read, renew or release a model's lock");
    };
    super({ ...options, prefix, parse: () => true, onError, autoStart: false });
    this.#options = options;
    this.#logError = onError;
  }

  /** Returns whether a model is being changed, as far as this node knows. */
  isLocked(model: string): boolean {
    const start = `${modelKey(model)}#`;
    return [...this.values.keys()].some((key) => key.startsWith(start));
  }

  /**
   * {@link isLocked} with a linearizable read.
   * @throws store errors
   */
  async readLocked(model: string): Promise<boolean> {
    return (await this.#list(model)).length > 0;
  }

  /** @throws store errors, an AbortError, or ApiProblem conflict if an earlier change takes too long */
  async acquire(model: string, mode: LockMode, signal: AbortSignal): Promise<ChangeLock> {
    const { store, waitMilliseconds = 30_000 } = this.#options;
    const { id: lease } = await store.grantLease(ttlMilliseconds);
    // A renewal that hangs must not delay the next one, so the loop does not wait for it.
    const renewal = Loop.every(ttlMilliseconds / 3, () => void store.keepAliveLease(lease).catch(this.#logError));
    const key = `${prefix}${modelKey(model)}#${lease}`;
    const release = async (): Promise<void> => {
      void renewal.close();
      await store.revokeLease(lease).catch(this.#logError);
    };
    try {
      const { revision } = await store.txn({ then: [{ operation: "put", key, value: mode, lease }] });
      // Concurrent transactions can share a revision.
      const isEarlier = (other: Entry): boolean =>
        other.createRevision < revision || (other.createRevision === revision && other.key < key);
      const blocks = (other: Entry): boolean => isEarlier(other) && (mode === "exclusive" || other.value !== mode);
      const deadline = performance.now() + waitMilliseconds;
      while ((await this.#list(model)).some(blocks)) {
        if (performance.now() >= deadline) {
          throw new ApiProblem(
            "conflict",
            `another change of '${model}' is in progress; try again when it has finished`,
          );
        }
        await delay(pollMilliseconds, undefined, { signal });
      }
      return { key, release };
    } catch (error) {
      await release();
      throw error;
    }
  }

  async #list(model: string): Promise<readonly Entry[]> {
    return (await this.#options.store.range({ prefix: `${prefix}${modelKey(model)}#` })).entries;
  }
}
