/** Who may become the primary, and with which record. Pure. */
import { formatDuration } from "@quorumkit/schema";
import { comparePositions, type Position, type PrimaryRecord, type RegionStatus } from "./forms.ts";
import type { Settings } from "./settings.ts";

/** More than a primary commits between its last renewal and its end. */
const revisionMargin = 1_000_000_000;

/** The record by which a region is the next primary. `known`: how far regions have come, for where the record is lost. */
export function nextRecord(
  before: PrimaryRecord | null,
  { region, life, position }: Pick<RegionStatus, "region" | "life" | "position">,
  { lease, known = [] }: { lease: number; known?: readonly (Position | null)[] },
): PrimaryRecord {
  const earlier = [before, position, ...known].filter((each) => each !== null);
  return {
    epoch: Math.max(0, ...earlier.map(({ epoch }) => epoch)) + 1,
    ...{ region, life, revision: 0, beat: position?.beat ?? 0, lease_ms: lease },
    shift: Math.max(0, ...earlier.map(({ shift, revision }) => shift + revision)) + revisionMargin,
  };
}

/** Milliseconds of writes that a copy lacks, by the primary's own clock; null where that is not known. */
export function lossOf(record: PrimaryRecord | null, position: Position | null): number | null {
  return record === null || position === null ? null : Math.max(0, record.beat - position.beat);
}

/** Why this region should not take over from a primary that is gone; undefined where it should. */
export function objection(
  record: PrimaryRecord | null,
  own: Position | null,
  others: readonly RegionStatus[],
  { region, regions, rpo }: Pick<Settings, "region" | "regions" | "rpo">,
): string | undefined {
  if (record === null) return "the witnesses have no record of a primary, so nobody knows which copy is the newest";
  const loss = lossOf(record, own);
  if (own === null || loss === null) return `${region} has no whole copy`;
  const place = (name: string) => regions.findIndex((each) => each.name === name);
  // One that can't reach the witnesses would be waited for in vain; what it has more is set aside later.
  const better = others.find(
    ({ region: name, position, witnessed }) =>
      witnessed && position !== null && (comparePositions(position, own) || place(region) - place(name)) > 0,
  );
  if (loss > rpo) {
    const behind = formatDuration(Math.ceil(loss / 1000) * 1000);
    return `the copy of ${region} is ${behind} behind, more than rpo_target allows (${formatDuration(rpo)})`;
  }
  return better && `${better.region} has a copy that is at least as new, and comes first`;
}
