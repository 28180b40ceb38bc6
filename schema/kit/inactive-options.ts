/** Handles inactive options, which are retired or unused on the current target. They get a doc note and a warning. */
import * as z from "zod";
import type { Rule } from "../rules/rule.ts";
import { canonicalJson } from "./canonical.ts";
import { describeImpact, toImpacts } from "./impact.ts";
import { isMap } from "./maps.ts";
import { wirePath } from "./naming.ts";
import type { Restrictions, Retirement, OptionDetails, TargetKind } from "./option.ts";
import { type Problem, valueAt } from "./problems.ts";
import type { Validation } from "./validate.ts";
import {
  defaultOf,
  findDetails,
  listOptions,
  listSections,
  schemaAt,
  sectionDetails,
  type Setting,
  listSettings,
  unwrap,
} from "./walk.ts";

type Described = Restrictions &
  Pick<OptionDetails, "description" | "onlyChecked"> &
  Partial<Pick<OptionDetails, "impact">>;

const joinAlternatives = (names: readonly string[]): string => names.join(", ").replace(/, (?=[^,]*$)/, " or ");

/** Returns the description of an option or section with its status notes, which `emphasize` may format. */
export function describeOption(
  { description, retired, onlyOn, onlyChecked, impact = "none" }: Described,
  emphasize = (mark: string) => mark,
): string {
  if (retired !== undefined) return describeRetirement(retired);
  const notes = [
    onlyOn && `Only on target ${joinAlternatives(toTargetList(onlyOn))}.`,
    onlyOn === undefined && onlyChecked && "Used only for validation.",
    toImpacts(impact).length > 0 && `Impact: ${describeImpact(impact)}.`,
  ];
  return [description, ...notes.flatMap((note) => (note ? [emphasize(note)] : []))].join(" ");
}

function describeRetirement({ reason, replacement }: Retirement): string {
  return `Retired, and has no effect: ${reason}.${replacement === undefined ? "" : ` Replacement: ${replacement}.`}`;
}

/** Lists the outermost retired sections and options under `schema`. */
export function listRetired(
  schema: z.core.$ZodType,
): { path: readonly string[]; isSection: boolean; retired: Retirement }[] {
  const sections = listSections(schema).map((section) => ({ ...section, isSection: true }));
  const all = [...sections, ...listOptions(schema).map((option) => ({ ...option, isSection: false }))].flatMap(
    ({ path, isSection, details: { retired } }) => (retired === undefined ? [] : [{ path, isSection, retired }]),
  );
  const contains = (outer: readonly string[], inner: readonly string[]) =>
    outer.length < inner.length && outer.every((key, index) => key === inner[index]);
  return all.filter(({ path }) => !all.some((other) => contains(other.path, path)));
}

/**
 * Adds a warning for each inactive option or section that differs from its default, and for each retired one that `given`
 * (the input, in camelCase) sets at all.
 */
export function withInactiveWarnings<Value>(
  schema: z.ZodType<Value>,
  validation: Validation<Value>,
  given: unknown,
  target?: TargetKind,
): Validation<Value> {
  const inactive: Setting[] = [];
  const visit = (setting: Setting): void => {
    if (isInactive(getRestrictions(setting.schema), target)) inactive.push(setting);
    else listSettings(setting).forEach(visit);
  };
  visit({ path: [], schema, value: validation.value });

  const isRetired = (setting: Setting) => getRestrictions(setting.schema).retired !== undefined;
  const isGiven = ({ path }: Setting) => valueAt(given, path) !== undefined;
  // A generated node config and a parsed spec list every option, but the user did not set them.
  const isExpanded = inactive.filter(isRetired).flatMap(listLeaves).every(isGiven);
  // Grouped by declaration, so that all items of a list share one warning.
  const warnings = [...Map.groupBy(inactive, (setting) => setting.schema)].flatMap(([field, settings]) => {
    const set = settings
      .flatMap(listLeaves)
      .filter((leaf) => !isDefault(leaf) || (!isExpanded && isRetired(leaf) && isGiven(leaf)));
    return createWarning(
      getRestrictions(field),
      set.map(({ path }) => wirePath(path)),
      target,
    );
  });
  return { ...validation, warnings: [...validation.warnings, ...warnings] };
}

