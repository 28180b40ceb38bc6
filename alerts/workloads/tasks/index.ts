import { inhibit } from "../../rule.ts";
import type { WorkloadAlerts } from "../definition.ts";
import { taskAlerts } from "./alerts.ts";
import { recordingRules, records } from "./recordings.ts";

const groups = { tasks: taskAlerts };

/** The rules of the `tasks` workload. */
export const tasks: WorkloadAlerts<typeof groups, typeof records> = {
  groups,
  records,
  recordingRules,
  inhibitedByQuorumLoss: ["TasksNotClaimed", "QueueTimeHigh"],
  inhibitions: [
    // Without workers, tasks fail at their deadlines.
    inhibit(["TasksNotClaimed"], ["TasksFailing"], ["cluster", "type"]),
    inhibit(["TasksFailing"], ["TasksDeadLettered"], ["cluster", "type"]),
  ],
};
