import assert from "node:assert/strict";
import { test } from "node:test";
import { holdsTrace, tracesOf } from "./traces.ts";

test("detects a string regardless of quoting, escaping or case", () => {
  const holds = (secret: string, value: unknown) => holdsTrace(value, tracesOf(secret));
  assert.ok(holds("https://10.20.0.5:9000/", { egress: [{ cidr: "10.20.0.5/32" }] }));
  assert.ok(holds("https://10.20.0.5:9000/", { port: 9000 }));
  assert.ok(holds('Our "Bucket"', JSON.stringify({ name: 'Our "Bucket"' })));
  assert.ok(holds("our bucket", "https://s3/our%20bucket"));
  assert.ok(holds("Rack_Seven", { "rack-seven": true }));
  assert.ok(!holds("https://store.internal", "https://127.0.0.1:8080"));
  assert.deepEqual(tracesOf("/a/db"), []);
});
