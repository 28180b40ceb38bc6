/** Warns about the options that the user has set, and that the cluster's mode ignores. Pure. */
import * as z from "zod";
import type { ClusterSpec } from "../../cluster-spec.ts";
import { canonicalJson } from "../../kit/canonical.ts";
import { wirePath } from "../../kit/naming.ts";
import { type Problem, valueAt } from "../../kit/problems.ts";
import { defaultOf, findDetails, listSettings, type Setting, unwrap } from "../../kit/walk.ts";
import type { IgnoringMode } from "./mode.ts";

/** A valid spec and the sources of its values, with camelCase keys. */
interface SpecSources {
  schema: z.ZodType<ClusterSpec>;
  spec: ClusterSpec;
  /** What the user wrote. */
  given: unknown;
  /** The presets and derived defaults. */
  inherited: unknown;
}

/** Returns one warning per mode. An option is reported only for the first mode that ignores it. */
export function findIgnoredOptions(modes: readonly IgnoringMode[], sources: SpecSources): Problem[] {
  const { schema, spec } = sources;
  const reported = new Set<string>();
  return modes.flatMap((mode) => {
    if (mode.isQuiet?.(spec) === true) return [];
    const paths = mode.options
      .flatMap((option) => findSettings({ path: [], schema, value: spec }, option.split("."), sources.given))
      .filter((setting) => !isExempt(setting, mode, spec) && (mode.includesDefault ?? !isInherited(setting, sources)))
      .filter(({ path }) => mode.when(spec, path.find((key) => typeof key === "number") ?? 0))
      .map(({ path }) => wirePath(path))
      .filter((path) => !reported.has(path));
    for (const path of paths) reported.add(path);
    return createWarning(mode, paths);
  });
}

/** Returns the options at or below `pattern` that `given` sets. */
function findSettings(setting: Setting, pattern: readonly string[], given: unknown): Setting[] {
  if (valueAt(given, setting.path) === undefined) return [];
  const [next, ...rest] = pattern;
  if (next === undefined && !(unwrap(setting.schema) instanceof z.ZodObject)) return [setting];
  return listSettings(setting)
    .filter(({ path }) => next === undefined || next === "[]" || next === path.at(-1))
    .flatMap((child) => findSettings(child, rest, given));
}

function isExempt({ path, schema, value }: Setting, { except = [] }: IgnoringMode, { target }: ClusterSpec): boolean {
  const { retired, onlyOn = target.kind } = findDetails(schema) ?? {};
  const hasOwnWarning = retired !== undefined || ![onlyOn].flat().includes(target.kind);
  // A feature that is off anyway is what the user asked for.
  const turnsOff = value === false && /enabled$/i.test(String(path.at(-1)));
  return hasOwnWarning || turnsOff || except.some((prefix) => `${path.join(".")}.`.startsWith(`${prefix}.`));
}

/** Values are compared, because a spec that was parsed before lists every default. */
function isInherited({ path, schema, value }: Setting, { inherited }: SpecSources): boolean {
  const otherwise = valueAt(inherited, path) ?? defaultOf(schema);
  return otherwise !== undefined && canonicalJson(otherwise) === canonicalJson(value);
}

function createWarning({ because, fix }: IgnoringMode, paths: readonly string[]): Problem[] {
  const [path, ...others] = paths;
  if (path === undefined) return [];
  const [have, them] = others.length === 0 ? ["has", "it"] : ["have", "them"];
  const want = `remove ${them}, or ${fix}`;
  // Pulumi shows only the message of a warning.
  const message = `${paths.join(", ")} ${have} no effect, because ${because}. Fix: ${want}`;
  return [{ severity: "warning", path, message, want, rule: "no-effect" }];
}
