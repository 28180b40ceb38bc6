/** Dashboard options for tests. */
import { readClusterSpec, type SystemName } from "@quorumkit/schema";
import type { DashboardOptions } from "../index.ts";

/** Returns the options for a system with the spec defaults. */
export function createOptions(
  system: SystemName,
  observability: Readonly<Record<string, unknown>> = {},
): DashboardOptions {
  const { value, errors } = readClusterSpec({ name: "test", system, members: 3, observability });
  if (value === undefined) throw new Error(errors.map(({ message }) => message).join("; "));
  return { system, alerts: value.observability.alerts, runbooks: "https://runbooks.example.com/alerts/" };
}
