import type { CasesOf } from "../../../testing/case.ts";
import { histogram } from "../../../testing/sample.ts";

export const inferenceCases: CasesOf<"inference"> = ({ node, metrics }) => {
  const names = metrics.inference;
  const model = "llama3.2:1b";
  const responses = (code: string, worker = "orders-2", operation = "chat") =>
    node(names.requests, { operation, model, code, node: worker });
  const queue = (waiting: number, limit: number) => ({
    [node(names.queued)]: `${waiting}x20`,
    [node(names.queueLimit)]: `${limit}x20`,
  });
  const rejected = (reason: string, share: number) => ({
    [node(names.refused, { reason })]: `0+${share}x30`,
    [responses("429", "")]: `0+${share}x30`,
    [responses("200")]: `0+${1_000 - share}x30`,
  });
  const outcomes = (failed: number) => ({
    [responses("502")]: `0+${failed}x30`,
    [responses("200")]: `0+${100 - failed}x30`,
    // A healthy second operation must not mask the failures.
    [responses("200", "orders-2", "embed")]: "0+1000x30",
  });
  const firstToken = (suffix: string, labels: object) =>
    node(`${names.firstTokenSeconds}${suffix}`, { model, ...labels });
  const overhead = (suffix: string, labels: object) => node(`${names.overheadSeconds}${suffix}`, { ...labels });
  const streams = (aborted: number) => ({
    [node(names.cutStreams, { node: "orders-2" })]: `0+${aborted}x30`,
    [responses("200")]: "0+1000x30",
    [responses("200", "orders-3")]: "0+1000x30",
  });
  return {
    "InferenceQueueFilling/warning": {
      fires: [
        {
          about: "205 of 250 wait on one node",
          series: queue(205, 250),
          at: "5m",
          alerts: [{ labels: { job: "ollama-distributed", instance: "orders-1" }, value: "82%" }],
        },
      ],
      silent: [
        { about: "200 of 250 wait", series: queue(200, 250), at: "5m" },
        { about: "nobody may wait", series: queue(0, 0), at: "5m" },
      ],
    },
    "InferenceRequestsRefused/warning": {
      fires: [
        {
          about: "2% find the queue full",
          series: rejected("queue-full", 20),
          at: "12m",
          alerts: [{ value: "2%" }],
        },
      ],
      silent: [
        { about: "1% finds the queue full", series: rejected("queue-full", 10), at: "12m" },
        { about: "half have used their quota up", series: rejected("quota", 500), at: "12m" },
      ],
    },
    "InferenceRequestsRefused/critical": {
      fires: [
        { about: "1 of 5 finds no server", series: rejected("no-backend", 200), at: "10m", alerts: [{ value: "20%" }] },
      ],
      silent: [{ about: "1 of 10 waits too long", series: rejected("queue-timeout", 100), at: "10m" }],
    },
    "InferenceErrors/warning": {
      fires: [
        {
          about: "6% of one operation fail",
          series: outcomes(6),
          at: "12m",
          alerts: [{ labels: { operation: "chat" }, value: "6%" }],
        },
      ],
      silent: [{ about: "5% of it fail", series: outcomes(5), at: "12m" }],
    },
    "InferenceFirstTokenSlow/warning": {
      fires: [
        {
          about: "all answers take between 5 and 10 s to begin",
          series: histogram(firstToken, { above: 5, upTo: 10, times: 30 }),
          at: "17m",
          alerts: [{ labels: { model }, value: "9.75s" }],
        },
      ],
      silent: [
        {
          about: "all answers take between 2.5 and 5 s to begin",
          series: histogram(firstToken, { above: 2.5, upTo: 5, times: 30 }),
          at: "17m",
        },
      ],
    },
    "InferenceStreamsCut/warning": {
      fires: [
        {
          about: "2% of one node's answers break off",
          series: streams(20),
          at: "20m",
          alerts: [{ labels: { instance: "orders-2" }, value: "2%" }],
        },
      ],
      silent: [{ about: "1% of them does", series: streams(10), at: "20m" }],
    },
    "InferenceRetryBudgetSpent/warning": {
      fires: [
        {
          about: "a retry is denied every 2 seconds",
          series: { [node(names.retriesDenied)]: "0+30x20" },
          at: "12m",
          alerts: [{ value: "500m" }],
        },
      ],
      silent: [{ about: "it was spent before", series: { [node(names.retriesDenied)]: "30x20" }, at: "12m" }],
    },
    "InferenceOverheadHigh/warning": {
      fires: [
        {
          about: "all requests wait between 25 and 50 ms in the node",
          series: histogram(overhead, { above: 0.025, upTo: 0.05, times: 30 }),
          at: "17m",
          alerts: [{ labels: { instance: "orders-1" }, value: "49.75ms" }],
        },
      ],
      silent: [
        {
          about: "all requests wait between 10 and 25 ms",
          series: histogram(overhead, { above: 0.01, upTo: 0.025, times: 30 }),
          at: "17m",
        },
      ],
    },
  };
};
