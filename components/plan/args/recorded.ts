/** Which args a component records. What only writes down what holds is left out, or a preview would show it as an update. */
import { isDeepStrictEqual } from "node:util";
import { chosenValues, defaultsOf, engineOf, valueAt } from "@quorumkit/schema";
import { isOutput } from "./problems.ts";
import { isPlainMap } from "./leaves.ts";

/** The defaults come from these. */
const always = new Set(["name", "system", "preset", "size"]);

/** Only the plan knows what is chosen for these; where one does change, the resources beneath show it. */
const shownBeneath = new Set([
  ...Object.keys(chosenValues).filter((path) => path !== "consensus.engine"),
  "storage.dataDir",
  "target.compose.pagesAddress",
  "target.kubernetes.namespace",
]);

/** The args of a cluster without those that say nothing new. Outputs stay. */
export function withoutWhatHolds(args: object): object {
  const known = defaultsOf(without(args, isOutput));
  if (known === undefined) return args;
  const { spec, defaults } = known;
  const engine = engineOf({ ...spec.consensus, engine: undefined }, spec.members, spec.gateways);
  const holding = { ...defaults, consensus: { ...defaults.consensus, engine } };
  return without(args, (value, path) => {
    if (isOutput(value) || always.has(path.join("."))) return false;
    return shownBeneath.has(path.join(".")) || isDeepStrictEqual(value, valueAt(holding, path));
  });
}

/** A copy without some values, and without the sections that are empty then. A list goes whole, or stays. */
function without(map: object, goes: (value: unknown, path: string[]) => boolean, above: string[] = []): object {
  const entries = Object.entries(map).flatMap(([key, value]: [string, unknown]): [string, unknown][] => {
    const path = [...above, key];
    if (!isPlainMap(value)) return value === undefined || goes(value, path) ? [] : [[key, value]];
    const rest = without(value, goes, path);
    return Object.keys(rest).length === 0 ? [] : [[key, rest]];
  });
  return Object.fromEntries(entries);
}
