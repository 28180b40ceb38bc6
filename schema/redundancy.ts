/** What a member reports about the workload's data outside the Raft log. Nodes, the provider and the CLI share it. */
import * as z from "zod";

export interface Redundancy {
  /** Copies that this member should hold and does not. Null if it does not know yet, which counts as missing. */
  readonly missingCopies: number | null;
  /** False while the workload cannot complete writes. A full store or a standby region still counts as true. */
  readonly acceptsWrites: boolean;
  /**
   * What is wrong, for the operator. On its own it degrades the health but blocks nothing, which suits a problem that waiting
   * does not solve, such as data that no member has.
   */
  readonly reason?: string | undefined;
  /** Set only while the member checks or copies data, and grows as it does. */
  readonly progress?: number | undefined;
}

export const unknownRedundancy: Redundancy = { missingCopies: null, acceptsWrites: true };

/** The form in API responses and presence records. */
export const redundancyReport = z.object({
  missing_copies: z.number().nullable().describe("Copies that the member should hold and does not. Null if unknown"),
  accepts_writes: z.boolean(),
  reason: z.string().optional(),
  progress: z.number().optional().describe("Grows while the member checks or copies data"),
});

export function toRedundancyReport(redundancy: Redundancy | undefined): z.input<typeof redundancyReport> | undefined {
  if (redundancy === undefined) return undefined;
  const { missingCopies, acceptsWrites, ...rest } = redundancy;
  return { missing_copies: missingCopies, accepts_writes: acceptsWrites, ...rest };
}

/** There is no report if all of the workload's data is in the Raft log, or if the member runs 0.2.0 or earlier. */
export function parseRedundancy(report: unknown): { redundancy?: Redundancy } {
  if (report === undefined) return {};
  const { data } = redundancyReport.safeParse(report);
  if (data === undefined) return { redundancy: unknownRedundancy };
  const { missing_copies: missingCopies, accepts_writes: acceptsWrites, ...rest } = data;
  return { redundancy: { missingCopies, acceptsWrites, ...rest } };
}

export function hasAllCopies(redundancy: Redundancy | undefined): boolean {
  return redundancy === undefined || redundancy.missingCopies === 0;
}

/** Says what a member still has to do before the others can rely on it. Undefined if it has caught up. */
export function describeBacklog(id: string, redundancy: Redundancy | undefined): string | undefined {
  if (redundancy === undefined) return undefined;
  const { missingCopies, acceptsWrites, reason } = redundancy;
  const detail = reason === undefined ? "" : ` (${reason})`;
  if (missingCopies === null) return `${id} has not confirmed its copies yet${detail}`;
  if (missingCopies > 0) return `${id} is missing ${missingCopies} ${missingCopies === 1 ? "copy" : "copies"}${detail}`;
  return acceptsWrites ? undefined : `${id} does not accept writes${detail}`;
}

/** Like {@link describeBacklog}, but also reports problems that waiting does not solve. */
export function describeRedundancyProblem(id: string, redundancy: Redundancy | undefined): string | undefined {
  const reason = redundancy?.reason;
  return describeBacklog(id, redundancy) ?? (reason === undefined ? undefined : `${id}: ${reason}`);
}

/** Returns counters that grow while members catch up, for waits that time out only without progress. */
export function measureCatchUp(
  members: readonly { readonly id: string; readonly redundancy?: Redundancy | undefined }[],
): Record<string, number> {
  const counters: Record<string, number> = {};
  for (const { id, redundancy } of members) {
    if (redundancy === undefined) continue;
    if (redundancy.missingCopies) counters[`${id} backlog`] = -redundancy.missingCopies;
    if (redundancy.progress !== undefined) counters[`${id} copying`] = redundancy.progress;
  }
  return counters;
}

/** How long a member may catch up or drain without progress. */
export const catchUpStallMilliseconds = 180_000;

/** Copies of each shard or block, unless the spec sets a number or the cluster has fewer members. */
export const defaultReplicationFactor = 3;
