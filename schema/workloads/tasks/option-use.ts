/** Where the options of the `tasks` workload have an effect. */
import type { OptionUse } from "../../rules/ignored-options/mode.ts";

export const optionUse: OptionUse = {
  exclusive: [
    "security.apiKeys.[].taskTypes",
    "loadBalancer.connections.longPolls",
    "observability.alerts.thresholds.queueWait",
  ],
  shared: ["tasks.keyValue"],
  modes: [
    {
      options: ["loadBalancer.timeouts.inference", "loadBalancer.connections.transfers"],
      when: () => true,
      because: "system coordinator has no inference requests or transfers",
      fix: "set load_balancer.timeouts.read or load_balancer.connections.long_polls",
    },
  ],
};
