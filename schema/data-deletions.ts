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
    const isReduced = (from: NodeConfig, to: NodeConfig): boolean =>
      getRules(from, path).some((rule) => !getRules(to, path).includes(rule));
    const deletes = {
      enabled: () => valueAt(after, path) === true,
      lowered: () => getLimit(after, path) < getLimit(before, path),
      reduced: () => isReduced(before, after),
      // A removed rule may have kept what the others delete.
      changed: () => getRules(after, path).length > 0 && (isReduced(before, after) || isReduced(after, before)),
    }[when]();
    return deletes ? [`${wirePath(path)} is ${when}, which deletes ${what}.`] : [];
  });
}

function getRules(config: NodeConfig, path: readonly string[]): string[] {
  return ((valueAt(config, path) ?? []) as unknown[]).map((rule) => JSON.stringify(rule));
}

function getLimit(config: NodeConfig, path: readonly string[]): number {
  const value = valueAt(config, path) ?? implicitDefaults[path.join(".")]?.(config) ?? Infinity;
  return typeof value === "string" ? parseDuration(value) : Number(value);
}
