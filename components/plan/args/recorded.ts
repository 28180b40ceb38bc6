/** Selects the args that a component records. Explicit defaults are omitted, or a preview would show an update. */
import { isDeepStrictEqual } from "node:util";
import { implicitDefaults, defaultsOf, engineOf, valueAt } from "@quorumkit/schema";
import { isOutput } from "./problems.ts";
import { isPlainMap } from "./leaves.ts";

/** The defaults depend on these. */
const alwaysRecorded = new Set(["name", "system", "preset", "size"]);

/** Only the plan can derive these values. If one changes, the child resources show the diff. */
export const shownByChildren: ReadonlySet<string> = new Set([
  ...Object.keys(implicitDefaults).filter((path) => path !== "consensus.engine"),
  "storage.dataDir",
  "target.compose.pagesAddress",
  "target.kubernetes.namespace",
]);

/** Returns a cluster's args without those that equal their default. Outputs are kept. */
export function withoutDefaults(args: object): object {
  const known = defaultsOf(without(args, isOutput));
  if (known === undefined) return args;
  const { spec, defaults } = known;
  const engine = engineOf({ ...spec.consensus, engine: undefined }, spec.members, spec.gateways);
  const effective = { ...defaults, consensus: { ...defaults.consensus, engine } };
  return without(args, (value, path) => {
    if (isOutput(value) || alwaysRecorded.has(path.join("."))) return false;
    return shownByChildren.has(path.join(".")) || isDeepStrictEqual(value, valueAt(effective, path));
  });
}

/** Copies a map without some values and without the sections that become empty. Lists are treated as single values. */
function without(map: object, shouldOmit: (value: unknown, path: string[]) => boolean, above: string[] = []): object {
  const entries = Object.entries(map).flatMap(([key, value]: [string, unknown]): [string, unknown][] => {
    const path = [...above, key];
    if (!isPlainMap(value)) return value === undefined || shouldOmit(value, path) ? [] : [[key, value]];
    const rest = without(value, shouldOmit, path);
    return Object.keys(rest).length === 0 ? [] : [[key, rest]];
  });
  return Object.fromEntries(entries);
}
