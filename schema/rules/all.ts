/** The rule sets for node configs and cluster specs. */
import type { ClusterSpec } from "../cluster-spec.ts";
import type { NodeConfig } from "../node-config.ts";
import { workloads } from "../workloads/index.ts";
import { autoscalingRules } from "./autoscaling.ts";
import { backupCopyRules, regionalBackupCopyRules } from "./backup-copies.ts";
import { backupRules } from "./backup.ts";
import { consensusRules } from "./consensus.ts";
import { faultToleranceRules } from "./fault-tolerance.ts";
import { kubernetesRules } from "./kubernetes.ts";
import { loadBalancerRules } from "./load-balancer.ts";
import { membershipRules } from "./membership.ts";
import { multiRegionRules } from "./multi-region.ts";
import { networkingRules } from "./networking.ts";
import { observabilityRules } from "./observability.ts";
import { nodeExposureRules, exposureRules } from "./reach.ts";
import { regionDataRules } from "./region-data.ts";
import { regionModeRules } from "./region-modes.ts";
import { healthCheckRule } from "./regions-dns.ts";
import { regionPlatformRules } from "./region-platform.ts";
import { regionsRules } from "./regions.ts";
import { restoreRules } from "./restore.ts";
import type { Rule } from "./rule.ts";
import { nodeApiKeyRule, securityRules } from "./security.ts";
import { storageRules } from "./storage.ts";
import { createDatasetRules, createSingleMemberRules } from "./datasets.ts";

const datasetRules = workloads.map(({ system, data }) => createDatasetRules(system.name, data));

const shared = [
  ...consensusRules,
  ...networkingRules,
  ...storageRules,
  ...backupRules,
  ...backupCopyRules,
  ...restoreRules,
  ...faultToleranceRules,
  ...securityRules,
  ...exposureRules,
  ...workloads.flatMap(({ rules = [] }) => rules),
];

/** The shared rules plus those about a node's relation to its peers. */
export const nodeRules: readonly Rule<NodeConfig>[] = [
  ...shared,
  nodeApiKeyRule,
  ...nodeExposureRules,
  ...membershipRules,
  ...multiRegionRules,
  ...datasetRules.flatMap(({ node }) => node),
];

/** The shared rules plus those that need the entire cluster. */
export const clusterRules: readonly Rule<ClusterSpec>[] = [
  ...shared,
  ...workloads.flatMap((workload) => workload.clusterRules ?? []),
  ...autoscalingRules,
  ...regionsRules,
  ...regionModeRules,
  ...regionDataRules,
  ...regionalBackupCopyRules,
  healthCheckRule,
  ...regionPlatformRules,
  ...datasetRules.flatMap(({ cluster }) => cluster),
  ...workloads.flatMap(({ system, data }) => createSingleMemberRules(system.name, data)),
  ...loadBalancerRules,
  ...observabilityRules,
  ...kubernetesRules,
];
