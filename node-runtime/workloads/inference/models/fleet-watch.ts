/** Reports the fleet changes that matter for model replication, and ignores those caused by normal request traffic. */
import type { InferenceSettings } from "../settings.ts";
import type { Backend, BackendId, Fleet } from "../types.ts";

const defaultDebounceMilliseconds = 500;

/**
 * @param notify called at most once per pause, and only for relevant changes
 * @returns an unsubscribe function
 */
export function watchFleet(
  fleet: Pick<Fleet, "list" | "onChange">,
  notify: () => void,
  debounceMilliseconds = defaultDebounceMilliseconds,
): () => void {
  let timer: NodeJS.Timeout | undefined;
  let seen = fingerprint(fleet.list());
  const unsubscribe = fleet.onChange(() => {
    timer ??= setTimeout(() => {
      timer = undefined;
      const now = fingerprint(fleet.list());
      if (now === seen) return;
      seen = now;
      notify();
    }, debounceMilliseconds);
  });
  return () => {
    unsubscribe();
    clearTimeout(timer);
  };
}

function fingerprint(backends: readonly Backend[]): string {
  return JSON.stringify(
    backends.map(({ id, healthy, draining, offersBlocks, nodeUrl, filter, models, superseded = [] }) => [
      [id, healthy, draining, offersBlocks, nodeUrl, filter],
      superseded.map(({ name }) => name),
      models.map(({ name, digest, modifiedAt, loaded }) => [name, digest, modifiedAt, loaded !== null]),
    ]),
  );
}

export interface LocalBackend {
  id: BackendId;
  name: string;
  url: string;
  /** Null if the node has no access to its models. They are then pulled, and not offered as blocks. */
  modelsDirectory: string | null;
}

/** Lists the local backends whose models are managed. */
export function listLocalBackends(nodeId: string, { backends }: Pick<InferenceSettings, "backends">): LocalBackend[] {
  return backends
    .filter(({ api }) => api === "ollama")
    .map(({ name, url, modelsDirectory }) => ({ id: `${nodeId}/${name}`, name, url, modelsDirectory }));
}

/** Tracks exponential backoff per key: each wait is twice the previous one. */
export class BackoffTable {
  readonly #now: () => number;
  readonly #entries = new Map<string, { failures: number; dueAt: number }>();

  /** @param now milliseconds since the epoch */
  constructor(now: () => number) {
    this.#now = now;
  }

  isDue(key: string): boolean {
    return (this.#entries.get(key)?.dueAt ?? 0) <= this.#now();
  }

  /**
   * @param limits in milliseconds
   * @returns the wait, in milliseconds
   */
  failed(key: string, { initial, max }: { initial: number; max: number }): number {
    const failures = (this.#entries.get(key)?.failures ?? 0) + 1;
    const wait = Math.min(initial * 2 ** (failures - 1), max);
    this.#entries.set(key, { failures, dueAt: this.#now() + wait });
    return wait;
  }

  succeeded(key: string): void {
    this.#entries.delete(key);
  }

  /** Removes all other keys. */
  retain(keys: readonly string[]): void {
    const kept = new Set(keys);
    for (const key of this.#entries.keys()) if (!kept.has(key)) this.#entries.delete(key);
  }

  /** Returns the milliseconds until the next retry is due; Infinity if there is none. */
  nextIn(): number {
    return Math.min(...[...this.#entries.values()].map(({ dueAt }) => Math.max(0, dueAt - this.#now())));
  }
}
