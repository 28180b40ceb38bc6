/** The backends that other nodes announce. Without a quorum, the last known state is kept. */
import { type MirrorChange, PrefixMirror } from "../../../cluster/prefix-mirror.ts";
import type { AnnouncedBackend, BackendId } from "../types.ts";
import type { FleetOptions } from "./fleet.ts";
import { type Announcement, backendsPrefix, drainsPrefix, parseAnnouncement } from "./announcer.ts";
import { getServerKey } from "./server-identity.ts";

/** How long a backend stays listed after its node disappeared without a graceful shutdown. */
const lostRetentionMilliseconds = 10 * 60_000;

/** A backend that is or was announced. */
interface KnownBackend {
  readonly backend: AnnouncedBackend;
  /** Its node has disappeared. */
  readonly gone: boolean;
}

interface DirectoryOptions extends Pick<FleetOptions, "store" | "nodeId" | "now"> {
  onChange: () => void;
  onError: (error: unknown) => void;
}

export class BackendDirectory extends PrefixMirror<Announcement> {
  readonly #options: DirectoryOptions;
  readonly #gone = new Map<BackendId, { backend: AnnouncedBackend; until: number }>();

  constructor(options: DirectoryOptions) {
    const onChange = (change: MirrorChange<Announcement>): void => {
      this.#handleChange(change);
    };
    super({ ...options, prefix: backendsPrefix, parse: parseAnnouncement, onChange, autoStart: false });
    this.#options = options;
    void this.ready.then(options.onChange);
  }

  /** Skips this node's announcements, because its local state is more current. */
  *known(): Generator<KnownBackend> {
    for (const { value } of this.values.values()) {
      if (!value.leaving && value.backend.nodeId !== this.#options.nodeId)
        yield { backend: value.backend, gone: false };
    }
    for (const { backend } of this.#gone.values()) yield { backend, gone: true };
  }

  /** Removes lost backends whose retention has expired. */
  prune(): void {
    const now = this.#options.now();
    const expired = [...this.#gone].filter(([, { until }]) => now >= until);
    for (const [id] of expired) this.#gone.delete(id);
    if (expired.length > 0) this.#options.onChange();
  }

  #handleChange({ before, after }: MirrorChange<Announcement>): void {
    const { nodeId, now, onChange } = this.#options;
    if (after !== undefined) this.#gone.delete(after.value.backend.id);
    else if (before !== undefined && !before.value.leaving && before.value.backend.nodeId !== nodeId) {
      const reason = "its node is down";
      const models = before.value.backend.models.map((copy) => ({ ...copy, loaded: null }));
      const backend = { ...before.value.backend, healthy: false, reason, models };
      this.#gone.set(backend.id, { backend, until: now() + lostRetentionMilliseconds });
    }
    onChange();
  }
}

/** A model server, with all IDs under which it is announced. */
interface MergedBackend {
  /** Stable regardless of which node's announcement is used. */
  key: string;
  announced: AnnouncedBackend;
  local: boolean;
  gone: boolean;
  ids: readonly BackendId[];
}

/**
 * Returns one entry per model server, even if several nodes announce it. Servers that are not on loopback are identified by URL.
 * This node's announcement takes precedence, then the first healthy one by ID, so that all nodes that do not announce the
 * server agree.
 */
export function mergeBackends(own: readonly AnnouncedBackend[], others: Iterable<KnownBackend>): MergedBackend[] {
  const all = [
    ...own.map((announced) => ({ announced, local: true, gone: false })),
    ...Array.from(others, ({ backend, gone }) => ({ announced: backend, local: false, gone })),
  ].sort(compareIds);
  const merged = [...Map.groupBy(all, ({ announced }) => getServerKey(announced))].flatMap(([key, group]) => {
    const chosen = group.find(({ local }) => local) ?? group.find(({ announced }) => announced.healthy) ?? group[0];
    return chosen === undefined ? [] : [{ ...chosen, key, ids: group.map(({ announced }) => announced.id) }];
  });
  return merged.sort(compareIds);
}

function compareIds(a: { announced: AnnouncedBackend }, b: { announced: AnnouncedBackend }): number {
  return a.announced.id < b.announced.id ? -1 : a.announced.id > b.announced.id ? 1 : 0;
}

/** Tracks drained backends as keys in the store, visible to every node. */
export class DrainRegistry extends PrefixMirror<true> {
  readonly #options: DirectoryOptions;
  /** Writes of this node that the watch has not delivered yet. */
  readonly #written = new Map<BackendId, boolean>();

  constructor(options: DirectoryOptions) {
    const onChange = ({ key }: MirrorChange<true>): void => {
      this.#written.delete(key);
      options.onChange();
    };
    super({ ...options, prefix: drainsPrefix, parse: () => true, onChange, autoStart: false });
    this.#options = options;
    void this.ready.then(options.onChange);
  }

  has(id: BackendId): boolean {
    return this.#written.get(id) ?? this.values.has(id);
  }

  /**
   * Drains or undrains a backend.
   * @throws store errors; nothing has changed unless the error indicates otherwise
   */
  async set(id: BackendId, draining: boolean): Promise<void> {
    if (this.has(id) === draining) return;
    const { store, now, onChange } = this.#options;
    const key = drainsPrefix + id;
    const value = JSON.stringify({ since: new Date(now()).toISOString() });
    await store.txn({ then: [draining ? { operation: "put", key, value } : { operation: "delete", key }] });
    if (this.values.has(id) === draining) return;
    this.#written.set(id, draining);
    onChange();
  }
}
