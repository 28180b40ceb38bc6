/** The common ways in which a change to an option can have an impact. Pure. */
import { type Covers, coversPrefix, isSame, listUncovered } from "./covers.ts";
import { parseDuration } from "./duration.ts";
import { diffEntries, getEntryName, toList } from "./entries.ts";
import type { OptionChange, Trigger } from "./impact.ts";
import { valueAt } from "./problems.ts";
import { parseSize } from "./size.ts";
import { wirePath } from "./naming.ts";

type Condition = (change: OptionChange) => boolean;

/** @param label completes "The option is …" */
export function when(label: string, applies: Condition): Trigger {
  return { label, describe: (change) => (applies(change) ? `${change.subject} is ${label}` : undefined) };
}

/** @param condition completes "while …" in the reference */
export function onlyIf(condition: string, applies: Condition, { label, describe }: Trigger): Trigger {
  const conjunction = label.includes(" while ") ? "and" : "while";
  return {
    label: `${label} ${conjunction} ${condition}`,
    describe: (change) => (applies(change) ? describe(change) : undefined),
  };
}

/** Returns a different option's value before and after the change, by its camelCase path. */
export function getValues({ roots }: OptionChange, path: string): unknown[] {
  return roots.map((root) => valueAt(root, path.split(".")));
}

/** Applies only if the option at the camelCase `path` is true or set, both before and after the change. */
export function whileOn(path: string, trigger: Trigger, state: "true" | "set" = "true"): Trigger {
  return onlyIf(
    `\`${wirePath(path.split("."))}\` is ${state}`,
    (change) => getValues(change, path).every(Boolean),
    trigger,
  );
}

export const enabled = when("enabled", ({ after }) => after === true);
export const disabled = when("disabled", ({ before }) => before === true);

/** Any change. */
export const changed = when("changed", () => true);
/** The old value no longer applies. Setting an unset option does not count. */
export const replaced = when("changed or removed", ({ before }) => before !== undefined);
/** A new value applies. Unsetting the option does not count. */
export const assigned = when("set or changed", ({ after }) => after !== undefined);
/** One value replaces another. Setting and unsetting the option do not count. */
export const redirected = when("changed", ({ before, after }) => before !== undefined && after !== undefined);
/** The option had no value. */
export const introduced = when("set", ({ before }) => before === undefined);
export const removed = when("removed", ({ after }) => after === undefined);

function compareBy(measure: (value: never) => number): { lowered: Trigger; raised: Trigger } {
  // An unset limit is unlimited.
  const rank = (value: unknown): number => (value === undefined ? Infinity : measure(value as never));
  const isLowered = when("lowered", ({ before, after }) => rank(after) < rank(before));
  const isRaised = when("raised", ({ before, after }) => rank(after) > rank(before));
  return {
    lowered: { ...isLowered, describe: (change) => introduced.describe(change) ?? isLowered.describe(change) },
    raised: { ...isRaised, describe: (change) => removed.describe(change) ?? isRaised.describe(change) },
  };
}

/** For numbers and durations. */
export const { lowered, raised } = compareBy((value: number | string) =>
  typeof value === "string" ? parseDuration(value) : value,
);

export const sizeLowered = compareBy(parseSize).lowered;

/** For an enum: the value moves towards the end of `order`. */
export function movedTowards(...order: readonly string[]): Trigger {
  const rank = (value: unknown): number => order.indexOf(String(value));
  return when(`changed towards \`${order.at(-1)}\``, ({ before, after }) => rank(after) > rank(before));
}

/** Formats the user's values as code: "`a`, `b`". */
export function quote(values: readonly string[]): string {
  return values.map((value) => `\`${value.replaceAll("`", "'")}\``).join(", ");
}

/** Returns a clause with the values, or undefined if there are none. */
export function describeItems(start: string, values: readonly string[]): string | undefined {
  return values.length === 0 ? undefined : `${start} ${quote(values)}`;
}

/** A list of strings loses an item. */
export function reduced(covers: Covers = isSame): Trigger {
  return {
    label: "reduced",
    describe: ({ subject, before, after }) =>
      describeItems(`${subject} no longer includes`, listUncovered(toList(after), toList(before), covers)),
  };
}

/** A list of strings gains an item. */
export function extended(covers: Covers = isSame): Trigger {
  return {
    label: "extended",
    describe: ({ subject, before, after }) =>
      describeItems(`${subject} now includes`, listUncovered(toList(before), toList(after), covers)),
  };
}

/** Whether an allowlist allows everything. `parent` is the section that contains it. */
type IsOpen = (list: readonly string[], parent: unknown) => boolean;

const isEmpty: IsOpen = (list) => list.length === 0;

/** A prefix has no wildcards, so its `*` is an ordinary character. */
function hasWildcard(list: unknown, covers: Covers): boolean {
  return covers !== coversPrefix && toList<string>(list).some((item) => covers(item, "*"));
}

/** An allowlist allows less. An empty one allows everything, unless `isOpen` says otherwise. */
export function narrowed(covers: Covers = isSame, isOpen = isEmpty): Trigger {
  const describe = (change: OptionChange): string | undefined => {
    const { subject, before, after, parents } = change;
    if (isOpen(toList(after), parents[1]) || hasWildcard(after, covers)) return undefined;
    if (!isOpen(toList(before), parents[0])) return reduced(covers).describe(change);
    return describeItems(`${subject} now allows only`, toList(after));
  };
  return { label: "narrowed", describe };
}

/** An allowlist allows more. See {@link narrowed}. */
export function widened(covers: Covers = isSame, isOpen = isEmpty): Trigger {
  const describe = (change: OptionChange): string | undefined => {
    const { subject, before, after, parents } = change;
    if (isOpen(toList(before), parents[0]) || hasWildcard(before, covers)) return undefined;
    return isOpen(toList(after), parents[1]) ? `${subject} now allows everything` : extended(covers).describe(change);
  };
  return { label: "widened", describe };
}

/** Selects the entries of a list that a trigger applies to. */
interface EntryFilter {
  /** Completes "an entry …" in the reference: `that has not expired`. */
  label: string;
  matches: (entry: unknown, change: OptionChange) => boolean;
}

function entryTrigger(side: "added" | "removed", participle: string, filter?: EntryFilter): Trigger {
  const describe = (change: OptionChange): string | undefined => {
    const { before, after, entries } = change;
    const affected = diffEntries(before, after, entries)[side].filter(
      (entry) => filter?.matches(entry, change) ?? true,
    );
    const names = affected.map((entry) => getEntryName(entry, entries));
    if (names.length === 0) return undefined;
    const [ending, verb] = names.length === 1 ? ["", "is"] : ["s", "are"];
    return `The ${entries?.noun ?? "item"}${ending} ${quote(names)} ${verb} ${participle}`;
  };
  return { label: `an entry ${filter === undefined ? "" : `${filter.label} `}is ${side}`, describe };
}

/** @param participle completes "The key `ci` is …" */
export function entryRemoved(participle = "removed", filter?: EntryFilter): Trigger {
  return entryTrigger("removed", participle, filter);
}

export function entryAdded(participle: string, filter: EntryFilter): Trigger {
  return entryTrigger("added", participle, filter);
}
