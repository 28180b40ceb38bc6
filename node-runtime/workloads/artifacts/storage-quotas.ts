/**
 * Applies `artifacts.quotas`. A node counts a quota in memory: the first use reads its links, and the change feed keeps the
 * count current. So a quota can be added or changed without a migration.
 */
import { type NodeConfig, parseSize } from "@quorumkit/schema";
import { formatSize } from "../../common/format-size.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { WatchEvent } from "../../store/store.ts";
import type { ChangeFeed } from "./change-feed.ts";
import type { ArtifactContext } from "./context.ts";
import { matchesAny } from "./input/names.ts";
import { decode, keys, type LinkRecord, type Reader, scan, type UploadRecord } from "./layout.ts";
import { artifactProblem } from "./problems.ts";

type Quota = NonNullable<NodeConfig["artifacts"]["quotas"]>[number];

interface Blob {
  readonly digest: string;
  readonly size: number;
}

/** What a request on this node is about to add: an upload of some size, or existing blobs. */
interface Claim {
  readonly repository: string;
  /** The key of an upload, whose recorded size is part of `size`. */
  readonly key: string | undefined;
  readonly blobs: readonly Blob[];
  size: number;
}

export interface QuotaReservation extends AsyncDisposable {
  /** @throws ApiProblem if a quota does not allow the size */
  grow(size: number): void;
}

/** The blobs and uploads of the repositories that match some patterns. */
class Usage {
  bytes = 0;
  readonly loaded: Promise<void>;
  readonly #patterns: readonly string[];
  /** By digest. Each counts once, in however many repositories it is. */
  readonly #blobs = new Map<string, { size: number; repositories: string[] }>();
  readonly #uploads = new Map<string, number>();
  /** The events that arrive during the scan. Applying one again is harmless. */
  #pending: WatchEvent[] | undefined = [];

  constructor(store: Reader, patterns: readonly string[]) {
    this.#patterns = patterns;
    this.loaded = this.#load(store);
  }

