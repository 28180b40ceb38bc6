/** Formats the comparison as tables. */
import { aimedRate, aims, failureRates, type InferenceReport, type TargetReport, imageLoad } from "./inference.ts";
import type { LoadResult, Quantiles } from "./load.ts";
import { placementBackends } from "./placement.ts";

type Cell = string | number;

export function describeInference(report: InferenceReport): string {
  const { targets, seconds } = report;
  const measured = targets.filter(({ unavailable }) => unavailable === null);
  return [
    `one mock model server through each of them, ${seconds} s a measurement; ${report.pinning}`,
    ...targets.flatMap(({ name, unavailable }) =>
      unavailable === null ? [] : [`${name} was not measured: ${unavailable}`],
    ),
    "",
    "chats without a stream, open loop, latency from the time that was meant (ms):",
    latencies(measured, "whole"),
    "",
    `the same beside one chat a second with a picture of ${imageLoad.megabytes} MB:`,
    latencies(measured, "besidePictures"),
    "",
    "streams of 20 tokens at 50 tokens/s, open loop (ms; a chunk's delay is from its write to its read):",
    table(
      [
        "",
        "rate/s",
        "first p50",
        "first p99",
        "added p50",
        "added p99",
        "chunk p50",
        "chunk p99",
        "added p50",
        "failed",
      ],
      measured.flatMap(({ name, streams }) =>
        streams.map(({ rate, result, added }) => [
          name,
          rate,
          ...pair(result.firstToken),
          ...pair(added?.firstToken),
          ...pair(result.chunk),
          added?.chunk.p50 ?? "",
          failures(result),
        ]),
      ),
    ),
    "",
    "closed loop of 64 clients, and resident memory (MB):",
    table(
      ["", "req/s", "busy", "req/core-s", "streams/core-s", "RSS start", "RSS after", "with p2p"],
      measured.flatMap(({ name, capacity, streamCapacity, rss }) =>
        capacity === null || rss === null
          ? []
          : [
              [
                name,
                capacity.perSecond,
                `${Math.round(capacity.busy * 100)} %`,
                capacity.perCoreSecond,
                streamCapacity?.perCoreSecond ?? "",
                rss.start,
                rss.after,
                rss.withP2p ?? "",
              ],
            ],
      ),
    ),
    "(req/core-s: requests for each second of the proxy's processor time; below about 95 % busy, the load generator and the model server were the limit of req/s)",
    "",
    `one of two model servers killed in the middle, ${failureRates.whole} chats and ${failureRates.streams} streams a second:`,
    table(
      ["", "kind", "sent", "answered", "refused", "no answer", "ended w. error", "cut silently", "unfinished"],
      measured.flatMap(({ name, failure }) =>
        failure === null
          ? []
          : [
              [name, "chats", ...outcomes(failure.whole)],
              [name, "streams", ...outcomes(failure.streams)],
            ],
      ),
    ),
    "",
    ...verdict(measured),
    `a request is placed among ${placementBackends} model servers in ${report.placementMicroseconds} µs`,
  ].join("\n");
}

function latencies(measured: readonly TargetReport[], run: "whole" | "besidePictures"): string {
  return table(
    ["", "rate/s", "p50", "p99", "added p50", "added p99", "failed"],
    measured.flatMap((target) =>
      target[run].map(({ rate, result, added }) => [
        target.name,
        rate,
        ...pair(result.latency),
        ...pair(added?.latency),
        failures(result),
      ]),
    ),
  );
}

function pair(quantiles: Quantiles | undefined): Cell[] {
  return quantiles === undefined ? ["", ""] : [quantiles.p50, quantiles.p99];
}

function failures(result: LoadResult): Cell {
  return result.sent - result.answered;
}

function outcomes(result: LoadResult): Cell[] {
  const refused = Object.entries(result.refused).map(([status, count]) => `${count}x ${status}`);
  return [
    result.sent,
    result.answered,
    refused.length === 0 ? 0 : refused.join(", "),
    result.broken,
    result.endedWithError,
    result.cut,
    result.unfinished,
  ];
}

/** Compares the results with the targets. */
function verdict(measured: readonly TargetReport[]): string[] {
  const find = (name: TargetReport["name"]): TargetReport | undefined =>
    measured.find((target) => target.name === name);
  const own = find("quorumkit");
  if (own === undefined) return [];
  const at = own.whole.find(({ rate }) => rate === aimedRate);
  const lines: string[] = [];
  if (at?.added != null) {
    const { p50, p99 } = at.added.latency;
    lines.push(`quorumkit at ${aimedRate}/s adds p50 ${p50} ms (aim < ${aims.p50}), p99 ${p99} ms (aim < ${aims.p99})`);
  }
  if (own.rss !== null) lines.push(`quorumkit takes ${own.rss.after} MB (aim < ${aims.rssMegabytes})`);
  const ratio = (other: TargetReport | undefined): number | undefined =>
    own.capacity === null || other?.capacity == null
      ? undefined
      : Number((own.capacity.perCoreSecond / other.capacity.perCoreSecond).toFixed(2));
  const nginx = ratio(find("nginx"));
  if (nginx !== undefined) lines.push(`quorumkit does ${nginx}x nginx for each core (aim >= ${aims.nginxRatio}x)`);
  const litellm = ratio(find("litellm"));
  if (litellm !== undefined)
    lines.push(`quorumkit does ${litellm}x LiteLLM for each core (aim >= ${aims.litellmRatio}x)`);
  const [ownDelay, nginxDelay] = [own, find("nginx")].map((target) => target?.besidePictures[0]?.added?.latency.p99);
  if (ownDelay !== undefined && nginxDelay !== undefined)
    lines.push(
      `beside pictures, quorumkit adds p99 ${ownDelay} ms, nginx ${nginxDelay} ms (aim <= ${aims.imageRatio}x)`,
    );
  return lines;
}

function table(head: readonly Cell[], rows: readonly (readonly Cell[])[]): string {
  const all = [head, ...rows].map((row) => row.map(String));
  const widths = head.map((_, column) => Math.max(...all.map((row) => (row[column] ?? "").length)));
  return all
    .map((row) =>
      row
        .map((cell, column) => (column === 0 ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0)))
        .join("  "),
    )
    .join("\n");
}
