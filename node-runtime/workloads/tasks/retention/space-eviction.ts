/** Decides which history gives way while the store fills up. Pure. */
import { spaceLimits, type StoreSpace } from "../store-space.ts";
import { splitExcess } from "../types/shares.ts";
import { getHistoryBytes, type Usage } from "../types/usage.ts";

/** Not a valid type. */
export const operationsLog = "(operations log)";

/**
 * Returns the bytes of history that each type must give up.
 * @param logBytes of the records that the log can give up
 */
export function planEviction(
  { capacityBytes, liveBytes }: Pick<StoreSpace, "capacityBytes" | "liveBytes">,
  usage: Usage,
  logBytes: number,
): Map<string, number> {
  const excess = liveBytes - spaceLimits.history * capacityBytes;
  if (!(excess > 0)) return new Map();
  const holders = [...usage.byType].map(([type, own]) => ({
    type,
    history: getHistoryBytes(own),
    open: own.openBytes,
  }));
  holders.push({ type: operationsLog, history: logBytes, open: 0 });
  const split = (bytes: number, getSpare: (holder: (typeof holders)[number]) => number): Map<string, number> =>
    splitExcess(new Map(holders.map((holder) => [holder.type, Math.max(0, getSpare(holder))])), Math.ceil(bytes));
  // Unfinished work and other data cannot go, and must not displace the history of a much smaller type.
  const otherBytes = liveBytes - usage.bytes - logBytes;
  const largest = holders.reduce((most, { history, open }) => Math.max(most, history + open), otherBytes);
  const parts = split(excess, ({ history, open }) => Math.min(history, history + open - largest / 2));
  if (parts.size > 0) return parts;
  const kept = (spaceLimits.keptHistory * capacityBytes) / holders.length;
  return split(liveBytes - spaceLimits.emergency * capacityBytes, ({ history }) => history - kept);
}
