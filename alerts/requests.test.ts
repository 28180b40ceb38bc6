import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { getBucketBound } from "@quorumkit/schema/internal/slo.ts";
import { bucketMatcher, clientRequests, serverErrorStatus, timedRequests } from "./requests.ts";
import type { Matcher } from "./promql.ts";

const openapi = JSON.parse(readFileSync(join(import.meta.dirname, "..", "docs", "openapi.json"), "utf8")) as {
  paths: Record<string, unknown>;
};
/** The node's route patterns, as they appear in its metrics. */
const routes = Object.keys(openapi.paths).map((path) => path.replaceAll(/\{(\w+)\}/g, ":$1"));

/** Prometheus anchors regular expressions at both ends. */
function matches(matcher: Matcher | undefined, value: string): boolean {
  assert.ok(typeof matcher === "object");
  if ("matches" in matcher) return new RegExp(`^(?:${matcher.matches})$`).test(value);
  assert.ok("matchesNot" in matcher);
  return !new RegExp(`^(?:${matcher.matchesNot})$`).test(value);
}

test("counts all requests except probes and region requests", () => {
  const excluded = routes.filter((route) => !matches(clientRequests.route, route));
  assert.deepEqual(excluded.sort(), [
    "/api/health",
    "/api/health/db",
    "/api/health/log",
    "/api/health/operations",
    "/api/health/resources",
    "/api/health/state_checksum",
    "/api/v1/health",
    "/api/v1/health/detailed",
    "/api/v1/health/fault-tolerance",
    "/api/v1/health/operations",
    "/api/v1/ready",
    ...routes.filter((route) => route.startsWith("/api/v1/regions")).sort(),
    "/api/v1/startup",
    "/health",
  ]);
});

test("excludes task claims and bulk retries from latency", () => {
  const timed = routes.filter(
    (route) => matches(clientRequests.route, route) && !matches(timedRequests("coordinator").route, route),
  );
  assert.deepEqual(timed.sort(), [
    "/api/tasks/claim",
    "/api/tasks/retry",
    "/api/v1/tasks/claim",
    "/api/v1/tasks/retry",
  ]);
});

test("excludes artifact transfers from latency, but not manifests and lists", () => {
  const timed = ["/v2/:name/manifests/:reference", "/api/v1/artifacts", "/api/v1/artifacts/:name/-/versions"];
  const transfers = ["/v2/:name/blobs/:digest", "/api/v1/artifacts/:name", "/api/v1/artifacts/-/scrub"];
  assert.deepEqual(
    [...timed, ...transfers].filter((route) => matches(timedRequests("maif").route, route)),
    timed,
  );
});

test("excludes model responses and forwarded requests from latency", () => {
  const models = ["/api/generate", "/api/v1/chat", "/api/embed", "/api/pull", "/api/blobs/:digest"];
  const openAi = ["/v1/chat/completions", "/v1/completions", "/v1/embeddings"];
  const forwarded = "/api/v1/inference/backends/:name/forward/*";
  for (const route of [...models, ...openAi]) {
    assert.ok(matches(clientRequests.route, route), route);
    assert.ok(!matches(timedRequests("ollamamax").route, route), route);
  }
  for (const route of ["/api/tags", "/v1/models", "/api/v1/inference/backends", "/api/v1/inference/explain"]) {
    assert.ok(matches(timedRequests("ollamamax").route, route), route);
  }
  assert.ok(!matches(clientRequests.route, forwarded));
});

test("status codes that count as failures", () => {
  const statuses = Array.from({ length: 500 }, (_, index) => 100 + index);
  const failures = statuses.filter((status) => matches(serverErrorStatus, String(status)));
  assert.deepEqual(
    failures,
    statuses.filter((status) => status >= 500 && status !== 501),
  );
});

describe("a latency SLO maps to the next bucket bound", () => {
  for (const [latency, bound] of [
    ["1ms", 0.001],
    ["250ms", 0.25],
    ["251ms", 0.5],
    ["10s", 10],
  ] as const) {
    test(latency, () => {
      assert.equal(getBucketBound(latency), bound);
    });
  }

  test("matches the bound format of every Prometheus version", () => {
    assert.equal(bucketMatcher(0.25), "0.25");
    assert.ok(matches(bucketMatcher(1), "1") && matches(bucketMatcher(1), "1.0") && !matches(bucketMatcher(1), "10"));
  });
});
