import type { WorkloadAlerts } from "../definition.ts";
import { vectorAlerts } from "./alerts.ts";
import { recordingRules, records } from "./recordings.ts";

const groups = { vectors: vectorAlerts };

/** The rules of the `vectors` workload. */
export const vectors: WorkloadAlerts<typeof groups, typeof records> = { groups, records, recordingRules };
