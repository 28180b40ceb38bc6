/** Client helpers for testing an ollamamax cluster on any target. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { provideTinyModel } from "./ollama/tiny-model.ts";
import { until } from "./until.ts";

/** Options that speed up model discovery and replication for tests. */
export const fastModelOptions = {
  fault_tolerance: { health_check_interval: "5s", redundancy: { update_interval: "1m" } },
} as const;

export interface ChatResponse {
  content: string;
  /** `<node id>/<name>` of the model server that responded. */
  backend: string;
}

/**
 * Sends a chat request.
 * @throws AssertionError with the response if it is not valid
 */
export async function chat(address: string, model: string): Promise<ChatResponse> {
  const response = await fetch(`${address}/api/chat`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ model, stream: false, messages: [{ role: "user", content: "Who leads?" }] }),
  });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  const { message, done } = JSON.parse(text) as { message: { role: string; content: string }; done: boolean };
  assert.deepEqual([message.role, done], ["assistant", true]);
  return { content: message.content, backend: response.headers.get("x-quorumkit-backend") ?? "" };
}

/**
 * Uploads the tiny model through the client address, and sends it a chat. All model servers but one are drained meanwhile, so
 * that further copies must come from replication.
 */
export async function provideModel(t: TestContext, stack: Stack, address: string, model: string): Promise<void> {
  const { adminToken } = await stack.outputs();
  const headers = { authorization: `Bearer ${String(adminToken?.value)}` };
  const others = (await waitForHealthyBackends(address, 3)).slice(1);
  const setAll = async (action: "drain" | "undrain"): Promise<void> => {
    for (const id of others) {
      const response = await fetch(`${address}/api/v1/inference/backends/${id}/${action}`, { method: "POST", headers });
      assert.equal(response.status, 200, await response.text());
    }
  };
  await setAll("drain");
  await provideTinyModel(address, model);
  await setAll("undrain");
  const { backend } = await until(`${model} answers`, 180_000, () => chat(address, model));
  assert.match(backend, /^[a-z0-9-]+-\d+\/local$/);
  t.diagnostic(`${model} was answered by ${backend}`);
}

/**
 * Waits until `count` nodes have a copy of the model.
 * @returns their ids, sorted
 */
export function waitForCopies(
  address: string,
  model: string,
  count: number,
  headers: Record<string, string> = {},
): Promise<string[]> {
  return until(`${count} copies of ${model}`, 540_000, async () => {
    const response = await fetch(`${address}/api/v1/inference/models`, { headers });
    const { models } = (await response.json()) as { models: { name: string; copies: { node_id: string }[] }[] };
    const found = models.find(({ name }) => name === model || name === `${model}:latest`);
    const nodes = [...new Set((found?.copies ?? []).map(({ node_id: id }) => id))].sort();
    return nodes.length >= count ? nodes : undefined;
  });
}

/** Waits until `count` model servers are healthy. */
export function waitForHealthyBackends(address: string, count: number): Promise<string[]> {
  return until(`${count} healthy model servers`, 360_000, async () => {
    const response = await fetch(`${address}/api/v1/inference/backends`);
    const { backends } = (await response.json()) as { backends: { id: string; healthy: boolean }[] };
    const healthy = backends.filter((backend) => backend.healthy).map(({ id }) => id);
    return healthy.length >= count ? healthy.sort() : undefined;
  });
}

/**
 * Kills the model server that responded last, and checks that all further requests succeed. The model must have a copy
 * elsewhere.
 * @param kill kills the model server of the node with that id
 */
export async function assertSurvivesBackendLoss(
  t: TestContext,
  address: string,
  model: string,
  kill: (id: string) => Promise<unknown>,
): Promise<string> {
  const [lost = ""] = (await chat(address, model)).backend.split("/");
  await kill(lost);
  const responses: ChatResponse[] = [];
  for (let count = 0; count < 12; count += 1) responses.push(await chat(address, model));
  const others = [...new Set(responses.map(({ backend }) => backend))].sort();
  t.diagnostic(`without the model server of ${lost}: ${responses.length} answers of ${others.join(", ")}`);
  return lost;
}
