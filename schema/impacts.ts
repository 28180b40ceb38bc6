/** Finds what a change to a cluster spec or a node config does to data, clients and protections. Pure. */
import { type ClusterSpec, clusterSpecSchema } from "./cluster-spec.ts";
import { implicitDefaults } from "./implicit-values.ts";
import { isEqual } from "./kit/changes.ts";
import { diffEntries, getEntryName, toList } from "./kit/entries.ts";
import { type ImpactKind, type OptionChange, toImpacts } from "./kit/impact.ts";
import { wirePath } from "./kit/naming.ts";
import { valueAt } from "./kit/problems.ts";
import { quote } from "./kit/triggers.ts";
import { findDetails, listOptions, type OptionNode, schemaAt, unionBranch, unwrap } from "./kit/walk.ts";
import { type NodeConfig, nodeConfigSchema } from "./node-config.ts";
import { ignoredByNode, ignoredBySpec, type IsIgnored, type OptionPath } from "./rules/ignored-options/lookup.ts";

export interface FoundImpact {
  kind: ImpactKind;
  /** One sentence. It can name list items, but has no value of a secret option. */
  reason: string;
}

type Pair<Value = unknown> = readonly [before: Value, after: Value];

/** Omits `api`: the targets derive parts of it, and only the spec says whether clients reach it directly. */
export function listNodeImpacts(before: NodeConfig, after: NodeConfig): FoundImpact[] {
  const options = listOuterOptions(nodeConfigSchema).filter(({ path }) => path[0] !== "api");
  return compareConfigs(options, [before, after], [ignoredByNode(before), ignoredByNode(after)]);
}

export function listSpecImpacts(before: ClusterSpec, after: ClusterSpec): FoundImpact[] {
  const { kind } = after.target;
  const options = listOuterOptions(clusterSpecSchema).filter(({ details: { onlyOn = kind } }) =>
    [onlyOn].flat().includes(kind),
  );
  const roots = [withMembership(before), withMembership(after)] as const;
  return compareConfigs(options, roots, [ignoredBySpec(before), ignoredBySpec(after)]);
}

/** Adds the parts of a node config that implicit values depend on. */
function withMembership(spec: ClusterSpec): NodeConfig {
  const member = { role: "member" };
  const peers = Array.from({ length: spec.members - 1 }, () => member);
  return { ...spec, node: member, cluster: { name: spec.name, peers } } as unknown as NodeConfig;
}

/** Omits the fields of list entries, and the options whose change `pulumi up` rejects. */
function listOuterOptions(schema: OptionNode["schema"]): OptionNode[] {
  return listOptions(schema).filter(
    ({ path, details }) => !path.includes("[]") && !path.includes("*") && details.apply !== "migrate",
  );
}

/**
 * Skips the options that both configs ignore. A limit can therefore be lowered unreported while its feature is disabled, so
 * the option that enables the feature must declare what the limit then deletes.
 */
function compareConfigs(
  options: readonly OptionNode[],
  roots: Pair<NodeConfig>,
  ignores: Pair<IsIgnored>,
): FoundImpact[] {
  return options.flatMap(({ path, schema }) => {
    if (isEqual(...read(roots, path))) return [];
    const [before, after] = roots.map((root) => valueAt(root, path) ?? implicitDefaults[path.join(".")]?.(root));
    const change = { subject: wirePath(path), before, after, parents: read(roots, path.slice(0, -1)), roots };
    return compareOption(schema, change, { paths: [path, path], ignores });
  });
}

/** An option's paths differ between the configs if its list entry has moved. */
interface OptionLocation {
  paths: Pair<OptionPath>;
  ignores: Pair<IsIgnored>;
}

function compareOption(
  schema: OptionNode["schema"],
  change: Omit<OptionChange, "entries">,
  { paths, ignores }: OptionLocation,
): FoundImpact[] {
  const { before, after, roots } = change;
  const details = findDetails(schema);
  if (details === undefined || isEqual(before, after) || (ignores[0](paths[0]) && ignores[1](paths[1]))) return [];
  const { impact, entries } = details;
  const own = toImpacts(impact).flatMap(({ kind, when, effect }) => {
    const clause = when.describe({ ...change, entries });
    return clause === undefined ? [] : [{ kind, reason: `${clause}, which ${effect}.` }];
  });
  const entrySchema = schemaAt(schema, [0]);
  if (entries === undefined || entrySchema === undefined) return own;
  const ofFields = diffEntries(before, after, entries).changed.flatMap((pair) => {
    const entry = `the ${entries.noun} ${quote([getEntryName(pair[0], entries)])}`;
    const oldEntryPath = [...paths[0], toList(before).indexOf(pair[0])];
    const newEntryPath = [...paths[1], toList(after).indexOf(pair[1])];
    return listOuterOptions(unionBranch(unwrap(entrySchema), pair[1])).flatMap(({ path, schema: field }) => {
      const [old, now] = read(pair, path);
      const parents = read(pair, path.slice(0, -1));
      const subject = `\`${wirePath(path)}\` of ${entry}`;
      const fieldPaths: Pair<OptionPath> = [oldEntryPath.concat(path), newEntryPath.concat(path)];
      return compareOption(field, { subject, before: old, after: now, parents, roots }, { paths: fieldPaths, ignores });
    });
  });
  return [...own, ...ofFields];
}

function read([before, after]: Pair, path: readonly string[]): Pair {
  return [valueAt(before, path), valueAt(after, path)];
}
