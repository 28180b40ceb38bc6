/** The pull-through cache. It stores what it fetches like a push, in a repository whose name starts with the upstream's. */
import { createHash } from "node:crypto";
import { isMap, parseDuration } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { LRUCache } from "lru-cache";
import { ApiProblem } from "../../../http/problem.ts";
import { StoreError } from "../../../store/errors.ts";
import type { Catalog } from "../catalog.ts";
import type { ArtifactContext } from "../context.ts";
import { parseManifest } from "../input/manifest.ts";
import { algorithmOf, isDigest, matchesAny } from "../input/names.ts";
import { keys, read, type Reason, type TagRecord } from "../layout.ts";
import type { PushLeases } from "../maintenance/push-leases.ts";
import { artifactProblem, blobNotFound, hasCode, manifestNotFound } from "../problems.ts";
import type { ReadView } from "../read-view.ts";
import { digestOf, type Uploads } from "../uploads.ts";
import { BlobFill } from "./blob-fill.ts";
import { findMissing, type Missing } from "./completeness.ts";
import { findUpstream, getRemoteName } from "./names.ts";
import { share, withDeadline } from "./sharing.ts";
import { UpstreamClient, type UpstreamResponse } from "./upstream-client.ts";

interface MirrorDeps extends ArtifactContext {
  readonly catalog: Catalog;
  readonly uploads: Uploads;
  readonly pushes: PushLeases;
  readonly stopping: AbortSignal;
}

/** A cached repository. */
export interface Source {
  readonly name: string;
  /** Its name in the upstream. */
  readonly remote: string;
  readonly client: UpstreamClient;
}

/** A client that can get a cached response should not wait long for a newer one. */
const timeouts = { cached: 5_000, uncached: 25_000 };
/** After a failure, cached tags are served without asking for this long. */
const holdOffMilliseconds = 10_000;
/** A tag that the upstream lacks is not requested again for this long, or for `tag_ttl` if that is shorter. */
const missingTagMilliseconds = 10_000;
/** A fill continues after its clients have left, so nothing else limits their number. */
const maxFills = 128;
const unconditional = { ifMatch: undefined, ifNoneMatch: undefined, tag: undefined };
const deletedUpstream: Reason = { rule: "upstreams", detail: "the upstream has deleted it" };

export class Mirror {
  readonly #deps: MirrorDeps;
  /** By registry. */
  readonly #clients = new Map<string, UpstreamClient>();
  readonly #failedAt = new WeakMap<UpstreamClient, number>();
  /** When each tag was last confirmed, by its key. */
  readonly #checkedAt = new LRUCache<string, number>({ max: 10_000 });
  /** When the upstream last responded that it lacks a tag, by the tag's key. */
  readonly #missingAt = new LRUCache<string, number>({ max: 10_000 });
  /** Concurrent pulls share one fetch. */
  readonly #manifests = new Map<string, Promise<void>>();
  readonly #fills = new Map<string, Promise<BlobFill>>();

  constructor(deps: MirrorDeps) {
    this.#deps = deps;
  }

  /**
   * Undefined unless the repository may be fetched. One that was pushed before it got an upstream stays as it is.
   * @throws ApiProblem, StoreError
   */
  async find(view: ReadView, name: string): Promise<Source | undefined> {
    const { settings, config, outOfStep } = this.#deps;
    const options = findUpstream(settings().upstreams, name);
    if (options === undefined) return undefined;
    const repository = await read(view, keys.repository(name));
    if (repository !== undefined && repository.value.isCache !== true) return undefined;
    const remote = getRemoteName(options, name);
    if (!matchesAny(options.repositories ?? ["*"], remote)) {
      throw artifactProblem(
        "repository-not-found",
        `artifacts.upstreams does not list ${remote} for ${options.registry}`,
      );
    }
    // A standby region could not store anything.
    if (config().multiRegion?.mode === "standby" && outOfStep()) return undefined;
    const { network } = config();
    let client = this.#clients.get(options.registry);
    if (client?.hasSettings(options, network) !== true) {
      client?.close();
      client = new UpstreamClient(options, network);
      this.#clients.set(options.registry, client);
    }
    return { name, remote, client };
  }

  /**
   * Fetches a manifest unless the cache has a current one. If that fails, a cached one is served as stale.
   * @param reference a valid tag or digest
   * @returns the digest to serve
   * @throws ApiProblem, StoreError
   */
  async ensureManifest(view: ReadView, source: Source, reference: string): Promise<string> {
    if (!reference.includes(":")) return this.#resolveTag(view, source, reference);
    if ((await view.get(keys.manifest(source.name, reference))) === null) {
      await this.#withFallback(view, source, false, () => this.fetchByDigest(source, reference));
    }
    return reference;
  }

