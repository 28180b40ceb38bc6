/** Runbooks about inference requests and model servers: three nodes, each with a mock, under continuous client load. */
import { test } from "node:test";
import { GatewayClient } from "../inference/gateway.ts";
import type { MockBehaviour } from "../support/mock-ollama/behaviour.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { readPage } from "./page.ts";
import { RunbookRunner } from "./runbook-runner.ts";

const tiny = { name: "tiny:latest" };
const rare = { name: "rare:latest" };
const healthy = { models: [tiny], faults: [], firstTokenMilliseconds: 0, gpuShare: 1 };

test("inference", async (t) => {
  const mocks = await Promise.all([MockOllama.start(), MockOllama.start(), MockOllama.start()]);
  t.after(() => Promise.all(mocks.map((mock) => mock.refuse())));
  const [first, second] = mocks;
  const all = (behaviour: Partial<MockBehaviour>) => () => {
    for (const mock of mocks) mock.set({ ...healthy, ...behaviour });
  };
  const runner = await RunbookRunner.start(t, {
    system: "ollamamax",
    spec: { observability: { alerts: { thresholds: { certificate_expiry: "1h", request_latency: "1s" } } } },
    nodes: {
      fault_tolerance: { health_check_interval: "5s", redundancy: { enabled: true, default_factor: 2 } },
      inference: {
        scheduling: "round_robin",
        queue: { max_length: 20 },
        pulls: { enabled: false },
        retries: { budget_minimum: 0 },
        breaker: { open_for: "200ms", slow_start: "0s" },
      },
    },
    node: (position) => ({ inference: { backends: [{ name: "local", url: mocks[position]?.url }] } }),
  });
  const client = new GatewayClient(runner.observed.cluster.setup("node-1").url);
  const asking = setInterval(() => {
    client
      .send("/api/generate", { model: "tiny" })
      .then((response) => response.text())
      .catch(() => undefined);
  }, 100);
  t.after(() => {
    clearInterval(asking);
  });
  /** Runs a command that a runbook mentions inline. */
  const type =
    (command: string, ...names: string[]) =>
    () => {
      const text = names.map((name) => `quorumkit-node ${command} ${name} --config node.yaml`).join("\n");
      return runner.take({ section: "Mitigation", at: 0, language: "sh", text }, { alert: command });
    };
  const same = (): void => undefined;
  const nodes = ["node-1", "node-2", "node-3"];

  await runner.follow({
    alert: "InferenceModelCopiesMissing",
    cause: () => {
      first.set({ models: [tiny, rare] });
    },
    stays: true,
  });
  await runner.follow({ alert: "InferenceModelWithoutCopy", cause: () => first.refuse(), stays: true });
  await runner.follow({
    alert: "InferenceBackendDown",
    cause: same,
    actions: {
      "Restart the model server": async () => {
        await first.accept();
        second.set({ models: [tiny, rare] });
      },
    },
  });

  await runner.follow({ alert: "InferenceDrainForgotten", cause: type("drain", ...nodes), stays: true });
  await runner.follow({ alert: "InferenceRequestsRefused", cause: same, stays: true });
  await runner.follow({
    alert: "InferenceAllBackendsDown",
    cause: same,
    actions: { "quorumkit-node undrain NAME": type("undrain", ...nodes) },
  });

  await runner.follow({ alert: "InferenceFirstTokenSlow", cause: all({ firstTokenMilliseconds: 2_000 }), stays: true });
  await runner.follow({ alert: "InferenceQueueFilling", cause: same, actions: { "a smaller model": all({}) } });

  await runner.follow({
    alert: "InferenceCpuFallback",
    cause: all({ gpuShare: 0 }),
    actions: { "restart Ollama": all({}) },
  });

  const dropping = (afterTokens: number) => all({ faults: [{ kind: "drop", afterTokens, share: 0.5 }] });
  await runner.follow({ alert: "InferenceStreamsCut", cause: dropping(2), stays: true });
  await runner.follow({ alert: "InferenceRetryBudgetSpent", cause: dropping(0), stays: true });
  await runner.follow({ alert: "InferenceBreakerFlapping", cause: same, stays: true });
  await runner.follow({ alert: "InferenceBreakerOpen", cause: all({ faults: [{ kind: "error" }] }), stays: true });
  await runner.follow({ alert: "InferenceErrors", cause: same, actions: { "roll back one server": all({}) } });

  await t.test("the queries of runbooks whose scenario is not reproduced", async () => {
    for (const alert of ["InferenceModelThrashing", "InferenceOverheadHigh"]) {
      for (const block of (await readPage(alert)).blocks) await runner.take(block, { alert });
    }
  });
});
