/** Announces this node's backends in the store, under a lease that expires when the node goes down. */
import type { Logger } from "pino";
import { z } from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { RenewableLease } from "../../../cluster/renewable-lease.ts";
import { Loop } from "../../../common/loop.ts";
import type { LeaseId, Operation, Store } from "../../../store/store.ts";
import type { AnnouncedBackend, ModelCopy } from "../types.ts";

// `inference/backends/<node id>/<name>` holds a backend's announcement as JSON.

export const backendsPrefix = "inference/backends/";
export const drainsPrefix = "inference/drains/";

const extraSchema = z.record(z.string(), z.unknown()).exactOptional();

const announcementSchema = z.object({
  node_id: z.string(),
  name: z.string(),
  url: z.string(),
  api: z.enum(["ollama", "openai"]).optional(),
  via: z.enum(["direct", "node"]),
  node_url: z.string(),
  tier: z.number().optional(),
  weight: z.number(),
  max_concurrent: z.number(),
  version: z.string().nullable(),
  healthy: z.boolean(),
  reason: z.string().nullable(),
  models: z.array(
    z.object({
      name: z.string(),
      digest: z.string(),
      size: z.number(),
      modified_at: z.string(),
      details: z.record(z.string(), z.unknown()),
      loaded: z
        .object({ size_vram: z.number(), size: z.number(), expires_at: z.string(), extra: extraSchema })
        .nullable(),
      extra: extraSchema,
    }),
  ),
  filter: z.object({ include: z.array(z.string()).readonly(), exclude: z.array(z.string()).readonly() }).optional(),
  gpu: z.boolean().optional(),
  /**
   * Omitted for a backend that is not an Ollama. Releases without `api` require the field, so they ignore such a backend
   * instead of managing its models.
   */
  offers_blocks: z.boolean().optional(),
  runners: z.object({ loading: z.boolean(), load_options: z.record(z.string(), z.string()) }).optional(),
  /** Set in the last write of a graceful shutdown. A crashed node cannot set it. */
  leaving: z.boolean().optional(),
});

type AnnouncementRecord = z.output<typeof announcementSchema>;

export interface Announcement {
  backend: AnnouncedBackend;
  leaving: boolean;
}

function withExtra(extra: ModelCopy["extra"]): Pick<ModelCopy, "extra"> {
  return extra === undefined ? {} : { extra };
}

function serializeAnnouncement(backend: AnnouncedBackend, leaving = false): string {
  const { runners } = backend;
  const body: AnnouncementRecord = {
    node_id: backend.nodeId,
    name: backend.name,
    url: backend.url,
    api: backend.api,
    via: backend.via,
    node_url: backend.nodeUrl,
    tier: backend.tier,
    weight: backend.weight,
    max_concurrent: backend.maxConcurrent,
    version: backend.version,
    healthy: backend.healthy,
    reason: backend.reason,
    models: backend.models.map(({ name, digest, sizeBytes, modifiedAt, details, loaded, extra }) => ({
      name,
      digest,
      size: sizeBytes,
      modified_at: modifiedAt,
      details,
      loaded:
        loaded === null
          ? null
          : {
              size_vram: loaded.sizeVramBytes,
              size: loaded.sizeBytes,
              expires_at: loaded.expiresAt,
              ...withExtra(loaded.extra),
            },
      ...withExtra(extra),
    })),
    filter: backend.filter,
    gpu: backend.gpu,
    offers_blocks: backend.api === "ollama" ? backend.offersBlocks : undefined,
    ...(runners === undefined ? {} : { runners: { loading: runners.loading, load_options: runners.loadOptions } }),
    ...(leaving ? { leaving } : {}),
  };
  return JSON.stringify(body);
}

/** Returns undefined for an invalid record, which another release may have written. */
export function parseAnnouncement(text: string): Announcement | undefined {
  const { data } = announcementSchema.safeParse(parseJson(text));
  if (data === undefined) return undefined;
  const { runners } = data;
  return {
    leaving: data.leaving ?? false,
    backend: {
      id: `${data.node_id}/${data.name}`,
      nodeId: data.node_id,
      name: data.name,
      url: data.url,
      api: data.api ?? "ollama",
      via: data.via,
      nodeUrl: data.node_url,
      tier: data.tier ?? 1,
      weight: data.weight,
      maxConcurrent: data.max_concurrent,
      version: data.version,
      healthy: data.healthy,
      reason: data.reason,
      models: data.models.map(({ name, digest, size, modified_at: modifiedAt, details, loaded, extra }) => ({
        name,
        digest,
        sizeBytes: size,
        modifiedAt,
        details,
        loaded:
          loaded === null
            ? null
            : {
                sizeVramBytes: loaded.size_vram,
                sizeBytes: loaded.size,
                expiresAt: loaded.expires_at,
                ...withExtra(loaded.extra),
              },
        ...withExtra(extra),
      })),
      ...(data.filter === undefined ? {} : { filter: data.filter }),
      ...(data.gpu === undefined ? {} : { gpu: data.gpu }),
      offersBlocks: data.offers_blocks ?? false,
      ...(runners === undefined ? {} : { runners: { loading: runners.loading, loadOptions: runners.load_options } }),
    },
  };
}

