/** Schemas of the per-node JSON records in the store. */
import { redundancyReport } from "@quorumkit/schema/internal/redundancy.ts";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

/** `cluster/nodes/<node id>`: exists while the node is up. */
export const presenceRecord = z.object({
  node_id: z.string(),
  name: z.string(),
  role: z.enum(["member", "gateway"]),
  /** The advertised `host:port` of the API. */
  address: z.string(),
  /** libp2p peer id, or null if the p2p host is disabled. */
  peer_id: z.string().nullable(),
  p2p_addresses: z.array(z.string()),
  /** etcd member id in decimal, or null for a gateway. */
  member_id: z.string().nullable(),
  region: z.string().nullable(),
  zone: z.string().nullable(),
  rack: z.string().nullable(),
  labels: z.record(z.string(), z.string()),
  version: z.string(),
  /** Of the workload's shared data. */
  format_version: z.int().optional(),
  started_at: z.string(),
  ready: z.boolean(),
  redundancy: redundancyReport.optional(),
  /** The credentials that it accepts and presents, by kind, as non-secret names. Earlier releases omit this. */
  keys: z.record(z.string(), z.object({ accepts: z.array(z.string()), shows: z.string() })).optional(),
  /** What self-healing has found on the node, such as `slow` or `memory`. */
  problems: z.array(z.string()).optional(),
  /** The node has been notified of an upcoming stop but has not begun to shut down. */
  stopping: z.boolean().optional(),
  /** Set in the last write of a graceful shutdown. A crashed node cannot set it. */
  leaving: z.boolean().optional(),
});

export type PresenceRecord = z.output<typeof presenceRecord>;

/** `cluster/admitted/<node id>`: a node that may join although no config lists it. */
export const admissionRecord = z.object({
  node_id: z.string(),
  /** The `host:port` at which its peers will reach it. */
  address: z.string(),
  role: z.enum(["member", "gateway"]),
  admitted_at: z.string(),
  /** The node to remove as soon as this one is a voter. */
  replaces: z.string().nullable(),
});

export type AdmissionRecord = z.output<typeof admissionRecord>;

/** Parses a record. Returns undefined for an invalid one, which another release may have written. */
export function parseRecord<Schema extends z.ZodType>(schema: Schema, text: string): z.output<Schema> | undefined {
  return schema.safeParse(parseJson(text)).data;
}
