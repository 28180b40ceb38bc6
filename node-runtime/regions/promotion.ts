/** Decides which region may become the primary, and with which record. Pure. */
import { formatDuration } from "@quorumkit/schema";
import { comparePositions, type Position, type PrimaryRecord, type RegionStatus } from "./schemas.ts";
import type { RegionSettings } from "./settings.ts";

/** More revisions than a primary commits between its last renewal and its failure. */
const revisionMargin = 1_000_000_000;

/**
 * Returns the record that names a region as the next primary. `known` has the regions' positions, in case the record was
 * lost.
 */
export function nextRecord(
  before: PrimaryRecord | null,
  { region, life, position }: Pick<RegionStatus, "region" | "life" | "position">,
  { lease, known = [] }: { lease: number; known?: readonly (Position | null)[] },
): PrimaryRecord {
  const earlier = [before, position, ...known].filter((each) => each !== null);
  return {
    epoch: Math.max(0, ...earlier.map(({ epoch }) => epoch)) + 1,
    region,
    life,
    revision: 0,
    beat: position?.beat ?? 0,
    lease_ms: lease,
    shift: Math.max(0, ...earlier.map(({ shift, revision }) => shift + revision)) + revisionMargin,
  };
}

/** Returns the milliseconds of writes that a replica lacks, by the primary's clock; null if unknown. */
export function estimateLoss(record: PrimaryRecord | null, position: Position | null): number | null {
  return record === null || position === null ? null : Math.max(0, record.beat - position.beat);
}

/** Returns why this region should not replace a failed primary, or undefined if it should. */
export function findPromotionBlocker(
  record: PrimaryRecord | null,
  own: Position | null,
  others: readonly RegionStatus[],
  { region, regions, rpo }: Pick<RegionSettings, "region" | "regions" | "rpo">,
): string | undefined {
  if (record === null) return "the witnesses have no record of a primary, so it is unknown which copy is the newest";
  const loss = estimateLoss(record, own);
  if (own === null || loss === null) return `${region} has no complete copy`;
  const rank = (name: string) => regions.findIndex((each) => each.name === name);
  // A region that cannot reach the witnesses cannot be promoted. Its extra writes are later saved as unreplicated.
  const better = others.find(
    ({ region: name, position, witnessed }) =>
      witnessed && position !== null && (comparePositions(position, own) || rank(region) - rank(name)) > 0,
  );
  if (loss > rpo) {
    const behind = formatDuration(Math.ceil(loss / 1000) * 1000);
    return `the copy of ${region} is ${behind} behind, more than rpo_target allows (${formatDuration(rpo)})`;
  }
  return better && `${better.region} has a copy that is at least as new, and takes precedence`;
}
