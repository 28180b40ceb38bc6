/** Announces this node's backends in the store, under a lease that expires when the node goes down. */
import { z } from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { LeasePublisher } from "../../../cluster/lease-publisher.ts";
import type { AnnouncedBackend, ModelCopy } from "../types.ts";
import type { FleetOptions } from "./fleet.ts";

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

function serializeAnnouncement(backend: AnnouncedBackend, leaving: boolean): string {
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

/** Minimum interval between writes if only the expiry times of loaded models have changed. */
const expiryRefreshMilliseconds = 60_000;

const messages = {
  expired:
    "the lease of the announced model servers expired: the node was partitioned or stalled for longer than its TTL",
  publishFailed: "cannot announce the model servers; other nodes use the last known state",
  revokeFailed: "cannot revoke the lease of the announced model servers; it will expire",
};

export function createAnnouncer(options: FleetOptions, backends: () => readonly AnnouncedBackend[]): LeasePublisher {
  return new LeasePublisher({
    ...options,
    messages,
    ttlMilliseconds: options.leaseMilliseconds ?? 15_000,
    getValues: (leaving) =>
      new Map(backends().map((backend) => [backendsPrefix + backend.id, serializeAnnouncement(backend, leaving)])),
    canDefer: (value, published, age) =>
      age < expiryRefreshMilliseconds && withoutExpiry(value) === withoutExpiry(published),
  });
}
