/**
 * Probes the witnesses and the other regions for metrics. A region's Prometheus scrapes only that region's nodes, so they
 * must report everything else.
 */
import { nodeMetrics } from "@quorumkit/schema";
import { Loop } from "../common/loop.ts";
import type { Metrics } from "../metrics/metrics.ts";
import type { Region } from "./region.ts";

const probeMilliseconds = 5_000;

/** Probes in the background, so that an unreachable region does not delay a scrape. */
export function startProbes(metrics: Metrics, region: Region): Loop {
  const { witnesses, others, log } = region.parts;
  const witnessUp = metrics.gauge(nodeMetrics.regionWitnessUp);
  const primaries = metrics.gauge(nodeMetrics.regionPrimaries);
  return new Loop({
    round: async () => {
      const [reachable, statuses] = await Promise.all([witnesses.probe(), others.statuses()]);
      // A reload may have changed the list of witnesses.
      witnessUp.reset();
      for (const { url, up } of reachable) witnessUp.set({ witness: url }, Number(up));
      // A deposed primary keeps its role until it reaches the witnesses, but it rejects writes and is harmless.
      const own = region.standing.primaryRevision() === undefined ? 0 : 1;
      primaries.set(own + statuses.filter(({ writable }) => writable).length);
      return probeMilliseconds;
    },
    onError: (error) => {
      log.warn({ reason: (error as Error).message }, "probing the witnesses and the other regions failed");
    },
  });
}
