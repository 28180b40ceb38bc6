/**
 * Handles inactive options, which are planned or unused on the current target. They get a doc note and a warning, and have
 * no other effect.
 */
import { z } from "zod";
import type { Rule } from "../rules/rule.ts";
import { canonicalJson } from "./canonical.ts";
import { isMap } from "./maps.ts";
import { wirePath } from "./naming.ts";
import type { Restrictions, OptionDetails, TargetKind } from "./option.ts";
import { type Problem, valueAt } from "./problems.ts";
import type { Validation } from "./validate.ts";
import {
  defaultOf,
  findDetails,
  listOptions,
  schemaAt,
  sectionDetails,
  type Setting,
  listSettings,
  unwrap,
} from "./walk.ts";

type Described = Restrictions & Pick<OptionDetails, "description" | "onlyChecked">;

/** Returns the description of an option or section with its status note, which `emphasize` may format. */
export function describeOption(
  { description, planned, onlyOn, onlyChecked }: Described,
  emphasize = (mark: string) => mark,
): string {
  if (typeof planned === "object") {
    return `${emphasize("No effect:")} ${description} It is superseded by ${planned.supersededBy}.`;
  }
  if (planned !== undefined) {
    return `${emphasize("Planned, no effect yet:")} ${description}${planned === true ? "" : ` Currently, ${planned}.`}`;
  }
  if (onlyOn !== undefined)
    return `${description} ${emphasize(`Only on target ${toTargetList(onlyOn).join(" or ")}.`)}`;
  return onlyChecked === undefined ? description : `${description} ${emphasize("Used only for validation.")}`;
}

/**
 * Adds a warning for each inactive option or section that is set. "Set" means different from the default, because planned
 * node configs list every option.
 */
export function withInactiveWarnings<Value>(
  schema: z.ZodType<Value>,
  validation: Validation<Value>,
  target?: TargetKind,
): Validation<Value> {
  // Grouped by declaration, so that all items of a list share one warning.
  const inactive = new Map<z.core.$ZodType, string[]>();
  const visit = (setting: Setting): void => {
    const field = setting.schema;
    if (isInactive(getRestrictions(field), target))
      inactive.set(field, [...(inactive.get(field) ?? []), ...nonDefaultPaths(setting)]);
    else listSettings(setting).forEach(visit);
  };
  visit({ path: [], schema, value: validation.value });
  const warnings = [...inactive].flatMap(([field, paths]) => createWarning(getRestrictions(field), paths, target));
  return { ...validation, warnings: [...validation.warnings, ...warnings] };
}

/**
 * Wraps rules that read inactive options so that they run only if such an option is set; its default must never cause a
 * rejection. Warning rules about planned options are disabled, because those options have no effect.
 */
export function skipInactiveOptions<Value>(schema: z.ZodType<Value>, rules: readonly Rule<Value>[]): Rule<Value>[] {
  return rules.map((rule) => {
    const restricted = rule.reads.flatMap((read) => {
      const path = read.split(".");
      const field = schemaAt(schema, path);
      if (field === undefined) return [];
      const [first = {}, ...others]: Restrictions[] = listOptions(field).map(({ details }) => details);
      const planned = [first, ...others].every((each) => each.planned !== undefined);
      // Rules about services check the target themselves, and security rules apply on every target.
      const isSingleTarget = typeof first.onlyOn === "string" && others.every((each) => each.onlyOn === first.onlyOn);
      const onlyOn = isSingleTarget ? first.onlyOn : undefined;
      return planned || onlyOn !== undefined ? [{ path, field, planned, onlyOn }] : [];
    });
    if (restricted.length === 0) return rule;
    if (rule.severity === "warning" && restricted.some(({ planned }) => planned)) return { ...rule, check: () => [] };
    const check = (value: Value) => {
      const inactive = restricted.filter(
        ({ planned, onlyOn }) => planned || (valueAt(value, ["target", "kind"]) ?? onlyOn) !== onlyOn,
      );
      const set = inactive.some(
        ({ path, field }) => nonDefaultPaths({ path, schema: field, value: valueAt(value, path) }).length > 0,
      );
      return inactive.length === 0 || set ? rule.check(value) : [];
    };
    return { ...rule, check };
  });
}

/** Returns a copy without the planned options and sections that are at their defaults. Parsing restores them. */
export function withoutPlannedDefaults(schema: z.core.$ZodType, value: unknown): unknown {
  if (!isMap(value) || !(unwrap(schema) instanceof z.ZodObject)) return value;
  return Object.fromEntries(
    listSettings({ path: [], schema, value })
      .filter((setting) => getRestrictions(setting.schema).planned === undefined || nonDefaultPaths(setting).length > 0)
      .map((setting) => [String(setting.path[0]), withoutPlannedDefaults(setting.schema, setting.value)]),
  );
}

function isInactive({ planned, onlyOn }: Restrictions, target: TargetKind | undefined): boolean {
  return (
    planned !== undefined || (onlyOn !== undefined && target !== undefined && !toTargetList(onlyOn).includes(target))
  );
}

function toTargetList(onlyOn: Restrictions["onlyOn"]): readonly TargetKind[] {
  return typeof onlyOn === "string" ? [onlyOn] : (onlyOn ?? []);
}

function getRestrictions(schema: z.core.$ZodType): Restrictions {
  return findDetails(schema) ?? sectionDetails.get(unwrap(schema)) ?? {};
}

/** Returns the snake_case paths of the options that differ from their defaults. */
function nonDefaultPaths(setting: Setting): string[] {
  const { path, schema, value } = setting;
  if (value === undefined) return [];
  if (unwrap(schema) instanceof z.ZodObject) return listSettings(setting).flatMap(nonDefaultPaths);
  const defaultValue = defaultOf(schema);
  return defaultValue !== undefined && canonicalJson(defaultValue) === canonicalJson(value) ? [] : [wirePath(path)];
}

function createWarning(
  { planned, onlyOn }: Restrictions,
  paths: readonly string[],
  target: TargetKind | undefined,
): Problem[] {
  const [path, ...others] = paths;
  if (path === undefined) return [];
  const [are, have, them] = others.length === 0 ? ["is", "has", "it"] : ["are", "have", "them"];
  const [rule, predicate] =
    planned === undefined
      ? [
          "other-target",
          `${have} no effect on target ${String(target)}: only ${toTargetList(onlyOn).join(" or ")} uses ${them}`,
        ]
      : typeof planned === "object"
        ? ["planned", `${have} no effect, and ${are} superseded by ${planned.supersededBy}`]
        : ["planned", `${are} planned, and ${have} no effect yet${planned === true ? "" : `: ${planned}`}`];
  return [{ severity: "warning", path, message: `${paths.join(", ")} ${predicate}`, want: `${them} removed`, rule }];
}
