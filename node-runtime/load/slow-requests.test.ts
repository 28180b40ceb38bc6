import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import fastify from "fastify";
import { stringify } from "yaml";
import { LiveConfig } from "../config/live-config.ts";
import { loadConfig } from "../config/load.ts";
import { recordingLog, temporaryDirectory } from "../node/testing/in-process-node.ts";
import { trackSlowRequests, SlowRequestLog, createSlowRequestLog } from "./slow-requests.ts";

test("keeps the latest 200 requests that reach the threshold, newest first", () => {
  const slow = new SlowRequestLog(10);
  const at = new Date();
  for (let milliseconds = 0; milliseconds < 300; milliseconds += 1) {
    slow.record({ at, method: "GET", route: "/a", status: 200, milliseconds });
  }
  const latest = slow.latest(1000).map(({ milliseconds }) => milliseconds);
  assert.deepEqual(
    latest,
    Array.from({ length: 200 }, (_unused, index) => 299 - index),
  );
  assert.equal(slow.latest(3).length, 3);
});

test("records the route instead of the path, and skips streams, long polls and unknown paths", async (t) => {
  const slow = new SlowRequestLog(0);
  const app = fastify();
  t.after(() => app.close());
  trackSlowRequests(app, slow);
  app.get("/kv/*", () => "value");
  app.get("/events", { config: { stream: true } }, () => "event");
  app.get("/claim", { config: { waits: true } }, () => "task");
  for (const path of ["/kv/secret", "/events", "/claim", "/nowhere"]) await app.inject(path);
  assert.deepEqual(
    slow.latest(10).map(({ method, route, status }) => [method, route, status]),
    [["GET", "/kv/*", 200]],
  );
});

test("applies a reloaded monitoring.slow_request_time and keeps the existing entries", async (t) => {
  const file = join(await temporaryDirectory(t), "node.yaml");
  const base = "system: coordinator\nnode: { id: node-1 }\n";
  await writeFile(file, base);
  const load = () => loadConfig({ file });
  const live = new LiveConfig(await load(), { load, log: recordingLog().log });
  const slow = createSlowRequestLog(live);
  const record = (milliseconds: number): void => {
    slow.record({ at: new Date(), method: "GET", route: "/a", status: 200, milliseconds });
  };
  for (const milliseconds of [499, 500]) record(milliseconds);
  await writeFile(file, base + stringify({ monitoring: { slow_request_time: "2s" } }));
  assert.equal((await live.reload()).outcome, "applied");
  for (const milliseconds of [1999, 2000]) record(milliseconds);
  assert.deepEqual(
    slow.latest(10).map(({ milliseconds }) => milliseconds),
    [2000, 500],
  );
});
