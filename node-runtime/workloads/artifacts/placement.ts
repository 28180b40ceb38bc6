/** Applies `artifacts.placement`: the class of a repository, and whether this region may store a class. */
import type { NodeConfig } from "@quorumkit/schema";
import { isAllowedIn } from "@quorumkit/schema/internal/workloads/artifacts/placement.ts";
import type { ApiProblem } from "../../http/problem.ts";
import type { WorkloadContext } from "../workload.ts";
import { matchesAny } from "./input/names.ts";
import type { DataClass } from "./layout.ts";
import { artifactProblem } from "./problems.ts";

type Kind = DataClass | "cached";

/** Whether this node may store and serve content of this kind. */
export function isAllowedHere(config: NodeConfig, kind: Kind): boolean {
  return config.multiRegion === undefined || isAllowedIn(config, kind, config.multiRegion.region);
}

/** Whether this node's cluster should have the blocks of this class. Only a region with a cluster of its own omits any. */
export function isExpectedHere(config: NodeConfig, dataClass: DataClass): boolean {
  return config.multiRegion?.mode !== "standby" || isAllowedHere(config, dataClass);
}

/** Whether this cluster takes new content of this class. A member whose region is unknown checks each block itself. */
export function acceptsClass(context: Pick<WorkloadContext, "config" | "cluster">, dataClass: DataClass): boolean {
  const config = context.config();
  if (!isAllowedHere(config, dataClass)) return false;
  if (config.multiRegion?.mode !== "stretched") return true;
  return context.cluster.nodes().every(({ region }) => region === undefined || isAllowedIn(config, dataClass, region));
}

export function classOfRepository({ artifacts: { placement } }: NodeConfig, name: string): DataClass {
  if (matchesAny(placement.complianceRepositories, name)) return "compliance";
  return matchesAny(placement.sensitiveRepositories, name) ? "sensitive" : "public";
}

export function placementDenied(dataClass: DataClass): ApiProblem {
  const detail = `artifacts.placement.${dataClass}_data does not allow this content in this region`;
  return artifactProblem("placement-denied", detail);
}
