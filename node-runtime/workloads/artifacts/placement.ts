/** Applies `artifacts.placement`: the class of a repository, and whether this region may store a class. */
import type { NodeConfig } from "@quorumkit/schema";
import type { ApiProblem } from "../../http/problem.ts";
import type { WorkloadContext } from "../workload.ts";
import { matchesAny } from "./input/names.ts";
import type { DataClass } from "./layout.ts";
import { artifactProblem } from "./problems.ts";

type Kind = DataClass | "cached";

function isAllowedIn({ artifacts: { placement } }: NodeConfig, kind: Kind, region: string | undefined): boolean {
  const rule = placement[`${kind}Data`];
  if (rule === "anywhere" || rule === "nearest_cluster") return true;
  if (region === undefined) return false;
  if (rule === "specific_region") return placement.specificRegions.includes(region);
  return (placement.onPremisesRegions?.includes(region) ?? false) === (rule === "on_premises");
}

/** Whether this node's region keeps content of this kind. The members of a stretched cluster all share their blocks. */
export function isKeptHere(config: NodeConfig, kind: Kind): boolean {
  const { multiRegion } = config;
  if (multiRegion === undefined || (multiRegion.mode === "stretched" && kind !== "cached")) return true;
  return isAllowedIn(config, kind, multiRegion.region);
}

/** Whether new content of this class may be stored by this cluster. */
export function acceptsClass(context: Pick<WorkloadContext, "config" | "cluster">, dataClass: DataClass): boolean {
  const config = context.config();
  if (config.multiRegion?.mode !== "stretched") return isKeptHere(config, dataClass);
  return context.cluster.nodes().every(({ region }) => isAllowedIn(config, dataClass, region));
}

export function classOfRepository({ artifacts: { placement } }: NodeConfig, name: string): DataClass {
  if (matchesAny(placement.complianceRepositories, name)) return "compliance";
  return matchesAny(placement.sensitiveRepositories, name) ? "sensitive" : "public";
}

export function placementDenied(dataClass: DataClass): ApiProblem {
  const detail = `artifacts.placement.${dataClass}_data does not allow this content in this region`;
  return artifactProblem("placement-denied", detail);
}
