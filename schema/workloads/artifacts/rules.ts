/** Validation rules for the `artifacts` workload. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { type Rule, violationIf } from "../../rules/rule.ts";
import type { SharedConfig } from "../../sections.ts";

export const rules: readonly Rule<SharedConfig>[] = [
  {
    id: "artifact-bucket-is-named",
    severity: "error",
    description: "Backend s3 names its bucket.",
    reads: ["artifacts.storage"],
    check: ({ artifacts: { storage } }) =>
      violationIf(storage.backend === "s3" && storage.s3.bucket === undefined, {
        path: "artifacts.storage.s3.bucket",
        message: "backend s3 needs the name of a bucket",
        want: "a bucket, or artifacts.storage.backend: filesystem",
      }),
    counterexample: { artifacts: { storage: { backend: "s3" } } },
  },
  {
    id: "artifact-access-key-is-whole",
    severity: "error",
    description: "An access key has its secret, and the other way round.",
    reads: ["artifacts.storage.s3"],
    check: ({ artifacts: { storage } }) =>
      violationIf((storage.s3.accessKeyId === undefined) !== (storage.s3.secretAccessKey === undefined), {
        path: `artifacts.storage.s3.${storage.s3.accessKeyId === undefined ? "accessKeyId" : "secretAccessKey"}`,
        message: "access_key_id and secret_access_key belong together",
        want: "both or neither",
      }),
    counterexample: { artifacts: { storage: { s3: { access_key_id: "AKIAEXAMPLE" } } } },
  },
  {
    id: "specific-regions-are-named",
    severity: "error",
    description: "A placement in specific regions says which.",
    reads: ["artifacts.placement"],
    check: ({ artifacts: { placement } }) => {
      const { specificRegions, ...classes } = placement;
      return violationIf(specificRegions.length === 0 && Object.values(classes).includes("specific_region"), {
        path: "artifacts.placement.specificRegions",
        message: "a placement is specific_region, but no region is named",
        want: "at least one region",
      });
    },
    counterexample: { artifacts: { placement: { compliance_data: "specific_region" } } },
  },
  {
    id: "consistency-all-stops-at-one-failure",
    severity: "warning",
    description: "With consistency all, one node that is down stops writes to the blocks it holds.",
    reads: ["artifacts.consistencyLevel"],
    check: ({ artifacts: { consistencyLevel } }) =>
      violationIf(consistencyLevel === "all", {
        path: "artifacts.consistencyLevel",
        message: "one node that is down stops writes to the blocks it holds",
        want: "quorum",
      }),
    counterexample: { artifacts: { consistency_level: "all" } },
  },
];

export const clusterRules: readonly Rule<ClusterSpec>[] = [
  {
    id: "artifact-copies-within-members",
    severity: "error",
    description: "Every copy of a block is on another member. A bucket makes its own copies.",
    reads: ["system", "members", "artifacts.replicationFactor", "artifacts.storage.backend"],
    check: ({ system, members, artifacts: { replicationFactor, storage } }) =>
      violationIf(
        system === "maif" &&
          storage.backend === "filesystem" &&
          replicationFactor !== undefined &&
          replicationFactor > members,
        {
          path: "artifacts.replicationFactor",
          message: "there are fewer members than copies of a block",
          want: `at most ${members}, the number of members`,
        },
      ),
    counterexample: { system: "maif", artifacts: { replication_factor: 3 } },
  },
  {
    id: "artifacts-have-a-primary",
    severity: "error",
    description: "A whole cluster can't be secondary or cache: nothing would hold the originals.",
    reads: ["system", "artifacts.role"],
    check: ({ system, artifacts: { role } }) =>
      system === "maif" && role !== undefined && role !== "primary"
        ? [
            {
              path: "artifacts.role",
              message: `as every node would be ${role}, nothing would hold the originals`,
              want: "no role in the spec: members are primaries and secondaries, gateways caches",
            },
          ]
        : [],
    counterexample: { system: "maif", artifacts: { role: "cache" } },
  },
];
