import type { NodeConfig } from "@quorumkit/schema";

/** Returns a getter for settings derived from the config. They are recomputed only if the config object changes. */
export function liveSettings<Settings>(
  config: () => NodeConfig,
  read: (config: NodeConfig) => Settings,
): () => Settings {
  let latest: { config: NodeConfig; settings: Settings } | undefined;
  return () => {
    const current = config();
    if (latest?.config !== current) latest = { config: current, settings: read(current) };
    return latest.settings;
  };
}
