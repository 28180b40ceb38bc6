/** Rejects deployments that would lose a workload's datasets, which quorumkit copies neither to regions nor to members. */
import type { ClusterSpec } from "../cluster-spec.ts";
import type { NodeConfig } from "../node-config.ts";
import type { Dataset, WorkloadData } from "../workloads/data.ts";
import { standbyNodeExample } from "./multi-region.ts";
import { threeRegions } from "./region-examples.ts";
import { type Rule, type Violation, violationIf } from "./rule.ts";

const isManaged = (dataset: Dataset): boolean => dataset.kind === "primary" && dataset.managed === true;

/** Returns the rules for one workload, or none if it declares no replicated dataset. */
export function createDatasetRules(
  system: string,
  { datasets }: WorkloadData,
): { cluster: Rule<ClusterSpec>[]; node: Rule<NodeConfig>[] } {
  const names = datasets.filter((each) => each.replication === "standby" && !isManaged(each)).map(({ name }) => name);
  if (names.length === 0) return { cluster: [], node: [] };
  const common = {
    id: `${system}-has-no-standby-regions`,
    severity: "error",
    description: `System ${system} does not support standby mode, because datasets are not replicated between regions.`,
  } as const;
  const check = (actualSystem: string, path: string, mode: string | undefined): Violation[] => {
    if (actualSystem !== system || mode !== "standby") return [];
    const message = `system ${system} does not support standby mode: its files (${names.join(", ")}) are not replicated between regions, so a failover would lose them`;
    return [{ path, message, want: "a single region, with backups in a different region" }];
  };
  return {
    cluster: [
      {
        ...common,
        reads: ["system", "regions.mode"],
        check: (spec) => check(spec.system, "regions.mode", spec.regions.mode),
        counterexample: threeRegions("standby", [], { system }),
      },
    ],
    node: [
      {
        ...common,
        reads: ["system", "multiRegion.mode"],
        check: (config) => check(config.system, "multiRegion.mode", config.multiRegion?.mode),
        counterexample: { ...standbyNodeExample, system },
      },
    ],
  };
}

/** Returns the rule that limits a workload to one member if a backup, which has only the leader's files, could lack some. */
export function createSingleMemberRules(system: string, { datasets }: WorkloadData): Rule<ClusterSpec>[] {
  const local = datasets.filter((dataset) => dataset.backup && !isManaged(dataset));
  if (local.length === 0) return [];
  const names = local.map(({ name }) => name).join(", ");
  return [
    {
      id: `${system}-has-one-member`,
      severity: "error",
      description: `System ${system} supports only one member, because its datasets are not copied between members.`,
      reads: ["system", "members"],
      check: (spec) =>
        violationIf(spec.system === system && spec.members > 1, {
          path: "members",
          message: `system ${system} does not copy its files (${names}) between members, so backups would be incomplete`,
          want: "1",
        }),
      counterexample: { system, members: 3 },
    },
  ];
}
