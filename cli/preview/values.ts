/** Describes an option's change in a form that is identical for all affected nodes. Pure. */
import { canonicalJson } from "@quorumkit/schema";
import { diffIds, indexById } from "@quorumkit/components/internal/plan/list-items.ts";
import { unknownValue } from "@quorumkit/components/internal/provider/core/values.ts";
import type { OptionChange } from "./report.ts";

type ValueChange = Pick<OptionChange, "option" | "before" | "after">;

/**
 * Formats the values as JSON. Each node has a different peer list, so for lists of items with IDs it reports only the added
 * and removed IDs and the changed fields (`cluster.peers.eu-2.port`).
 */
export function describeChange(option: string, before: unknown, after: unknown): ValueChange[] {
  const [old, now] = [indexById(before) ?? new Map<string, never>(), indexById(after) ?? new Map<string, never>()];
  const { added, dropped } = diffIds(old, now);
  const changed = [...now].flatMap(([id, item]) => describeFieldChanges(`${option}.${id}`, old.get(id), item));
  if (added.length + dropped.length + changed.length === 0) {
    return [{ option, before: formatValue(before), after: formatValue(after) }];
  }
  const lists = { option, before: describeIds(dropped, added), after: describeIds(added, dropped) };
  return [...(added.length + dropped.length > 0 ? [lists] : []), ...changed];
}

function describeFieldChanges(
  option: string,
  before: Readonly<Record<string, unknown>> | undefined,
  after: typeof before,
): ValueChange[] {
  if (before === undefined || after === undefined) return [];
  return [...new Set([...Object.keys(before), ...Object.keys(after)])]
    .map((key) => ({ option: `${option}.${key}`, before: formatValue(before[key]), after: formatValue(after[key]) }))
    .filter((texts) => texts.before !== texts.after);
}

function describeIds(present: readonly string[], absent: readonly string[]): string {
  const parts = [
    present.length > 0 && `with ${present.join(", ")}`,
    absent.length > 0 && `without ${absent.join(", ")}`,
  ];
  return parts.filter((part) => part !== false).join(", ");
}

function formatValue(value: unknown): string {
  if (value === unknownValue) return "(known only during the update)";
  return value === undefined ? "(none)" : canonicalJson(value);
}
