/** `/api/v1/load`: the node's load over the last few minutes. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { problemResponses } from "../http/problem.ts";
import { intervalSeconds, type LoadSample, type LoadSampler, windowSeconds } from "../load/sampler.ts";

const series = z.array(z.number());
const nullableSeries = z.array(z.number().nullable());

const loadResponse = z.object({
  interval_seconds: z.number().describe("Time between samples"),
  window_seconds: z.number().describe("Maximum age of a sample"),
  times: z.array(z.iso.datetime()).describe("End time of each sample, oldest first"),
  requests_per_second: series.describe("Responses per second, including those to the status page"),
  error_share: nullableSeries.describe(
    "Fraction of responses with a 5xx status, from 0 to 1. Null if there were no responses",
  ),
  latency_p50_ms: nullableSeries.describe("Median request latency, excluding streams and long polls"),
  latency_p95_ms: nullableSeries.describe("95th percentile of request latency"),
  commits_per_second: nullableSeries.describe("Durable store commits per second. Null while the store is not open"),
  cpu_share: series.describe("CPU usage of the process. 1 means one full core"),
  rss_bytes: series.describe("Resident memory of the process"),
  event_loop_mean_delay_ms: series,
  event_loop_maximum_delay_ms: series,
  tasks: z
    .record(z.string(), nullableSeries)
    .nullable()
    .describe("Tasks by state at the end of each sample. Null if the workload has no tasks"),
});

/** Also responds while the node starts or drains, which is when operators need it. */
export function loadRoutes(parent: FastifyInstance, { load }: { load: Pick<LoadSampler, "samples"> }): void {
  parent.withTypeProvider<ZodTypeProvider>().get(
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
  const states = [...new Set(samples.flatMap(({ tasks }) => Object.keys(tasks ?? {})))];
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
        : Object.fromEntries(states.map((state) => [state, samples.map(({ tasks }) => tasks?.[state] ?? null)])),
  };
}

/** Four significant digits are enough for a chart and keep the response small. */
function rounded(value: number): number {
  return Number(value.toPrecision(4));
}
