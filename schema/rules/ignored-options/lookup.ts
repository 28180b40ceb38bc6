/** Tells whether a config ignores an option. If it does both before and after a change, that change has no effect. Pure. */
import { type ClusterSpec, clusterSpecModel, clusterSpecSchema } from "../../cluster-spec.ts";
import { engineOfNode } from "../../implicit-values.ts";
import { readIfReliable } from "../../kit/partial-parse.ts";
import { type NodeConfig, nodeConfigSchema } from "../../node-config.ts";
import { ignoringModes } from "./all.ts";
import type { IgnoringMode } from "./mode.ts";

/** camelCase names, and the position of a list entry. */
export type OptionPath = readonly (string | number)[];

export type IsIgnored = (path: OptionPath) => boolean;

function matchModes(applies: (mode: IgnoringMode, index: number) => boolean): IsIgnored {
  return (path) => {
    const pattern = `${path.map((key) => (typeof key === "number" ? "[]" : key)).join(".")}.`;
    const isWithin = (section: string): boolean => pattern.startsWith(`${section}.`);
    const index = path.find((key) => typeof key === "number") ?? 0;
    return ignoringModes.some(
      (mode) => mode.options.some(isWithin) && !(mode.except ?? []).some(isWithin) && applies(mode, index),
    );
  };
}

export function ignoredBySpec(spec: ClusterSpec): IsIgnored {
  return matchModes((mode, index) => mode.when(spec, index));
}

const specOnlySections = Object.keys(clusterSpecSchema.shape).filter((name) => !(name in nodeConfigSchema.shape));

/** Fails closed: a mode does not apply if it depends on an option that only the spec has, such as the target. */
export function ignoredByNode(config: NodeConfig): IsIgnored {
  const consensus = { ...config.consensus, engine: engineOfNode(config) };
  const value: ClusterSpec = { ...clusterSpecSchema.parse(clusterSpecModel.smallest), ...config, consensus };
  const partial = { value, unreliable: specOnlySections };
  return matchModes((mode, index) => readIfReliable(partial, (spec) => mode.when(spec, index)) === true);
}
