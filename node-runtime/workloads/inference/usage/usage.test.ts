/** Tests the usage route and command on a complete node. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { call, startTestNode, temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { json, post, startStubBackend } from "../testing/gateway.ts";
import { usageCommand } from "./command.ts";
import { usageResponse } from "./route.ts";

const adminToken = "admin-token-4f1d0c7be2a95836";
const apiKey = (name: string, tokensPerDay?: number) => ({
  name,
  key: `sk-${name}-0123456789abcdef`,
  permissions: ["data:inference", "data:read"],
  ...(tokensPerDay === undefined ? {} : { quotas: { tokens_per_day: tokensPerDay } }),
});

test("reports each key's usage and remaining quota, across a restart and config changes", async (t) => {
  const done = { model: "tiny", done: true, prompt_eval_count: 1_200, eval_count: 34 };
  const stub = await startStubBackend(t, (request, response) => {
    json(request.method === "GET" ? { models: [{ name: "tiny:latest" }] } : done)(request, response);
  });
  const directory = await temporaryDirectory(t);
  const keysFile = join(directory, "keys.yaml");
  await writeFile(keysFile, JSON.stringify([apiKey("Filed")]));
  let now = Date.parse("2026-03-10T12:00:00Z");
  const start = (keys: object[]) => {
    const security = { auth: { enabled: true }, admin_token: adminToken, api_keys: keys, api_keys_file: keysFile };
    const config = { system: "ollamamax", security, inference: { backends: [{ name: "a", url: stub.url }] } };
    return startTestNode(t, config, { now: () => now, dataDirectory: join(directory, "data") });
  };
  let node = await start([apiKey("Limited", 100_000), apiKey("Late"), apiKey("Old"), apiKey("Small", 1_000)]);
  const generate = async (key: string, model = "tiny") =>
    (await post(node, "/api/generate", { model, prompt: "hi", stream: false }, { "x-api-key": key })).status;
  const get = (query: string, key = adminToken) =>
    call(node.url, `/api/v1/inference/usage${query}`, { headers: { "x-api-key": key } });

  assert.equal(await generate(apiKey("Limited").key), 200);
  now += 86_400_000;
  for (const name of ["Limited", "Filed", "Late", "Old", "Small"]) assert.equal(await generate(apiKey(name).key), 200);
  assert.equal(await generate(adminToken), 200);
  assert.equal(await generate(apiKey("Small").key), 429);
  assert.equal(await generate(apiKey("Limited").key, "unknown"), 404);
  await node.stop();
  node = await start([apiKey("Limited", 100_000), apiKey("Late", 500), apiKey("Small", 1_000), apiKey("Unused")]);
  assert.equal(await generate(apiKey("Limited").key), 200);

  const twice = { requests: 2, input_tokens: 2_400, output_tokens: 68 };
  assert.deepEqual(usageResponse.parse((await get("?key=Limited")).body).keys, [
    {
      name: "Limited",
      configured: true,
      today: twice,
      quota: { tokens_per_day: 100_000, remaining: 97_532, resets_at: "2026-03-12T00:00:00.000Z" },
      total: { requests: 3, input_tokens: 3_600, output_tokens: 102 },
      days: [
        { date: "2026-03-11", ...twice },
        { date: "2026-03-10", requests: 1, input_tokens: 1_200, output_tokens: 34 },
      ],
    },
  ]);
  assert.deepEqual(usageResponse.parse((await get("?key=Limited&days=1")).body).keys[0]?.total, twice);
  assert.equal((await get("", apiKey("Limited").key)).status, 403);
  for (const query of ["?days=0", "?days=91", "?days=x", "?name=Old"]) assert.equal((await get(query)).status, 400);

  const file = join(directory, "node.yaml");
  const api = { port: Number(new URL(node.url).port) };
  const security = { auth: { enabled: true }, admin_token: adminToken };
  await writeFile(file, JSON.stringify({ system: "ollamamax", node: { id: "node-1" }, api, security }));
  const run = async (key?: string) => {
    const lines: string[] = [];
    const write = (text: string) => lines.push(...text.split("\n"));
    await usageCommand([file], key, { json: false, out: write, err: write, style: (_format, text) => text });
    return lines;
  };
  assert.deepEqual(await run(), [
    "KEY            REQUESTS  INPUT  OUTPUT    QUOTA  REMAINING  30 DAYS",
    "Filed                 1  1,200      34        -          -    1,234",
    "Late                  1  1,200      34      500        500    1,234",
    "Limited               2  2,400      68  100,000     97,532    3,702",
    "Old (removed)         1  1,200      34        -          -    1,234",
    "Small                 1  1,200      34    1,000          0    1,234",
    "Unused                0      0       0        -          -        0",
    "",
    "requests and tokens of today (UTC); the last column has all tokens of the last 30 days",
  ]);
  assert.deepEqual(await run("Limited"), [
    "DAY (UTC)   REQUESTS  INPUT  OUTPUT",
    "2026-03-11         2  2,400      68",
    "2026-03-10         1  1,200      34",
    "total              3  3,600     102",
    "",
    "Limited has 97,532 of 100,000 tokens left until 2026-03-12T00:00:00.000Z",
  ]);
  await assert.rejects(run("Limitd"), /no API key is named "Limitd"; did you mean Limited\?/);
});