  async #resolveTag(view: ReadView, source: Source, reference: string): Promise<string> {
    const { name, client } = source;
    const key = keys.tag(name, reference);
    const ttl = parseDuration(client.options.tagTtl);
    const getAge = (times: LRUCache<string, number>): number => performance.now() - (times.get(key) ?? -Infinity);
    let cached = (await read(view, key))?.value;
    if (cached === undefined && getAge(this.#missingAt) < Math.min(ttl, missingTagMilliseconds)) {
      throw manifestNotFound(name, `manifest ${reference}`);
    }
    if (cached === undefined || getAge(this.#checkedAt) >= ttl) {
      const fetch = async (): Promise<void> => {
        await this.#fetchManifest(source, reference, cached);
        this.#checkedAt.set(key, performance.now());
      };
      await this.#withFallback(view, source, cached !== undefined, () => share(this.#manifests, key, fetch));
      cached = (await read(view, key))?.value;
    }
    if (cached === undefined) throw manifestNotFound(name, `manifest ${reference}`);
    return this.#chooseImage(view, source, reference, cached);
  }

  /** Until the cache has a moved tag's new image, it serves that only if the upstream delivers the next missing part. */
  async #chooseImage(view: ReadView, source: Source, tag: string, target: TagRecord): Promise<string> {
    const { digest, fallback } = target;
    if (fallback === undefined) return digest;
    const findNext = (): Promise<Missing | undefined> =>
      findMissing({ ...this.#deps, store: view }, source.name, digest, fallback);
    // If the previous image cannot be read, it is no use either.
    const first = await findNext().catch(() => null);
    // If this fails, the next pull repeats it.
    if (first === undefined && !view.isStale) {
      await this.#deps.catalog.dropFallback(source.name, tag, digest).catch(() => undefined);
    }
    if (!first) return digest;
    const fetchNext = async (missing: Missing | undefined): Promise<true> => {
      if (missing?.kind === "manifest") {
        await this.fetchByDigest(source, missing.digest);
        return fetchNext(await findNext());
      }
      if (missing !== undefined) await this.fillBlob(source, missing.digest);
      return true;
    };
    const probe = (): Promise<true> =>
      withDeadline(fetchNext(first), AbortSignal.timeout(timeouts.cached)).catch((error: unknown) => {
        // The tag exists, even if the upstream lacks a part of its image.
        if (error instanceof ApiProblem && !isNotFound(error)) throw error;
        throw source.client.fail(`cannot deliver ${digest}`, error);
      });
    return (await this.#withFallback(view, source, true, probe)) ? digest : fallback;
  }

  /**
   * Fetches a manifest that the cache lacks, or whose content is lost.
   * @throws ApiProblem, StoreError
   */
  async fetchByDigest(source: Source, digest: string): Promise<void> {
    const key = keys.manifest(source.name, digest);
    await share(this.#manifests, key, () => this.#fetchManifest(source, digest, undefined));
  }

  /**
   * Returns a list of tags or referrers from the upstream, and whether more follow. Undefined if the cache must do.
   * @throws ApiProblem
   */
  async list(
    view: ReadView,
    source: Source,
    path: string,
  ): Promise<{ document: Record<string, unknown>; hasMore: boolean } | undefined> {
    const { name, remote, client } = source;
    return this.#withFallback(view, source, (await view.get(keys.repository(name))) !== null, async () => {
      const response = await client.get(remote, path, AbortSignal.timeout(timeouts.uncached));
      if (response === undefined) throw new ApiProblem("not-found", `the upstream has no such list for ${remote}`);
      const document = parseJson((await client.readDocument(response)).toString());
      if (!isMap(document)) throw client.fail("has sent a list that is not valid");
      return { document, hasMore: response.headers["link"] !== undefined };
    });
  }

  /**
   * Returns the size of a blob in the upstream, or undefined if only a download can tell.
   * @throws ApiProblem
   */
  async measureBlob({ remote, client }: Source, digest: string): Promise<number | undefined> {
    const response = await client.head(remote, `blobs/${digest}`, AbortSignal.timeout(timeouts.uncached));
    return response && getLength(response);
  }

  /**
   * Starts to fetch a blob, or joins the running fetch.
   * @throws ApiProblem
   */
  fillBlob(source: Source, digest: string): Promise<BlobFill> {
    const key = keys.link(source.name, digest);
    const running = this.#fills.get(key);
    if (running !== undefined) return running;
    if (this.#fills.size >= maxFills) {
      const headers = { "retry-after": "5" };
      throw new ApiProblem("too-many-requests", `this node is already fetching ${maxFills} blobs`, { headers });
    }
    const fill = this.#startFill(source, digest);
    this.#fills.set(key, fill);
    void fill
      .then(({ stored }) => stored)
      .catch((error: unknown) => {
        this.#noteFailure(source, error);
      })
      .finally(() => this.#fills.delete(key));
    return fill;
  }

  /**
   * Reads a blob without storing it. The last part waits for the digest.
   * @throws ApiProblem
   */
  async *relayBlob({ name, remote, client }: Source, digest: string, size: number): AsyncGenerator<Buffer, void> {
    const response = await client.get(remote, `blobs/${digest}`, this.#deps.stopping);
    if (response === undefined) throw blobNotFound(name, digest);
    if (getLength(response) !== size) {
      await response.body.dump();
      throw client.fail(`has sent wrong content for ${digest}`);
    }
    const hash = createHash(algorithmOf(digest));
    let held: Buffer | undefined;
    for await (const chunk of client.stream(response)) {
      if (held !== undefined) yield held;
      hash.update((held = chunk));
    }
    if (`${algorithmOf(digest)}:${hash.digest("hex")}` !== digest)
      throw client.fail(`has sent wrong content for ${digest}`);
    yield held ?? Buffer.alloc(0);
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  async #startFill({ name, remote, client }: Source, digest: string): Promise<BlobFill> {
    const { uploads, metrics, stopping } = this.#deps;
    const response = await client.get(remote, `blobs/${digest}`, stopping);
    if (response === undefined) throw blobNotFound(name, digest);
    return new BlobFill({ chunks: client.stream(response), length: getLength(response) }, async (body) => {
      try {
        const blob = await uploads.upload(name, body, digest);
        metrics.upstreamFetches.stored.inc();
        return blob;
      } catch (error) {
        response.body.on("error", () => undefined).destroy();
        throw hasCode(error, "invalid-digest") ? client.fail(`has sent wrong content for ${digest}`, error) : error;
      }
    });
  }

  /** @param cached the tag in the cache */
  async #fetchManifest(
    { name, remote, client }: Source,
    reference: string,
    cached: TagRecord | undefined,
  ): Promise<void> {
    const { catalog, metrics, log } = this.#deps;
    const signal = AbortSignal.timeout(cached === undefined ? timeouts.uncached : timeouts.cached);
    const path = `manifests/${reference}`;
    // Docker Hub does not count a HEAD against its pull limit.
    const head = cached === undefined ? undefined : await client.head(remote, path, signal);
    if (head !== undefined && head.headers["docker-content-digest"] === cached?.digest) return;
    const response = await client.get(remote, path, signal, cached !== undefined);
    if (response === undefined) {
      if (cached !== undefined && client.options.keepDeletedTags) return;
      // An outage must not bring back a tag that the upstream has deleted.
      if (cached !== undefined) {
        await catalog.deleteTag(name, { ...unconditional, tag: reference }, deletedUpstream);
        const { rule, detail: reason } = deletedUpstream;
        log.info({ repository: name, tag: reference, digest: cached.digest, rule, reason }, "a tag has expired");
      }
      if (!isDigest(reference)) this.#missingAt.set(keys.tag(name, reference), performance.now());
      throw manifestNotFound(name, `manifest ${reference}`);
    }
    const bytes = await client.readDocument(response);
    const claimed = [reference, response.headers["docker-content-digest"]].find(isDigest);
    const digest = await digestOf([bytes], algorithmOf(claimed));
    if (digest !== (claimed ?? digest)) throw client.fail(`has sent wrong content for ${claimed}`);
    const manifest = parseManifest(bytes, response.headers["content-type"]?.toString());
    const tags = isDigest(reference) ? [] : [reference];
    const push = { bytes, manifest, digest, tags, condition: unconditional, author: null, isCache: true } as const;
    const fallback = cached && (await this.#findFallback(name, cached));
    await this.#deps.pushes.hold(name, () => catalog.push(name, { ...push, fallback }));
    metrics.upstreamFetches.stored.inc();
  }

  /** Returns the newest image of a tag that clients could pull. The tag may move again before its image is cached. */
  async #findFallback(name: string, { digest, fallback }: TagRecord): Promise<string> {
    if (fallback === undefined) return digest;
    const missing = await findMissing(this.#deps, name, digest, fallback).catch(() => undefined);
    return missing === undefined ? digest : fallback;
  }

  /** @returns undefined if the cache must do; the response is then marked as stale */
  async #withFallback<Result>(
    view: ReadView,
    source: Source,
    isCached: boolean,
    fetch: () => Promise<Result>,
  ): Promise<Result | undefined> {
    const isFailing = performance.now() - (this.#failedAt.get(source.client) ?? -Infinity) < holdOffMilliseconds;
    try {
      if (!isCached || !(isFailing || view.isStale)) return await fetch();
    } catch (error) {
      const isExpected = error instanceof ApiProblem || error instanceof StoreError;
      this.#noteFailure(source, error);
      if (!isCached || !isExpected || isNotFound(error)) throw error;
    }
    view.markOutdated();
    return undefined;
  }

  #noteFailure({ name, client }: Source, error: unknown): void {
    if (isNotFound(error)) return;
    const { metrics, log } = this.#deps;
    metrics.upstreamFetches.failed.inc();
    log.warn({ err: error, repository: name }, "fetching from an upstream failed");
    if (hasCode(error, "upstream-unavailable")) this.#failedAt.set(client, performance.now());
  }
}

function isNotFound(error: unknown): boolean {
  return hasCode(error, "manifest-not-found", "blob-not-found", "not-found");
}

function getLength({ headers }: UpstreamResponse): number | undefined {
  return headers["content-length"] === undefined ? undefined : Number(headers["content-length"]);
}
