/** The SLO definitions that alerts and dashboards share. routes.ts defines the routes that count. */
import { parseDuration } from "./kit/duration.ts";
import { requestSeconds } from "./metrics/definition.ts";

/** A regular expression for server errors. 501 is not one: the client requested a feature that the system lacks. */
export const serverErrorStatuses = "50[02-9]|5[1-9].";

/** Returns the smallest request histogram bound that covers the latency, in seconds. */
export function getBucketBound(latency: string): number {
  const targetSeconds = parseDuration(latency) / 1_000;
  return requestSeconds.find((bound) => bound >= targetSeconds) ?? Math.max(...requestSeconds);
}
