import type { AlertName } from "../../alert-rules.ts";
import { matchAlerts } from "../../rule.ts";
import type { WorkloadAlerts } from "../definition.ts";
import { modelServerAlerts } from "./model-servers.ts";
import { inferenceAlerts } from "./requests.ts";

const groups = { inference: inferenceAlerts, modelServers: modelServerAlerts };

/** The alerts that also fire if all model servers are down. */
const causedByOutage: readonly AlertName[] = [
  "InferenceBackendDown",
  "InferenceBreakerOpen",
  "InferenceBreakerFlapping",
  "InferenceModelWithoutCopy",
  "InferenceModelCopiesMissing",
  "InferenceQueueFilling",
  "InferenceRequestsRefused",
  "InferenceErrors",
  "InferenceFirstTokenSlow",
  "InferenceStreamsCut",
  "InferenceRetryBudgetSpent",
];

export const inference: WorkloadAlerts<typeof groups, never> = {
  groups,
  inhibitedByQuorumLoss: ["InferenceModelCopiesMissing"],
  inhibitions: [
    {
      sources: [matchAlerts("InferenceAllBackendsDown")],
      targets: [matchAlerts(...causedByOutage)],
      equal: ["cluster"],
    },
    {
      sources: [matchAlerts("InferenceBackendDown")],
      targets: [matchAlerts("InferenceBreakerOpen", "InferenceBreakerFlapping")],
      equal: ["cluster", "backend"],
    },
    // Copies stay missing while their transfer fails.
    {
      sources: [matchAlerts("ModelTransferFailing")],
      targets: [matchAlerts("InferenceModelCopiesMissing")],
      equal: ["cluster"],
    },
    // Rejected requests are the result of a full queue.
    {
      sources: [matchAlerts("InferenceRequestsRefused")],
      targets: [matchAlerts("InferenceQueueFilling")],
      equal: ["cluster"],
    },
  ],
};
