/**
 * Handles inactive options, which are planned or unused on the current target. They get a doc note and a warning, and have
 * no other effect.
 */
import { z } from "zod";
import type { Rule } from "../rules/rule.ts";
import { canonicalJson } from "./canonical.ts";
import { isMap } from "./maps.ts";
import { wirePath } from "./naming.ts";
import type { Limits, OptionDetails, TargetKind } from "./option.ts";
import { type Problem, valueAt } from "./problems.ts";
import type { Validation } from "./validate.ts";
import {
  defaultOf,
  findDetails,
  listOptions,
  schemaAt,
  sectionDetails,
  type Setting,
  settingsIn,
  unwrap,
} from "./walk.ts";

type Described = Limits & Pick<OptionDetails, "description" | "onlyChecked">;

/** Returns the description of an option or section with its status note, which `emphasize` may format. */
export function describeOption(
  { description, planned, onlyOn, onlyChecked }: Described,
  stress = (mark: string) => mark,
): string {
  if (planned !== undefined) {
    return `${stress("Planned, no effect yet:")} ${description}${planned === true ? "" : ` For now ${planned}.`}`;
  }
  if (onlyOn !== undefined) return `${description} ${stress(`Only on target ${targetsOf(onlyOn).join(" or ")}.`)}`;
  return onlyChecked === undefined ? description : `${description} ${stress("Only checked.")}`;
}

/**
 * Adds a warning for each inactive option or section that is set. "Set" means different from the default, because planned
 * node configs list every option.
 */
export function withIdleWarnings<Value>(
  schema: z.ZodType<Value>,
  validation: Validation<Value>,
  target?: TargetKind,
): Validation<Value> {
  // Grouped by declaration, so that all items of a list share one warning.
  const idle = new Map<z.core.$ZodType, string[]>();
  const visit = (setting: Setting): void => {
    const field = setting.schema;
    if (isIdle(limitsOf(field), target)) idle.set(field, [...(idle.get(field) ?? []), ...setIn(setting)]);
    else settingsIn(setting).forEach(visit);
  };
  visit({ path: [], schema, value: validation.value });
  const warnings = [...idle].flatMap(([field, paths]) => warningOf(limitsOf(field), paths, target));
  return { ...validation, warnings: [...validation.warnings, ...warnings] };
}

/**
 * Wraps rules that read inactive options so that they run only if such an option is set; its default must never cause a
 * rejection. Warning rules about planned options are disabled, because those options have no effect.
 */
export function sparingIdle<Value>(schema: z.ZodType<Value>, rules: readonly Rule<Value>[]): Rule<Value>[] {
  return rules.map((rule) => {
    const limited = rule.reads.flatMap((read) => {
      const path = read.split(".");
      const field = schemaAt(schema, path);
      if (field === undefined) return [];
      const [first = {}, ...others]: Limits[] = listOptions(field).map(({ details }) => details);
      const planned = [first, ...others].every((each) => each.planned !== undefined);
      // Rules about services check the target themselves, and security rules apply on every target.
      const isOfOne = typeof first.onlyOn === "string" && others.every((each) => each.onlyOn === first.onlyOn);
      const onlyOn = isOfOne ? first.onlyOn : undefined;
      return planned || onlyOn !== undefined ? [{ path, field, planned, onlyOn }] : [];
    });
    if (limited.length === 0) return rule;
    if (rule.severity === "warning" && limited.some(({ planned }) => planned)) return { ...rule, check: () => [] };
    const check = (value: Value) => {
      const idle = limited.filter(
        ({ planned, onlyOn }) => planned || (valueAt(value, ["target", "kind"]) ?? onlyOn) !== onlyOn,
      );
      const set = idle.some(
        ({ path, field }) => setIn({ path, schema: field, value: valueAt(value, path) }).length > 0,
      );
      return idle.length === 0 || set ? rule.check(value) : [];
    };
    return { ...rule, check };
  });
}

/** Returns a copy without the planned options and sections that are at their defaults. Parsing restores them. */
export function withoutPlannedDefaults(schema: z.core.$ZodType, value: unknown): unknown {
  if (!isMap(value) || !(unwrap(schema) instanceof z.ZodObject)) return value;
  return Object.fromEntries(
    settingsIn({ path: [], schema, value })
      .filter((setting) => limitsOf(setting.schema).planned === undefined || setIn(setting).length > 0)
      .map((setting) => [String(setting.path[0]), withoutPlannedDefaults(setting.schema, setting.value)]),
  );
}

function isIdle({ planned, onlyOn }: Limits, target: TargetKind | undefined): boolean {
  return planned !== undefined || (onlyOn !== undefined && target !== undefined && !targetsOf(onlyOn).includes(target));
}

function targetsOf(onlyOn: Limits["onlyOn"]): readonly TargetKind[] {
  return typeof onlyOn === "string" ? [onlyOn] : (onlyOn ?? []);
}

function limitsOf(schema: z.core.$ZodType): Limits {
  return findDetails(schema) ?? sectionDetails.get(unwrap(schema)) ?? {};
}

/** Returns the snake_case paths of the options that differ from their defaults. */
function setIn(setting: Setting): string[] {
  const { path, schema, value } = setting;
  if (value === undefined) return [];
  if (unwrap(schema) instanceof z.ZodObject) return settingsIn(setting).flatMap(setIn);
  const usual = defaultOf(schema);
  return usual !== undefined && canonicalJson(usual) === canonicalJson(value) ? [] : [wirePath(path)];
}

function warningOf({ planned, onlyOn }: Limits, paths: readonly string[], target: TargetKind | undefined): Problem[] {
  const [path, ...further] = paths;
  if (path === undefined) return [];
  const [are, have, them] = further.length === 0 ? ["is", "has", "it"] : ["are", "have", "them"];
  const [rule, what] =
    planned === undefined
      ? [
          "other-target",
          `${have} no effect on target ${String(target)}: only ${targetsOf(onlyOn).join(" or ")} acts on ${them}`,
        ]
      : ["planned", `${are} planned, and ${have} no effect yet${planned === true ? "" : `: ${planned}`}`];
  return [{ severity: "warning", path, message: `${paths.join(", ")} ${what}`, want: `${them} left out`, rule }];
}
