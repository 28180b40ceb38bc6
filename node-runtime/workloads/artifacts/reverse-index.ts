/**
 * Finds the tags and manifests that refer to a digest, without reading all those of the repository. The index is in memory:
 * the first lookup in a repository builds it, and the change feed extends it. It may name too many records but never too few, and
 * each one is checked in the store.
 */
import { crc32 } from "node:zlib";
import { LRUCache } from "lru-cache";
import type { Entry } from "../../store/store.ts";
import type { ChangeFeed } from "./change-feed.ts";
import { decode, type Key, type ManifestRecord, read, type Reader, scan, type TagRecord } from "./layout.ts";

type Source = TagRecord | ManifestRecord;

/** For all tables together, including their room to grow. The two tables of a larger repository are still kept. */
const maxEntries = 2_000_000;

function listTargets(record: Source): readonly string[] {
  return "references" in record ? record.references : [record.digest];
}

/** A small integer needs no memory of its own, and a collision only costs a read. */
function shorten(digest: string): number {
  return crc32(digest) >>> 2;
}

/** The tags or the manifests of one repository. */
class Table {
  additions = 0;
  /** Deleted records leave entries behind, so the table is rebuilt when it has doubled. */
  rebuildAt = Infinity;
  readonly loaded: Promise<void>;
  /** Most digests have one source, and a set would take several times its memory. */
  readonly #sources = new Map<number, string | Set<string>>();

  constructor(store: Reader, prefix: Key<Source>) {
    this.loaded = (async () => {
      for await (const { suffix, value } of scan(store, prefix)) this.add(suffix, value);
      this.rebuildAt = 2 * this.additions + 1_000;
    })();
  }

  add(source: string, record: Source): void {
    for (const target of listTargets(record).map(shorten)) {
      const known = this.#sources.get(target);
      this.#sources.set(target, typeof known === "string" ? new Set([known, source]) : (known?.add(source) ?? source));
      this.additions += 1;
    }
  }

  get(digest: string): Iterable<string> {
    const known = this.#sources.get(shorten(digest)) ?? [];
    return typeof known === "string" ? [known] : known;
  }
}

/** Returns the first `limit` tags or manifests that refer to a digest, in order. */
export type Lookup = (digest: string, limit?: number) => Promise<string[]>;

export class ReverseIndex {
  readonly #store: Reader;
  /** By prefix. */
  readonly #tables = new LRUCache<string, Table>({ maxSize: maxEntries });
  readonly #loading = new Map<string, Table>();
  readonly #feed: ChangeFeed;

  constructor(store: Reader, feed: ChangeFeed) {
    this.#store = store;
    this.#feed = feed;
    feed.subscribe({
      apply: (event) => {
        if (event.type === "put") this.#add(event.entry);
      },
      reset: () => {
        this.#tables.clear();
        this.#loading.clear();
      },
    });
  }

  /**
   * The lookup sees at least the records that were committed before this call.
   * @param prefix that of a repository's tags or manifests
   * @throws StoreError
   */
  async open(reader: Reader & { readonly isStale?: boolean }, prefix: Key<Source>): Promise<Lookup> {
    const shared = reader.isStale === true ? undefined : await this.#getShared(prefix).catch(() => undefined);
    const table = shared ?? new Table(reader, prefix);
    await table.loaded;
    return async (digest, limit = Infinity) => {
      const found: string[] = [];
      for (const source of table.get(digest)) {
        const record = await read<Source>(reader, prefix + source);
        if (record !== undefined && listTargets(record.value).includes(digest) && found.push(source) === limit) break;
      }
      return found.sort();
    };
  }

  async #getShared(prefix: Key<Source>): Promise<Table | undefined> {
    if (!(await this.#feed.catchUp())) return undefined;
    const cached = this.#tables.get(prefix);
    if (cached !== undefined) return cached;
    const table = this.#loading.get(prefix) ?? new Table(this.#store, prefix);
    this.#loading.set(prefix, table);
    try {
      await table.loaded;
      const size = Math.min(maxEntries / 2, table.rebuildAt);
      if (this.#loading.get(prefix) === table) this.#tables.set(prefix, table, { size });
      return table;
    } finally {
      if (this.#loading.get(prefix) === table) this.#loading.delete(prefix);
    }
  }

  #add(entry: Entry): void {
    const prefix = entry.key.slice(0, entry.key.search(/[:@]/) + 1);
    const table = this.#tables.peek(prefix) ?? this.#loading.get(prefix);
    if (table === undefined) return;
    table.add(entry.key.slice(prefix.length), decode<Source>(entry).value);
    if (table.additions > table.rebuildAt) this.#tables.delete(prefix);
  }
}
