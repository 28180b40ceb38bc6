/** Warnings that the kit's presets cause. Components omit them, but a node config no longer names its preset. Pure. */
import { canonicalJson, environmentPresets, layer, type Problem, readNodeConfig, sizePresets } from "@quorumkit/schema";

let presetWarnings: ReadonlySet<string> | undefined;

/** Returns whether a preset, a size or both cause this warning, with the same values. */
export function isPresetWarning(warning: Problem): boolean {
  presetWarnings ??= new Set(
    [{}, ...Object.values(environmentPresets)].flatMap((preset) =>
      [{}, ...Object.values(sizePresets).map(({ values }) => values)].flatMap((size) => {
        const config = layer({ system: "coordinator", node: { id: "node-1" } }, preset, size);
        return readNodeConfig(config).warnings.map((found) => canonicalJson(found));
      }),
    ),
  );
  return presetWarnings.has(canonicalJson(warning));
}
