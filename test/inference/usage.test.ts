/** What the nodes of a cluster must share: the usage of API keys, and models that were added on another node's backend. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { usageResponse } from "../../node-runtime/workloads/inference/usage/route.ts";
import { run } from "../support/command.ts";
import { nodeCommand } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { GatewayCluster } from "./cluster-gateway.ts";
import { stateTimeout } from "./gateway.ts";

const adminToken = "admin-token-c0b7d2f4918a6e35";
const key = "support-key-5d1e8f7a3c2b9046";
const limit = 1_000_000;

test("three nodes", async (t) => {
  const apiKeys = [{ key, name: "Support", permissions: ["data:inference"], quotas: { tokens_per_day: limit } }];
  const more = {
    security: { auth: { enabled: true }, admin_token: adminToken, api_keys: apiKeys },
    fault_tolerance: { redundancy: { enabled: false }, health_check_interval: "5m" },
  };
  const cluster = await GatewayCluster.start(t, [{}, {}, {}], { more, key: adminToken });

  await t.test("a model that was added on another node's backend is usable at once", async () => {
    const client = cluster.client("node-1");
    assert.equal((await client.generate("new")).status, 404);
    cluster.mock("node-3").set({ models: [{ name: "tiny:latest" }, { name: "new:latest" }] });
    const { status, headers } = await client.generate("new");
    assert.deepEqual([status, headers.get("x-quorumkit-backend")], [200, "node-3/local"]);
  });

  await t.test("usage covers all nodes, counts forwarded requests once, and survives a shutdown", async () => {
    const expected = { requests: 0, input_tokens: 0, output_tokens: 0 };
    const generate = async (id: string): Promise<void> => {
      const body = { model: "new", prompt: "hello", stream: false };
      const counts = await cluster
        .client(id)
        .expectOk<{ prompt_eval_count: number; eval_count: number }>("/api/generate", body, { key });
      expected.requests += 1;
      expected.input_tokens += counts.prompt_eval_count;
      expected.output_tokens += counts.eval_count;
    };
    for (const id of cluster.nodes.others()) await generate(id);
    await until("the other nodes have saved their counts", stateTimeout, async () => {
      const { keys } = usageResponse.parse(await cluster.client("node-1").expectOk("/api/v1/inference/usage"));
      return keys[0]?.total.requests === expected.requests || undefined;
    });
    await generate("node-2");
    assert.equal(await cluster.nodes.stop("node-2"), 0);

    const output = await run(nodeCommand, ["usage", "--json", "--config", cluster.nodes.setup("node-1").file]);
    const [support] = usageResponse.parse(JSON.parse(output)).keys;
    assert.deepEqual(support?.total, expected);
    assert.equal(support.quota?.remaining, limit - support.today.input_tokens - support.today.output_tokens);
  });
});
