import { keyspacePrefix } from "../../api/key-value/keyspace.ts";
import type { GrowthRestrictions } from "../../store/growth.ts";

/** @param quotaPrefixes see `Workload.quotaPrefixes` */
export function getGrowthRestrictions(quotaPrefixes: readonly string[] = []): GrowthRestrictions {
  return { keys: [keyspacePrefix, ...quotaPrefixes], values: [keyspacePrefix] };
}
