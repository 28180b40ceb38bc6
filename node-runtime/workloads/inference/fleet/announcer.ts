/** Announces this node's backends in the store, under a lease that expires when the node goes down. */
import * as z from "zod";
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
  api: z.enum(["ollama", "openai"]).default("ollama"),
  via: z.enum(["direct", "node"]),
  node_url: z.string(),
  tier: z.number().default(1),
  weight: z.number(),
  max_concurrent: z.number(),
  version: z.string().nullable(),
  healthy: z.boolean(),
  reason: z.string().nullable(),
  crash: z.string().optional(),
  unlisted_since: z.number().optional(),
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
  stream_usage: z.boolean().optional(),
  output_limit_field: z.enum(["max_tokens", "max_completion_tokens", "none"]).optional(),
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

function serializeAnnouncement(backend: AnnouncedBackend, leaving: boolean): string {
  const { runners } = backend;
  const record: AnnouncementRecord = {
    ...backend,
    node_id: backend.nodeId,
    node_url: backend.nodeUrl,
    max_concurrent: backend.maxConcurrent,
    unlisted_since: backend.unlistedSince,
    stream_usage: backend.streamUsage,
    output_limit_field: backend.outputLimitField,
    models: backend.models.map(({ loaded, ...copy }) => ({
      ...copy,
      size: copy.sizeBytes,
      modified_at: copy.modifiedAt,
      loaded: loaded && {
        ...loaded,
        size_vram: loaded.sizeVramBytes,
        size: loaded.sizeBytes,
        expires_at: loaded.expiresAt,
      },
    })),
    offers_blocks: backend.api === "ollama" ? backend.offersBlocks : undefined,
    runners: runners && { loading: runners.loading, load_options: runners.loadOptions },
    leaving: leaving || undefined,
  };
  // The schema drops the fields that are not announced.
  return JSON.stringify(announcementSchema.parse(record));
}

/** Returns undefined for an invalid record, which another release may have written. */
export function parseAnnouncement(text: string): Announcement | undefined {
  const { data } = announcementSchema.safeParse(parseJson(text));
  if (data === undefined) return undefined;
  const {
    node_id,
    node_url,
    max_concurrent,
    unlisted_since,
    offers_blocks,
    runners,
    leaving = false,
    ...others
  } = data;
  const { stream_usage, output_limit_field, ...rest } = others;
  const backend: AnnouncedBackend = {
    ...rest,
    id: `${node_id}/${data.name}`,
    nodeId: node_id,
    nodeUrl: node_url,
    maxConcurrent: max_concurrent,
    models: data.models.map(toModelCopy),
    offersBlocks: offers_blocks ?? false,
    ...(unlisted_since !== undefined && { unlistedSince: unlisted_since }),
    ...(stream_usage !== undefined && { streamUsage: stream_usage }),
    ...(output_limit_field !== undefined && { outputLimitField: output_limit_field }),
    ...(runners && { runners: { loading: runners.loading, loadOptions: runners.load_options } }),
  };
  return { backend, leaving };
}

function toModelCopy({ size, modified_at, loaded, ...rest }: AnnouncementRecord["models"][number]): ModelCopy {
  const copy = { ...rest, sizeBytes: size, modifiedAt: modified_at, loaded: null };
  if (loaded === null) return copy;
  const { size_vram: sizeVramBytes, size: sizeBytes, expires_at: expiresAt, ...extra } = loaded;
  return { ...copy, loaded: { sizeVramBytes, sizeBytes, expiresAt, ...extra } };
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

export function createAnnouncer(
  options: Pick<FleetOptions, "rawStore" | "log" | "now" | "leaseMilliseconds">,
  backends: () => readonly AnnouncedBackend[],
): LeasePublisher {
  return new LeasePublisher({
    ...options,
    store: options.rawStore,
    messages,
    ttlMilliseconds: options.leaseMilliseconds ?? 15_000,
    getValues: (leaving) =>
      new Map(backends().map((backend) => [backendsPrefix + backend.id, serializeAnnouncement(backend, leaving)])),
    canDefer: (value, published, age) =>
      age < expiryRefreshMilliseconds && withoutExpiry(value) === withoutExpiry(published),
  });
}
