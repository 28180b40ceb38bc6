/** Finds what a change to a cluster spec or a node config does to data, clients and protections. Pure. */
import { type ClusterSpec, clusterSpecSchema } from "./cluster-spec.ts";
import { implicitDefaults } from "./implicit-values.ts";
import { isEqual } from "./kit/changes.ts";
import { diffEntries, getEntryName } from "./kit/entries.ts";
import { type ImpactKind, type OptionChange, toImpacts } from "./kit/impact.ts";
import { wirePath } from "./kit/naming.ts";
import { valueAt } from "./kit/problems.ts";
import { quote } from "./kit/triggers.ts";
import { findDetails, listOptions, type OptionNode, schemaAt, unionBranch, unwrap } from "./kit/walk.ts";
import { type NodeConfig, nodeConfigSchema } from "./node-config.ts";
import { workloads } from "./workloads/index.ts";
import { keyValueSection } from "./workloads/limits.ts";

export interface FoundImpact {
  kind: ImpactKind;
  /** One sentence. It can name list items, but has no value of a secret option. */
  reason: string;
}

type Pair<Value = unknown> = readonly [before: Value, after: Value];

/** Omits `api`: the targets derive parts of it, and only the spec says whether clients reach it directly. */
export function listNodeImpacts(before: NodeConfig, after: NodeConfig): FoundImpact[] {
  const options = listOuterOptions(nodeConfigSchema).filter(({ path }) => path[0] !== "api");
  return compareConfigs(options, [before, after]);
}

export function listSpecImpacts(before: ClusterSpec, after: ClusterSpec): FoundImpact[] {
  const { kind } = after.target;
  const options = listOuterOptions(clusterSpecSchema).filter(({ path, details: { onlyOn = kind } }) => {
    const [section, target] = wirePath(path).replaceAll("_", "-").split(".");
    const isOtherTarget = section === "target" && path.length > 2 && target !== kind;
    return !isOtherTarget && [onlyOn].flat().includes(kind);
  });
  return compareConfigs(options, [withMembership(before), withMembership(after)]);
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

/** The limits of a disabled feature count too, because they apply to its existing data as soon as it is enabled again. */
function compareConfigs(options: readonly OptionNode[], roots: Pair<NodeConfig>): FoundImpact[] {
  return options.flatMap(({ path, schema }) => {
    const subject = wirePath(path);
    const isOtherSystem = workloads.some(({ name, system }) => name === path[0] && system.name !== roots[1].system);
    if (isOtherSystem && !subject.startsWith(keyValueSection)) return [];
    if (isEqual(...read(roots, path))) return [];
    const [before, after] = roots.map((root) => valueAt(root, path) ?? implicitDefaults[path.join(".")]?.(root));
    return compareOption(schema, { subject, before, after, parents: read(roots, path.slice(0, -1)), roots });
  });
}

function compareOption(schema: OptionNode["schema"], change: Omit<OptionChange, "entries">): FoundImpact[] {
  const { before, after, roots } = change;
  const details = findDetails(schema);
  if (details === undefined || isEqual(before, after)) return [];
  const { impact, entries } = details;
  const own = toImpacts(impact).flatMap(({ kind, when, effect }) => {
    const clause = when.describe({ ...change, entries });
    return clause === undefined ? [] : [{ kind, reason: `${clause}, which ${effect}.` }];
  });
  const entrySchema = schemaAt(schema, [0]);
  if (entries === undefined || entrySchema === undefined) return own;
  const ofFields = diffEntries(before, after, entries).changed.flatMap((pair) => {
    const entry = `the ${entries.noun} ${quote([getEntryName(pair[0], entries)])}`;
    return listOuterOptions(unionBranch(unwrap(entrySchema), pair[1])).flatMap(({ path, schema: field }) => {
      const [old, now] = read(pair, path);
      const parents = read(pair, path.slice(0, -1));
      return compareOption(field, {
        subject: `\`${wirePath(path)}\` of ${entry}`,
        before: old,
        after: now,
        parents,
        roots,
      });
    });
  });
  return [...own, ...ofFields];
}

function read([before, after]: Pair, path: readonly string[]): Pair {
  return [valueAt(before, path), valueAt(after, path)];
}
