/** Reports whether a region in standby mode has a primary and regional failover. Ready members imply neither. */
import { regionStatusSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import type { z } from "zod";
import { type ClusterNode, createSignedSender, getErrorDetail } from "../cluster/node-api.ts";
import { poll } from "../core/requests.ts";

const statusSchema = regionStatusSchema.pick({
  region: true,
  reason: true,
  witnessed: true,
  primary: true,
  failover_armed: true,
});

/** The status, or the reason why no member reported it. */
type RegionStatus = z.output<typeof statusSchema> | string;

const requestTimeoutMs = 5_000;

export async function readRegion(
  { cluster, joinToken }: { cluster: string; joinToken: string },
  nodes: readonly ClusterNode[],
  signal: AbortSignal,
): Promise<RegionStatus> {
  const send = createSignedSender(cluster, joinToken);
  const request = { method: "GET", path: "/api/v1/regions/status" } as const;
  let reason = "";
  for (const node of nodes) {
    try {
      const { status, body } = await send({ ...node, limit: requestTimeoutMs }, request, signal);
      const parsed = statusSchema.safeParse(body);
      if (parsed.success) return parsed.data;
      reason = getErrorDetail(body) ?? `status ${status}`;
    } catch (error) {
      signal.throwIfAborted();
      reason = (error as Error).message;
    }
  }
  return reason;
}

/** Waits for a primary. If the witnesses respond, it also waits for the failover, which is then about to be armed. */
export async function waitForRegion(
  read: () => Promise<RegionStatus>,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<RegionStatus> {
  const isSettled = (status: RegionStatus): boolean =>
    typeof status !== "string" && status.primary !== null && (status.failover_armed || !status.witnessed);
  return (await poll(read, isSettled, timeoutMs, signal)).seen;
}

/** Returns a warning, or undefined if the region knows the primary and the failover is armed. */
export function describeRegion(status: RegionStatus): string | undefined {
  const check = "Check it with quorumkit regions status";
  if (typeof status === "string") return `it is unknown whether this region serves requests: ${status}. ${check}`;
  const { region, primary, reason, failover_armed: armed } = status;
  if (primary === null)
    return `${region} rejects all reads and writes, because it knows of no primary region: ${reason ?? "it is starting"}`;
  if (armed) return reason === null ? undefined : `${region} reports a problem: ${reason}. ${check}`;
  return (
    `${primary.region} accepts writes, but there is no regional failover yet: if that region is lost, the cluster stops. ` +
    `The failover is armed automatically once all three regions are deployed and reach each other. ${check}`
  );
}
