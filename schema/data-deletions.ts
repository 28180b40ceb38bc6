/** Finds the changes to a node config that make the cluster delete stored data. Pure. */
import { implicitDefaults } from "./implicit-values.ts";
import { parseDuration } from "./kit/duration.ts";
import { wirePath } from "./kit/naming.ts";
import { valueAt } from "./kit/problems.ts";
import { listOptions } from "./kit/walk.ts";
import { type NodeConfig, nodeConfigSchema } from "./node-config.ts";
import { workloads } from "./workloads/index.ts";

const declarations = listOptions(nodeConfigSchema).flatMap(({ path, details: { deletesData } }) =>
  deletesData === undefined ? [] : [{ path, ...deletesData }],
);

/**
 * Returns one sentence per option, without the values, which may be secret. The limits of a disabled feature count too,
 * because they apply to its existing data as soon as it is enabled again.
 */
export function listDataDeletions(before: NodeConfig, after: NodeConfig): string[] {
  return declarations.flatMap(({ path, when, what }) => {
    const isUnused = workloads.some(({ name, system }) => name === path[0] && system.name !== after.system);
    if (isUnused || valueAt(before, path) === valueAt(after, path)) return [];
    const deletes = when === "enabled" ? valueAt(after, path) === true : getLimit(after, path) < getLimit(before, path);
    return deletes ? [`${wirePath(path)} is ${when}, which deletes ${what}.`] : [];
  });
}

function getLimit(config: NodeConfig, path: readonly string[]): number {
  const value = valueAt(config, path) ?? implicitDefaults[path.join(".")]?.(config) ?? Infinity;
  return typeof value === "string" ? parseDuration(value) : Number(value);
}
