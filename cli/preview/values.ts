/** Describes an option's change in a form that is identical for all affected nodes. Pure. */
import { canonicalJson } from "@quorumkit/schema";
import { diffIds, indexById } from "@quorumkit/components/internal/plan/list-items.ts";
import { unknownValue } from "@quorumkit/components/internal/provider/core/values.ts";
import type { OptionChange } from "./report.ts";

type Texts = Pick<OptionChange, "option" | "before" | "after">;

/**
 * Formats the values as JSON. Each node has a different peer list, so for lists of items with IDs it reports only the added
 * and removed IDs and the changed fields (`cluster.peers.eu-2.port`).
 */
export function describeChange(option: string, before: unknown, after: unknown): Texts[] {
  const [old, now] = [indexById(before) ?? new Map<string, never>(), indexById(after) ?? new Map<string, never>()];
  const { added, dropped } = diffIds(old, now);
  const moved = [...now].flatMap(([id, item]) => fieldsOf(`${option}.${id}`, old.get(id), item));
  if (added.length + dropped.length + moved.length === 0) {
    return [{ option, before: describe(before), after: describe(after) }];
  }
  const lists = { option, before: listOf(dropped, added), after: listOf(added, dropped) };
  return [...(added.length + dropped.length > 0 ? [lists] : []), ...moved];
}

function fieldsOf(
  option: string,
  before: Readonly<Record<string, unknown>> | undefined,
  after: typeof before,
): Texts[] {
  if (before === undefined || after === undefined) return [];
  return [...new Set([...Object.keys(before), ...Object.keys(after)])]
    .map((key) => ({ option: `${option}.${key}`, before: describe(before[key]), after: describe(after[key]) }))
    .filter((texts) => texts.before !== texts.after);
}

function listOf(there: readonly string[], away: readonly string[]): string {
  const parts = [there.length > 0 && `with ${there.join(", ")}`, away.length > 0 && `without ${away.join(", ")}`];
  return parts.filter((part) => part !== false).join(", ");
}

function describe(value: unknown): string {
  if (value === unknownValue) return "(known only during the update)";
  return value === undefined ? "(none)" : canonicalJson(value);
}
