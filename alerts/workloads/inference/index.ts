import type { AlertName } from "../../alert-rules.ts";
import { inhibit } from "../../rule.ts";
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
    inhibit(["InferenceAllBackendsDown"], causedByOutage),
    inhibit(["InferenceBackendDown"], ["InferenceBreakerOpen", "InferenceBreakerFlapping"], ["cluster", "backend"]),
    // Copies stay missing while their transfer fails.
    inhibit(["ModelTransferFailing"], ["InferenceModelCopiesMissing"]),
    // Rejected requests are the result of a full queue.
    inhibit(["InferenceRequestsRefused"], ["InferenceQueueFilling"]),
  ],
};
