/** Announces this node's backends in the store while the node is up, under a lease, which ends by itself when the node does. */
import type { Logger } from "pino";
import { z } from "zod";
import { KeptLease } from "../../../cluster/kept-lease.ts";
import { parseJson } from "../../../common/calls.ts";
import { Loop } from "../../../common/loop.ts";
import type { LeaseId, Operation, Store } from "../../../store/store.ts";
import type { AnnouncedBackend } from "../types.ts";

// `inference/backends/<node id>/<name>`: a backend as its node announces it, as JSON.

export const backendsPrefix = "inference/backends/";
export const drainsPrefix = "inference/drains/";

const record = z.object({
  node_id: z.string(),
  name: z.string(),
  url: z.string(),
  via: z.enum(["direct", "node"]),
  node_url: z.string(),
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
      loaded: z.object({ size_vram: z.number(), size: z.number(), expires_at: z.string() }).nullable(),
    }),
  ),
  offers_blocks: z.boolean(),
  runners: z.object({ loading: z.boolean(), load_options: z.record(z.string(), z.string()) }).optional(),
  /** Said last of all by a node that goes on purpose; one that fails can't. */
  leaving: z.boolean().optional(),
});

type AnnouncementRecord = z.output<typeof record>;

/** What is announced, and whether its node goes on purpose. */
export interface Announcement {
  backend: AnnouncedBackend;
  leaving: boolean;
}

function writeAnnouncement(backend: AnnouncedBackend, leaving = false): string {
  const { runners } = backend;
  const body: AnnouncementRecord = {
    node_id: backend.nodeId,
    name: backend.name,
    url: backend.url,
    via: backend.via,
    node_url: backend.nodeUrl,
    weight: backend.weight,
    max_concurrent: backend.maxConcurrent,
    version: backend.version,
    healthy: backend.healthy,
    reason: backend.reason,
    models: backend.models.map(({ name, digest, sizeBytes, modifiedAt, details, loaded }) => ({
      name,
      digest,
      size: sizeBytes,
      modified_at: modifiedAt,
      details,
      loaded:
        loaded === null
          ? null
          : { size_vram: loaded.sizeVramBytes, size: loaded.sizeBytes, expires_at: loaded.expiresAt },
    })),
    offers_blocks: backend.offersBlocks,
    ...(runners === undefined ? {} : { runners: { loading: runners.loading, load_options: runners.loadOptions } }),
    ...(leaving ? { leaving } : {}),
  };
  return JSON.stringify(body);
}

/** Undefined for text that is none, which another release may have written. */
export function readAnnouncement(text: string): Announcement | undefined {
  const { data } = record.safeParse(parseJson(text));
  if (data === undefined) return undefined;
  const { runners } = data;
  return {
    leaving: data.leaving ?? false,
    backend: {
      id: `${data.node_id}/${data.name}`,
      nodeId: data.node_id,
      name: data.name,
      url: data.url,
      via: data.via,
      nodeUrl: data.node_url,
      weight: data.weight,
      maxConcurrent: data.max_concurrent,
      version: data.version,
      healthy: data.healthy,
      reason: data.reason,
      models: data.models.map(({ name, digest, size, modified_at: modifiedAt, details, loaded }) => ({
        name,
        digest,
        sizeBytes: size,
        modifiedAt,
        details,
        loaded:
          loaded === null
            ? null
            : { sizeVramBytes: loaded.size_vram, sizeBytes: loaded.size, expiresAt: loaded.expires_at },
      })),
      offersBlocks: data.offers_blocks,
      ...(runners === undefined ? {} : { runners: { loading: runners.loading, loadOptions: runners.load_options } }),
    },
  };
}

/** Equal for announcements that differ in nothing but when loaded models will be unloaded: each request moves that. */
function substanceOf(text: string): string {
  return text.replace(/"expires_at":"[^"]*"/g, "");
}

const defaultTtlMilliseconds = 15_000;
/** When loaded models will be unloaded changes with each request, and is written no more often than this. */
const freshnessMilliseconds = 60_000;

interface AnnouncerOptions {
  store: Pick<Store, "grantLease" | "keepAliveLease" | "revokeLease" | "txn">;
  /** What there is to announce now. */
  backends: () => readonly AnnouncedBackend[];
  now: () => number;
  log: Pick<Logger, "warn" | "info">;
  /** How long others take the node for up after it has gone silent. Default 15 s. */
  ttlMilliseconds?: number;
}

export class Announcer {
  readonly #options: AnnouncerOptions;
  readonly #ttl: number;
  #loop: Loop | undefined;
  readonly #lease: KeptLease;
  readonly #written = new Map<string, { text: string; at: number }>();

  constructor(options: AnnouncerOptions) {
    this.#options = options;
    this.#ttl = options.ttlMilliseconds ?? defaultTtlMilliseconds;
    const { store, log } = options;
    const onLost = (): void => {
      log.warn(
        "the lease of the announced model servers had ended: the node was cut off or stuck for longer than it lasts",
      );
    };
    this.#lease = new KeptLease({ store, ttlMilliseconds: this.#ttl, onLost });
  }

  start(): void {
    const { log } = this.#options;
    this.#loop ??= new Loop({
      round: () => this.#round(),
      onError: (error, row) => {
        if (row === 1) log.warn({ err: error }, "model servers can't be announced; other nodes go by what they know");
      },
    });
  }

  /** Says what has changed now, instead of at the next beat. */
  refresh(): void {
    this.#loop?.wake();
  }

  /** Says that the node goes on purpose, and takes everything back. */
  async withdraw(): Promise<void> {
    await this.#loop?.close();
    this.#loop = undefined;
    const ids = [...this.#written.keys()];
    this.#written.clear();
    const { backends, log } = this.#options;
    try {
      await this.#lease.release(async (lease) => {
        const leaving = backends().filter(({ id }) => ids.includes(id));
        await this.#write(leaving.map((backend) => put(backend.id, writeAnnouncement(backend, true), lease)));
      });
    } catch (error) {
      log.info({ err: error }, "the lease of the announced model servers was left to end");
    }
  }

  async #round(): Promise<number> {
    const { id: lease, isNew } = await this.#lease.keep();
    if (isNew) this.#written.clear();
    const now = this.#options.now();
    const texts = new Map(this.#options.backends().map((backend) => [backend.id, writeAnnouncement(backend)]));
    const stale = [...texts].filter(([id, text]) => this.#isStale(id, text, now));
    const gone = [...this.#written.keys()].filter((id) => !texts.has(id));
    await this.#write([
      ...stale.map(([id, text]) => put(id, text, lease)),
      ...gone.map((id): Operation => ({ operation: "delete", key: backendsPrefix + id })),
    ]);
    for (const [id, text] of stale) this.#written.set(id, { text, at: now });
    for (const id of gone) this.#written.delete(id);
    return this.#ttl / 3;
  }

  #isStale(id: string, text: string, now: number): boolean {
    const written = this.#written.get(id);
    if (written === undefined) return true;
    if (text === written.text) return false;
    return now - written.at >= freshnessMilliseconds || substanceOf(text) !== substanceOf(written.text);
  }

  /** One transaction each: together they may be larger than one may be. */
  async #write(operations: readonly Operation[]): Promise<void> {
    for (const operation of operations) await this.#options.store.txn({ then: [operation] });
  }
}

function put(id: string, value: string, lease: LeaseId): Operation {
  return { operation: "put", key: backendsPrefix + id, value, lease };
}
