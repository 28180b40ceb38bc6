import assert from "node:assert/strict";
import { test } from "node:test";
import { containsFragment, toFragments } from "./secret-fragments.ts";

test("detects a string regardless of quoting, escaping or case", () => {
  const contains = (secret: string, value: unknown) => containsFragment(value, toFragments(secret));
  assert.ok(contains("https://10.20.0.5:9000/", { egress: [{ cidr: "10.20.0.5/32" }] }));
  assert.ok(contains("https://10.20.0.5:9000/", { port: 9000 }));
  assert.ok(contains('Our "Bucket"', JSON.stringify({ name: 'Our "Bucket"' })));
  assert.ok(contains("our bucket", "https://s3/our%20bucket"));
  assert.ok(contains("Rack_Seven", { "rack-seven": true }));
  assert.ok(!contains("https://store.internal", "https://127.0.0.1:8080"));
  assert.deepEqual(toFragments("/a/db"), []);
});
