/** Alerts for the `vectors` workload. */
import { toPromDuration, seconds } from "../../promql.ts";
import { records } from "./recordings.ts";
import type { RuleContext } from "../../input.ts";
import type { AlertDefinitions } from "../../rule.ts";

export function vectorAlerts({ recorded, input }: RuleContext) {
  const { searchLatency } = input.thresholds;
  return {
    "HighSearchLatency/warning": {
      expression: `${recorded(records.searchSeconds)} > ${seconds(searchLatency)}`,
      for: "2m",
      keepFiringFor: "5m",
      summary: "Searches of {{ $labels.cluster }} are slow",
      description: `1 of 20 searches takes longer than {{ $value | humanizeDuration }} (limit ${toPromDuration(searchLatency)}).`,
    },
  } satisfies AlertDefinitions;
}
