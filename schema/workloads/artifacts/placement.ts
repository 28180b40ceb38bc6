/** Evaluates `artifacts.placement` for a region. */
import type { SharedConfig } from "../../sections.ts";

type Config = Pick<SharedConfig, "artifacts">;
type Kind = "public" | "sensitive" | "compliance" | "cached";

/** Whether a region may store and serve content of this kind. */
export function isAllowedIn({ artifacts: { placement } }: Config, kind: Kind, region: string): boolean {
  const rule = placement[`${kind}Data`];
  if (rule === "anywhere" || rule === "nearest_cluster") return true;

  if (rule === "specific_region") return placement.specificRegions.includes(region);
  return (placement.onPremisesRegions?.includes(region) ?? false) === (rule === "on_premises");
}

/** Whether a region may store every repository. A class without repositories restricts nothing. */
export function storesAllData(config: Config, region: string): boolean {
  const { placement } = config.artifacts;
  const used = (["sensitive", "compliance"] as const).filter((kind) => placement[`${kind}Repositories`].length > 0);
  return [...used, "public" as const].every((kind) => isAllowedIn(config, kind, region));
}
