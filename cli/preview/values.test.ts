import assert from "node:assert/strict";
import { test } from "node:test";
import { unknownValue } from "../../components/provider/core/values.ts";
import { describeChange } from "./values.ts";

const peers = (...ids: string[]) => ids.map((id, index) => ({ id, port: 8080 + index }));

test("formats values as JSON, and labels missing and unknown values", () => {
  assert.deepEqual(describeChange("api.port", 8080, undefined), [
    { option: "api.port", before: "8080", after: "(none)" },
  ]);
  const [row] = describeChange("api.port", undefined, unknownValue);
  assert.deepEqual(row, { option: "api.port", before: "(none)", after: "(known only during the update)" });
});

const rows = (option: string, before: unknown, after: unknown): string[] =>
  describeChange(option, before, after).map((row) => `${row.option}: ${row.before} -> ${row.after}`);

test("reports only the added, removed and changed entries of a list", () => {
  assert.deepEqual(rows("cluster.peers", peers("a", "b"), peers("a", "b", "c")), [
    "cluster.peers: without c -> with c",
  ]);
  assert.deepEqual(rows("cluster.peers", peers("a", "b", "c"), [{ id: "b", port: 9000 }]), [
    "cluster.peers: with a -> without a",
    "cluster.peers: with c -> without c",
    "cluster.peers.b.port: 8081 -> 9000",
  ]);
  assert.deepEqual(rows("cluster.peers", peers("a", "b"), peers("a", "b").toReversed()), [
    "cluster.peers: (the same entries) -> (in a different order)",
  ]);
});

test("hides only the secret fields of an entry", () => {
  const key = { name: "ci", key: "old-0123456789abcdef", quotas: {} };
  const changed = { ...key, key: "new-0123456789abcdef", quotas: { tokens_per_day: 0 } };
  assert.deepEqual(rows("security.api_keys", [key], [changed, { ...key, name: "web" }]), [
    "security.api_keys: without web -> with web",
    "security.api_keys.ci.key: (hidden) -> (hidden)",
    "security.api_keys.ci.quotas.tokens_per_day: (none) -> 0",
  ]);
  assert.deepEqual(rows("security.auth.providers", [{ type: "jwt", secret: "a" }], [{ type: "jwt", secret: "b" }]), [
    "security.auth.providers.jwt.secret: (hidden) -> (hidden)",
  ]);
});

test("names a rule by its position", () => {
  const rule = (tag: string, keep_last: number) => ({ tags: [tag], keep_last });
  assert.deepEqual(rows("artifacts.retention.tags", [rule("a", 1), rule("b", 20)], [rule("a", 1), rule("b", 50)]), [
    "artifacts.retention.tags[1].keep_last: 20 -> 50",
  ]);
});

test("shows a short list of strings in full, and only the difference of a long one", () => {
  assert.deepEqual(rows("api.allowed_hosts", ["a"], ["a", "b"]), ['api.allowed_hosts: ["a"] -> ["a","b"]']);
  const hosts = Array.from({ length: 20 }, (_, index) => `host-${index}`);
  assert.deepEqual(rows("api.allowed_hosts", hosts, hosts.slice(0, -1)), [
    "api.allowed_hosts: with host-19 -> without host-19",
  ]);
});
