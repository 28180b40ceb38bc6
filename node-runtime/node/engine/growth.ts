import { keyspacePrefix } from "../../api/key-value/keyspace.ts";
import type { GrowthRestrictions } from "../../store/growth.ts";
import type { Workload } from "../../workloads/workload.ts";

export function getGrowthRestrictions({ quotaPrefixes = [], updatePrefixes = [] }: Workload): GrowthRestrictions {
  return { keys: [keyspacePrefix, ...quotaPrefixes], values: [keyspacePrefix], updates: updatePrefixes };
}
