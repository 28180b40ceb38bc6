/** The client traffic that each system's dashboards are drawn with. Each load stops when it is disposed. */
import { randomBytes } from "node:crypto";
import { VectorClient } from "../../../node-runtime/workloads/vectors/testing/client.ts";
import { runTraffic } from "../../browser/traffic.ts";
import { requestJson } from "../../support/json-request.ts";
import type { ObservedCluster } from "../../support/observed-cluster.ts";
import { batchOf, documentOf } from "../../vectors/grape-cluster.ts";

export const models = ["chat:latest", "code:latest", "embed:latest"] as const;

/** Runs a build farm with enough workers to keep its queue short, and writes, reads and watches keys. */
export function startTaskLoad({ balancer }: ObservedCluster): Disposable {
  const stop = new AbortController();
  const { signal } = stop;
  const call = async (path: string, body: unknown): Promise<Record<string, unknown>> => {
    const response = await requestJson(`${balancer.url}${path}`, { method: "POST", body }).catch(() => undefined);
    // The dashboards show failures. A worker whose claim failed tries again.
    return response?.status === 200 ? (response.body as Record<string, unknown>) : { tasks: [] };
  };
  void runTraffic(call, 20, signal);
  fetch(`${balancer.url}/api/v1/kv-watch?prefix=builds/`, { signal })
    .then(({ body }) => body?.pipeTo(new WritableStream()))
    .catch(() => undefined);
  const keys = repeat(500, async (round) => {
    const url = `${balancer.url}/api/v1/kv/builds/${round % 50}`;
    await requestJson(url, { method: "PUT", body: { round } });
    for (let read = 0; read < 3; read += 1) await requestJson(url, {});
  });
  return {
    [Symbol.dispose]: () => {
      stop.abort();
      keys[Symbol.dispose]();
    },
  };
}

export function startVectorLoad({ cluster }: ObservedCluster): Disposable {
  const clients = cluster.others().map((id) => new VectorClient(cluster.setup(id).url));
  return repeat(100, async (round) => {
    const query = round % 4 === 0 ? { query: `document ${round}` } : { vector: documentOf(round).vector };
    const [path, body] = round % 10 === 0 ? ["documents/batch", batchOf(round, 10)] : ["search", query];
    await clients[round % clients.length]?.send("POST", path, body);
  });
}

/** Each second, pushes two files of 256 KiB to 20 repositories in turn, and pulls each file three times. */
export function startArtifactLoad({ balancer }: ObservedCluster): Disposable {
  return repeat(500, async (round) => {
    const url = `${balancer.url}/api/v1/artifacts/builds/app-${round % 20}`;
    await (await fetch(url, { method: "PUT", body: randomBytes(256 * 1024) })).arrayBuffer();
    for (let pull = 0; pull < 3; pull += 1) await (await fetch(url)).arrayBuffer();
  });
}

/** Sends streamed chats and completions of varying length, and embedding requests. */
export function startInferenceLoad({ balancer }: ObservedCluster): Disposable {
  const [chat, code, embed] = models;
  return repeat(200, async (round) => {
    const prompt = `request ${round}`;
    const options = { num_predict: 10 + Math.floor(Math.random() * 50) };
    const choice = Math.random();
    const [path, body] =
      choice < 0.5
        ? ["chat", { model: chat, messages: [{ role: "user", content: prompt }], options }]
        : choice < 0.75
          ? ["generate", { model: code, prompt, options }]
          : ["embed", { model: embed, input: prompt }];
    const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
    await (await fetch(`${balancer.url}/api/${path}`, request)).arrayBuffer();
  });
}

/** Ignores failures, because the dashboards show them. */
function repeat(milliseconds: number, work: (round: number) => Promise<void>): Disposable {
  let round = 0;
  return setInterval(() => {
    work((round += 1)).catch(() => undefined);
  }, milliseconds);
}
