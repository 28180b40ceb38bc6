import type { AlertName } from "../../alert-rules.ts";
import { oneOf } from "../../rule.ts";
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
    { sources: [oneOf("InferenceAllBackendsDown")], targets: [oneOf(...causedByOutage)], equal: ["cluster"] },
    {
      sources: [oneOf("InferenceBackendDown")],
      targets: [oneOf("InferenceBreakerOpen", "InferenceBreakerFlapping")],
      equal: ["cluster", "backend"],
    },
    // Copies stay missing while their transfer fails.
    {
      sources: [oneOf("ModelTransferFailing")],
      targets: [oneOf("InferenceModelCopiesMissing")],
      equal: ["cluster"],
    },
    // Rejected requests are the result of a full queue.
    {
      sources: [oneOf("InferenceRequestsRefused")],
      targets: [oneOf("InferenceQueueFilling")],
      equal: ["cluster"],
    },
  ],
};
