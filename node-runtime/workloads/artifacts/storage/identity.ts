/** What the store records about its block storage, and the marker by which the storage says whose it is. */
import type { NodeConfig } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import * as z from "zod";
import type { BucketLocation } from "../layout.ts";

const markerSchema = z.object({
  /** The `id` of a `StorageRecord`. */
  id: z.string(),
  /** When a restored cluster adopted this directory, by the host's clock and in revisions (`maintenance/orphans.ts`). */
  inherited: z.object({ at: z.number(), revision: z.number() }).optional(),
});
export type Marker = z.output<typeof markerSchema>;

/** A bucket or a directory. */
export interface MarkedStorage {
  readMarker(): Promise<string | undefined>;
  writeMarker(text: string): Promise<void>;
}

/** A corrupted marker proves nothing, so it counts as absent. */
export async function readMarker(storage: MarkedStorage): Promise<Marker | undefined> {
  return markerSchema.safeParse(parseJson((await storage.readMarker()) ?? "")).data;
}

export function writeMarker(storage: MarkedStorage, marker: Marker): Promise<void> {
  return storage.writeMarker(JSON.stringify(marker));
}

/** Undefined with the backend filesystem. */
export function getBucketLocation({ artifacts: { storage } }: NodeConfig): BucketLocation | undefined {
  const { bucket = "", prefix, region, pathStyle, endpoint } = storage.s3;
  if (storage.backend !== "s3") return undefined;
  return { bucket, prefix, region, pathStyle, ...(endpoint !== undefined && { endpoint }) };
}

/** Two locations are the same if their descriptions are. */
export function describeLocation(location: Pick<BucketLocation, "bucket" | "prefix" | "endpoint"> | undefined): string {
  if (location === undefined) return "the backend filesystem";
  const { bucket, prefix, endpoint } = location;
  return `s3://${bucket}/${prefix}${endpoint === undefined ? "" : ` at ${endpoint}`}`;
}