  async #load(store: Reader): Promise<void> {
    for (const pattern of this.#patterns) {
      const prefix = pattern.endsWith("*") ? keys.links + pattern.slice(0, -1) : keys.link(pattern);
      for await (const { key, value } of scan<LinkRecord>(store, prefix)) this.#setLink(key, value);
    }
    for await (const { key, value } of scan(store, keys.upload())) this.#setUpload(key, value);
    const pending = this.#pending ?? [];
    this.#pending = undefined;
    for (const event of pending) this.apply(event);
  }

  apply(event: WatchEvent): void {
    const [key, entry] = event.type === "put" ? [event.entry.key, event.entry] : [event.key];
    if (this.#pending !== undefined) this.#pending.push(event);
    else if (key.startsWith(keys.links)) this.#setLink(key, entry && decode<LinkRecord>(entry).value);
    else if (key.startsWith(keys.upload())) this.#setUpload(key, entry && decode<UploadRecord>(entry).value);
  }

  /** Returns how much a claim adds to `bytes`. */
  measure({ repository, key = "", size, blobs }: Claim): number {
    if (!matchesAny(this.#patterns, repository)) return 0;
    const uploaded = Math.max(0, size - (this.#uploads.get(key) ?? 0));
    return blobs.reduce((sum, blob) => sum + (this.has(blob) ? 0 : blob.size), uploaded);
  }

  has({ digest }: Blob): boolean {
    return this.#blobs.has(digest);
  }

  #setLink(key: string, stored: LinkRecord | undefined): void {
    const link = stored?.isDeleted ? undefined : stored;
    const [name = "", digest = ""] = key.slice(keys.links.length).split("@");
    if (!matchesAny(this.#patterns, name)) return;
    const known = this.#blobs.get(digest);
    const repositories = (known?.repositories ?? []).filter((other) => other !== name).concat(link ? [name] : []);
    const size = repositories.length === 0 ? 0 : (link?.size ?? known?.size ?? 0);
    this.bytes += size - (known?.size ?? 0);
    if (repositories.length === 0) this.#blobs.delete(digest);
    else this.#blobs.set(digest, { size, repositories });
  }

  #setUpload(key: string, upload: UploadRecord | undefined): void {
    const size = upload !== undefined && matchesAny(this.#patterns, upload.repository) ? upload.size : 0;
    this.bytes += size - (this.#uploads.get(key) ?? 0);
    if (size === 0) this.#uploads.delete(key);
    else this.#uploads.set(key, size);
  }
}

export class StorageQuotas {
  readonly #deps: ArtifactContext & { readonly feed: ChangeFeed };
  /** By the joined patterns. */
  readonly #usages = new Map<string, Usage>();
  readonly #claims = new Set<Claim>();

  constructor(deps: ArtifactContext & { readonly feed: ChangeFeed }) {
    this.#deps = deps;
    deps.feed.subscribe({
      apply: (event) => {
        for (const usage of this.#usages.values()) usage.apply(event);
      },
      reset: () => {
        this.#usages.clear();
      },
    });
  }

  /**
   * @param name a repository. Default: all quotas
   * @throws ApiProblem, StoreError
   */
  async list(
    name?: string,
  ): Promise<{ quota: Quota; limit: number; usage: Pick<Usage, "bytes" | "has" | "measure"> }[]> {
    const { rawStore, feed, settings } = this.#deps;
    const all = settings().quotas ?? [];
    const ids = all.map(({ repositories }) => repositories.join());
    for (const id of this.#usages.keys()) if (!ids.includes(id)) this.#usages.delete(id);
    const quotas = all.filter(({ repositories }) => name === undefined || matchesAny(repositories, name));
    if (quotas.length > 0 && !(await feed.catchUp())) {
      throw new ApiProblem("overloaded", "the storage quota cannot be checked now", {
        headers: { "retry-after": "1" },
      });
    }
    return Promise.all(
      quotas.map(async (quota) => {
        const id = quota.repositories.join();
        const usage = this.#usages.get(id) ?? new Usage(rawStore, quota.repositories);
        this.#usages.set(id, usage);
        await usage.loaded.catch((error: unknown) => {
          this.#usages.delete(id);
          throw error;
        });
        return { quota, limit: parseSize(quota.maxSize), usage };
      }),
    );
  }

  /**
   * Counts an upload until the store has it. The reservation starts empty.
   * @throws ApiProblem, StoreError
   */
  async reserve(repository: string, uploadId?: string): Promise<QuotaReservation> {
    const key = uploadId === undefined ? undefined : keys.upload(uploadId);
    return this.#open(await this.list(repository), { repository, key, blobs: [], size: 0 });
  }

  /**
   * Counts existing blobs while `link` adds them to the repository. They cost nothing in a quota that already counts them.
   * @throws ApiProblem if a quota does not allow them, StoreError
   */
  async admit(repository: string, blobs: readonly Blob[], link: () => Promise<unknown>): Promise<void> {
    const quotas = (await this.list(repository)).filter(({ usage }) => !blobs.every((blob) => usage.has(blob)));
    await using reservation = this.#open(quotas, { repository, key: undefined, blobs, size: 0 });
    reservation.grow(0);
    await link();
  }

  #open(quotas: Awaited<ReturnType<StorageQuotas["list"]>>, claim: Claim): QuotaReservation {
    const grow = (wanted: number): void => {
      for (const { quota, limit, usage } of quotas) {
        const others = [...this.#claims].filter((other) => other !== claim);
        const used = others.reduce((sum, other) => sum + usage.measure(other), usage.bytes);
        if (used + usage.measure({ ...claim, size: wanted }) <= limit) continue;
        this.#deps.metrics.rejected.quota.inc();
        const state = `${formatSize(used)} of ${formatSize(limit)} are in use (artifacts.quotas)`;
        const detail = `the content does not fit into the quota of ${quota.repositories.join(", ")}: ${state}`;
        throw artifactProblem("storage-quota-exceeded", detail);
      }
      claim.size = wanted;
    };
    if (quotas.length > 0) this.#claims.add(claim);
    return {
      grow,
      [Symbol.asyncDispose]: async () => {
        if (quotas.length > 0) await this.#deps.feed.catchUp();
        this.#claims.delete(claim);
      },
    };
  }
}