/** Strips the expiry times of loaded models, which change with every request. */
function withoutExpiry(text: string): string {
  return text.replace(/"expires_at":"[^"]*"/g, "");
}

const defaultTtlMilliseconds = 15_000;
/** Minimum interval between writes if only the expiry times of loaded models have changed. */
const expiryRefreshMilliseconds = 60_000;

interface AnnouncerOptions {
  store: Pick<Store, "grantLease" | "keepAliveLease" | "revokeLease" | "txn">;
  backends: () => readonly AnnouncedBackend[];
  now: () => number;
  log: Pick<Logger, "warn" | "info">;
  /** How long other nodes consider this node up after its last renewal. Default 15 s. */
  ttlMilliseconds?: number;
}

export class Announcer {
  readonly #options: AnnouncerOptions;
  readonly #ttl: number;
  #loop: Loop | undefined;
  #flushed: PromiseWithResolvers<undefined> | undefined;
  readonly #lease: RenewableLease;
  readonly #written = new Map<string, { text: string; at: number }>();

  constructor(options: AnnouncerOptions) {
    this.#options = options;
    this.#ttl = options.ttlMilliseconds ?? defaultTtlMilliseconds;
    const { store, log } = options;
    const onLost = (): void => {
      log.warn(
        "the lease of the announced model servers expired: the node was partitioned or stalled for longer than its TTL",
      );
    };
    this.#lease = new RenewableLease({ store, ttlMilliseconds: this.#ttl, onLost });
  }

  start(): void {
    const { log } = this.#options;
    this.#loop ??= new Loop({
      round: () => this.#round(),
      onError: (error, consecutiveFailures) => {
        if (consecutiveFailures === 1)
          log.warn({ err: error }, "cannot announce the model servers; other nodes use the last known state");
      },
    });
  }

  /** Announces changes now rather than at the next renewal. */
  refresh(): void {
    this.#loop?.wake();
  }

  /** Like {@link refresh}, and resolves after the write. It stays pending if the write fails. */
  flush(): Promise<void> {
    this.#flushed ??= Promise.withResolvers();
    this.refresh();
    return this.#flushed.promise;
  }

  /** Marks the backends as leaving, then removes the announcements. */
  async withdraw(): Promise<void> {
    await this.#loop?.close();
    this.#loop = undefined;
    const ids = [...this.#written.keys()];
    this.#written.clear();
    const { backends, log } = this.#options;
    try {
      await this.#lease.release(async (lease) => {
        const leaving = backends().filter(({ id }) => ids.includes(id));
        await this.#write(leaving.map((backend) => put(backend.id, serializeAnnouncement(backend, true), lease)));
      });
    } catch (error) {
      log.info({ err: error }, "cannot revoke the lease of the announced model servers; it will expire");
    }
  }

  async #round(): Promise<number> {
    const { id: lease, isNew } = await this.#lease.renew();
    if (isNew) this.#written.clear();
    const flushed = this.#flushed;
    this.#flushed = undefined;
    const now = this.#options.now();
    const texts = new Map(this.#options.backends().map((backend) => [backend.id, serializeAnnouncement(backend)]));
    const stale = [...texts].filter(([id, text]) => this.#isStale(id, text, now));
    const gone = [...this.#written.keys()].filter((id) => !texts.has(id));
    await this.#write([
      ...stale.map(([id, text]) => put(id, text, lease)),
      ...gone.map((id): Operation => ({ operation: "delete", key: backendsPrefix + id })),
    ]);
    for (const [id, text] of stale) this.#written.set(id, { text, at: now });
    for (const id of gone) this.#written.delete(id);
    flushed?.resolve(undefined);
    return this.#ttl / 3;
  }

  #isStale(id: string, text: string, now: number): boolean {
    const written = this.#written.get(id);
    if (written === undefined) return true;
    if (text === written.text) return false;
    return now - written.at >= expiryRefreshMilliseconds || withoutExpiry(text) !== withoutExpiry(written.text);
  }

  /** Uses one transaction per operation, because together they may exceed the size limit. */
  async #write(operations: readonly Operation[]): Promise<void> {
    for (const operation of operations) await this.#options.store.txn({ then: [operation] });
  }
}

function put(id: string, value: string, lease: LeaseId): Operation {
  return { operation: "put", key: backendsPrefix + id, value, lease };
}
