/** What follows where an option is planned, or not every target acts on it: a mark, a warning, and nothing else. */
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

/** The description of an option or section with its mark, which `stress` may set off. */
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
 * Adds a warning for each option, or whole section, that is set and that nothing acts on. Set is what differs from the
 * default: the config that a plan gives a node spells out every option.
 */
export function withIdleWarnings<Value>(
  schema: z.ZodType<Value>,
  validation: Validation<Value>,
  target?: TargetKind,
): Validation<Value> {
  // By declaration, so that the items of a list are told of together.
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
 * The rules as they are run. One that reads options that nothing acts on holds only where one of these is set, so that
 * their defaults refuse nothing. It is silent where it would warn of what a planned option does: that is nothing.
 */
export function sparingIdle<Value>(schema: z.ZodType<Value>, rules: readonly Rule<Value>[]): Rule<Value>[] {
  return rules.map((rule) => {
    const limited = rule.reads.flatMap((read) => {
      const path = read.split(".");
      const field = schemaAt(schema, path);
      if (field === undefined) return [];
      const [first = {}, ...others]: Limits[] = listOptions(field).map(({ details }) => details);
      const planned = [first, ...others].every((each) => each.planned !== undefined);
      // Rules about services look at the target themselves, and those that keep a cluster closed hold on every one.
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

/** A copy without the planned options and sections that have their defaults, which whoever reads it fills in again. */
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

/** The options that differ from their defaults, as in files. */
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
