/** Decides which slots of a cron schedule fire. Pure. */
import {
  type missedSlotPolicies,
  parseCron,
  type SlotFinder,
} from "@quorumkit/schema/internal/workloads/tasks/cron.ts";

export interface Timing {
  readonly cron: string;
  readonly timeZone: string;
  readonly missedSlots: (typeof missedSlotPolicies)[number];
}

/** The first and last time of a period, inclusive. */
type Period = readonly [first: number, last: number];

export interface Progress {
  /** Slots up to this time have fired or were dropped. */
  readonly cursor: number;
  /**
   * The periods in which no slot may fire again, in order. The cursor alone would not do: after one slot with a clock that is
   * a year ahead, the schedule would be silent for that year.
   */
  readonly closed: readonly Period[];
}

export interface Step {
  /** Undefined if only missed slots are dropped. */
  readonly slot: number | undefined;
  readonly dropsSlots: boolean;
  readonly progress: Progress;
}

/** With `skip`, a slot that is later than this is missed. */
const maxLatenessMilliseconds = 60_000;

/** With `all`, the number of missed slots that fire. */
const maxCatchUp = 100;

const maxClosedPeriods = 8;

export function startProgress(now: number): Progress {
  return { cursor: now, closed: [[0, now]] };
}

/** Returns the next slot that has not been handled. It is in the past if the schedule is due. */
export function getNextSlot(timing: Timing, { cursor, closed }: Progress, now: number): number | undefined {
  return createSlotFinder(timing, closed)(Math.min(cursor, now));
}

/**
 * Returns what to do now, or undefined if no slot is due.
 * @param since the earliest time that the clock has shown since `progress` was stored
 */
export function planStep(timing: Timing, { cursor, closed }: Progress, since: number, now: number): Step | undefined {
  const findSlot = createSlotFinder(timing, closed);
  const from = Math.min(cursor, since);
  const first = findSlot(from);
  if (first === undefined || first > now) return undefined;
  const slot = {
    all: () => findLastSlots(findSlot, from, now, maxCatchUp)[0],
    latest: () => findLastSlots(findSlot, from, now, 1)[0],
    skip: () => findSlot(Math.max(from, now - maxLatenessMilliseconds)),
  }[timing.missedSlots]();
  if (slot === undefined || slot > now) return { slot: undefined, dropsSlots: true, progress: { cursor: now, closed } };
  const period: Period = [slot === first ? from : slot, slot];
  return { slot, dropsSlots: slot !== first, progress: { cursor: slot, closed: addPeriod(closed, period) } };
}

function createSlotFinder({ cron, timeZone }: Timing, closed: readonly Period[]): SlotFinder {
  const findSlot = parseCron(cron, timeZone);
  return (after) => {
    for (let time = after; ;) {
      const slot = findSlot(time);
      const period = closed.find(([first, last]) => slot !== undefined && slot >= first && slot <= last);
      if (period === undefined) return slot;
      time = period[1];
    }
  };
}

/** Returns the last `count` slots after `from` and up to `now`, without visiting all slots of a long outage. */
function findLastSlots(findSlot: SlotFinder, from: number, now: number, count: number): number[] {
  // Bisects for the latest start that still has `count` slots after it.
  const listFrom = (start: number, limit: number): number[] => {
    const slots: number[] = [];
    for (let slot = findSlot(start); slot !== undefined && slot <= now; slot = findSlot(slot)) {
      if (slots.push(slot) === limit) break;
    }
    return slots;
  };
  const first = listFrom(from, count + 1);
  if (first.length <= count) return first;
  let low = from;
  let high = now;
  while (high - low > 500) {
    const middle = Math.floor((low + high) / 2);
    if (listFrom(middle, count).length === count) low = middle;
    else high = middle;
  }
  return listFrom(low, count + 1).slice(-count);
}

function addPeriod(closed: readonly Period[], added: Period): Period[] {
  const sorted = [...closed, added].sort(([a], [b]) => a - b);
  const merged: [number, number][] = [];
  for (const [index, [first, last]] of sorted.entries()) {
    const previous = merged.at(-1);
    // Joining the oldest periods can only prevent a slot from firing.
    if (previous !== undefined && (first <= previous[1] || index <= sorted.length - maxClosedPeriods))
      previous[1] = Math.max(previous[1], last);
    else merged.push([first, last]);
  }
  return merged;
}
