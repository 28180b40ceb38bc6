/** `/api/v1/load`: the node's load over the last few minutes. */
import { loadResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import * as z from "zod";
import { problemResponses } from "../http/problem.ts";
import { intervalSeconds, type LoadSample, type LoadSampler, windowSeconds } from "../load/sampler.ts";
import type { App } from "./deps.ts";

/** Also responds while the node starts or drains, which is when operators need it. */
export function loadRoutes(app: App, { load }: { load: Pick<LoadSampler, "samples"> }): void {
  app.get(
    "/api/v1/load",
    {
      config: { always: true },
      schema: {
        tags: ["status"],
        summary: "Get this node's load over the last 15 minutes",
        description:
          "Samples are kept in memory and are lost when the node restarts. For long-term data, scrape the metrics port.",
        response: { 200: loadResponse, ...problemResponses(401, 403) },
      },
    },
    (_request, reply) => {
      void reply.header("cache-control", "no-store");
      return loadReport(load.samples());
    },
  );
}

/**
 * Builds one series per metric, all of the same length.
 * @param samples oldest first
 */
function loadReport(samples: readonly LoadSample[]): z.infer<typeof loadResponse> {
  const column = (value: (sample: LoadSample) => number): number[] => samples.map((sample) => rounded(value(sample)));
  const nullable = (value: (sample: LoadSample) => number | null | undefined): (number | null)[] =>
    samples.map((sample) => {
      const measured = value(sample) ?? null;
      return measured === null ? null : rounded(measured);
    });
  const states = [...new Set(samples.flatMap(({ counts }) => Object.keys(counts ?? {})))];
  return {
    interval_seconds: intervalSeconds,
    window_seconds: windowSeconds,
    times: samples.map(({ at }) => new Date(at).toISOString()),
    requests_per_second: column((sample) => sample.requestsPerSecond),
    error_share: nullable((sample) => sample.errorShare),
    latency_p50_ms: nullable((sample) => sample.latencyP50Milliseconds),
    latency_p95_ms: nullable((sample) => sample.latencyP95Milliseconds),
    commits_per_second: nullable((sample) => sample.commitsPerSecond),
    cpu_share: column((sample) => sample.cpuShare),
    rss_bytes: samples.map(({ rssBytes }) => rssBytes),
    event_loop_mean_delay_ms: column((sample) => sample.loopMeanDelayMilliseconds),
    event_loop_maximum_delay_ms: column((sample) => sample.loopMaximumDelayMilliseconds),
    tasks:
      states.length === 0
        ? null
        : Object.fromEntries(states.map((state) => [state, samples.map(({ counts }) => counts?.[state] ?? null)])),
  };
}

/** Four significant digits are enough for a chart and keep the response small. */
function rounded(value: number): number {
  return Number(value.toPrecision(4));
}
