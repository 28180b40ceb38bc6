/** The test cases of all alerts. */
import type { AlertGroup, KnownAlertKey } from "../alert-rules.ts";
import type { CasesOf, RuleCases, WatchdogCases } from "./case.ts";
import { artifactCases } from "../workloads/artifacts/testing/cases.ts";
import { backupCases, drillCases } from "./cases/backups.ts";
import { faultCases, faultToleranceCases } from "./cases/fault-tolerance.ts";
import { inferenceCases } from "../workloads/inference/testing/request-cases.ts";
import { loadBalancerCases } from "./cases/load-balancer.ts";
import { modelServerCases } from "../workloads/inference/testing/model-server-cases.ts";
import { nodeCases } from "./cases/nodes.ts";
import { quorumCases } from "./cases/quorum.ts";
import { recoveryCases } from "./cases/recovery.ts";
import { regionCases } from "./cases/regions.ts";
import { requestCases } from "./cases/requests.ts";
import { resourceCases } from "./cases/resources.ts";
import { settingCases } from "./cases/settings.ts";
import { storeCases } from "./cases/store.ts";
import { taskCases } from "../workloads/tasks/testing/cases.ts";
import { vectorCases } from "../workloads/vectors/testing/cases.ts";
import { monitoringCases } from "./cases/monitoring.ts";
import type { Sample } from "./sample.ts";

const groups: { readonly [Group in AlertGroup]: CasesOf<Group> } = {
  nodes: nodeCases,
  quorum: quorumCases,
  store: storeCases,
  resources: resourceCases,
  requests: requestCases,
  faults: faultCases,
  faultTolerance: faultToleranceCases,
  recovery: recoveryCases,
  settings: settingCases,
  backups: backupCases,
  drills: drillCases,
  regions: regionCases,
  inference: inferenceCases,
  modelServers: modelServerCases,
  tasks: taskCases,
  vectors: vectorCases,
  artifacts: artifactCases,
  loadBalancer: loadBalancerCases,
  watching: monitoringCases,
};

/** Returns the test cases of every alert by key, including alerts that do not apply to the sample. */
export function allCases(sample: Sample): Readonly<Record<KnownAlertKey, RuleCases | WatchdogCases>> {
  return Object.assign({}, ...Object.values(groups).map((cases) => cases(sample))) as Record<
    KnownAlertKey,
    RuleCases | WatchdogCases
  >;
}
