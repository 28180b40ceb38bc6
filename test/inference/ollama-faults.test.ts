/**
 * Three nodes with three real Ollama servers and a tiny model. Half of the model servers are killed under load, and then an
 * entire node. Requests that had not started streaming still succeed; the others end with a clean error.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { copyModels, startOllama, type RunningOllama } from "../support/ollama/ollama.ts";
import { provideTinyModel } from "../support/ollama/tiny-model.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { writeMemberConfig } from "./cluster-gateway.ts";
import { GatewayClient, stateTimeout } from "./gateway.ts";
import { StreamLoad, tally, type RequestResult } from "./stream-load.ts";

/** Exceeds the model servers' total concurrency, so that some requests are queued. */
const clients = 8;
/** Long enough that a kill interrupts some streams. */
const tokens = 64;

interface Member {
  id: string;
  ollama: RunningOllama;
}

async function start(t: TestContext, count: number): Promise<{ nodes: RunningCluster; members: Member[] }> {
  const nodes = await RunningCluster.create(t, count);
  const members: Member[] = [];
  t.after(() => Promise.all(members.map(({ ollama }) => ollama.stop())));
  for (const id of nodes.others()) {
    const ollama = await startOllama();
    const [first] = members;
    members.push({ id, ollama });
    if (first !== undefined) await copyModels(first.ollama, ollama);
    else await provideTinyModel(ollama.url, "tiny", { parameters: { num_predict: tokens } });
    await writeMemberConfig(nodes, id, {
      fault_tolerance: { redundancy: { enabled: false }, health_check_interval: "5s" },
      inference: {
        backends: [{ name: "local", url: ollama.url, max_concurrent: 2 }],
        // On two cores, requests wait a long time for the one remaining server.
        queue: { timeout: "2m" },
        breaker: { open_for: "1s", slow_start: "1s" },
      },
    });
    nodes.launch(id);
  }
  await nodes.ready();
  for (const { id } of members) await waitForHealthy(nodes, id, count);
  return { nodes, members };
}

function waitForHealthy(nodes: RunningCluster, id: string, count: number): Promise<unknown> {
  return until(`${id} sees ${count} healthy model servers`, stateTimeout, async () => {
    const backends = await new GatewayClient(nodes.setup(id).url).backends();
    return backends.filter(({ healthy }) => healthy).length === count || undefined;
  });
}

/** Asserts that only streams that had started before the kill ended with an error. */
function assertOnlyStartedStreamsFailed(
  t: TestContext,
  what: string,
  results: readonly RequestResult[],
  killed: number,
): void {
  t.diagnostic(`${what}: ${tally(results)}`);
  const after = results.filter(({ asked: requested }) => requested > killed);
  t.diagnostic(`${what}: asked after the kill: ${tally(after)}`);
  const wrong = results.filter(({ how }) => how === "refused" || how === "broken");
  assert.deepEqual(wrong, []);
  const cut = results.filter(({ how }) => how === "error-record");
  assert.ok(
    cut.every(({ asked: requested, began }) => began && requested < killed),
    JSON.stringify(cut),
  );
  assert.ok(cut.length <= clients, `${cut.length} streams were cut, and only ${clients} were under way`);
  assert.ok(after.length > 0);
  assert.ok(after.every(({ how }) => how === "whole"));
}

test("survives losing half of all model servers under load", async (t) => {
  const { nodes, members } = await start(t, 3);
  const urls = members.map(({ id }) => nodes.setup(id).url);
  const load = new StreamLoad({ urls: () => urls, model: "tiny", clients });
  await load.waitForMore(3 * clients);
  // Two of three: more than half.
  const [, ...victims] = members;
  const killed = performance.now();
  await Promise.all(victims.map(({ ollama }) => ollama.kill()));
  await load.waitForMore(3 * clients);
  assertOnlyStartedStreamsFailed(t, "two of three model servers killed", await load.stop(), killed);
  for (const { id } of members) await waitForHealthy(nodes, id, 1);
});

test("survives losing an entire node and its model server under load", async (t) => {
  const { nodes, members } = await start(t, 3);
  const [victim, ...rest] = members;
  assert.ok(victim !== undefined);
  // The victim's own clients lose their connection. What matters are the requests that other nodes forwarded to it.
  const urls = rest.map(({ id }) => nodes.setup(id).url);
  const load = new StreamLoad({ urls: () => urls, model: "tiny", clients });
  await load.waitForMore(3 * clients);
  const killed = performance.now();
  await Promise.all([nodes.kill(victim.id), victim.ollama.kill()]);
  await load.waitForMore(3 * clients);
  assertOnlyStartedStreamsFailed(t, "one of three nodes killed", await load.stop(), killed);
  await nodes.ready(rest.map(({ id }) => id));
});