/**
 * Wraps rules that read options of a single target. On other targets they run only if such an option is set, because its
 * default must never cause a rejection.
 */
export function skipInactiveOptions<Value>(schema: z.ZodType<Value>, rules: readonly Rule<Value>[]): Rule<Value>[] {
  return rules.map((rule) => {
    const restricted = rule.reads.flatMap((read) => {
      const path = read.split(".");
      const field = schemaAt(schema, path);
      if (field === undefined) return [];
      const [onlyOn, ...others] = listOptions(field).map(({ details }) => details.onlyOn);
      // Rules about services check the target themselves, and security rules apply on every target.
      return typeof onlyOn === "string" && others.every((each) => each === onlyOn) ? [{ path, field, onlyOn }] : [];
    });
    if (restricted.length === 0) return rule;
    const check = (value: Value) => {
      const inactive = restricted.filter(({ onlyOn }) => (valueAt(value, ["target", "kind"]) ?? onlyOn) !== onlyOn);
      const set = inactive.some(
        ({ path, field }) => !listLeaves({ path, schema: field, value: valueAt(value, path) }).every(isDefault),
      );
      return inactive.length === 0 || set ? rule.check(value) : [];
    };
    return { ...rule, check };
  });
}

/** Returns a copy without the retired options and sections that are at their defaults. Parsing restores them. */
export function withoutRetiredDefaults(schema: z.core.$ZodType, value: unknown): unknown {
  if (!isMap(value) || !(unwrap(schema) instanceof z.ZodObject)) return value;
  return Object.fromEntries(
    listSettings({ path: [], schema, value })
      .filter(
        (setting) => getRestrictions(setting.schema).retired === undefined || !listLeaves(setting).every(isDefault),
      )
      .map((setting) => [String(setting.path[0]), withoutRetiredDefaults(setting.schema, setting.value)]),
  );
}

function isInactive({ retired, onlyOn }: Restrictions, target: TargetKind | undefined): boolean {
  return (
    retired !== undefined || (onlyOn !== undefined && target !== undefined && !toTargetList(onlyOn).includes(target))
  );
}

function toTargetList(onlyOn: Restrictions["onlyOn"]): readonly TargetKind[] {
  return typeof onlyOn === "string" ? [onlyOn] : (onlyOn ?? []);
}

function getRestrictions(schema: z.core.$ZodType): Restrictions {
  return findDetails(schema) ?? sectionDetails.get(unwrap(schema)) ?? {};
}

/** Returns the options in a section that have a value, or the option itself. */
function listLeaves(setting: Setting): Setting[] {
  if (setting.value === undefined) return [];
  return unwrap(setting.schema) instanceof z.ZodObject ? listSettings(setting).flatMap(listLeaves) : [setting];
}

function isDefault({ schema, value }: Setting): boolean {
  const defaultValue = defaultOf(schema);
  return defaultValue !== undefined && canonicalJson(defaultValue) === canonicalJson(value);
}

function createWarning(
  { retired, onlyOn }: Restrictions,
  paths: readonly string[],
  target: TargetKind | undefined,
): Problem[] {
  const [path, ...others] = paths;
  if (path === undefined) return [];
  const [are, have, them] = others.length === 0 ? ["is", "has", "it"] : ["are", "have", "them"];
  const [rule, predicate] =
    retired === undefined
      ? [
          "other-target",
          `${have} no effect on target ${String(target)}: only ${joinAlternatives(toTargetList(onlyOn))} uses ${them}`,
        ]
      : ["retired", `${are} retired, and ${have} no effect: ${retired.reason}`];
  // Pulumi shows only the message of a warning.
  const replacement = retired?.replacement === undefined ? "" : ` (replacement: ${retired.replacement})`;
  return [
    {
      severity: "warning",
      path,
      message: `${paths.join(", ")} ${predicate}${replacement}`,
      want: `${them} removed`,
      rule,
    },
  ];
}
