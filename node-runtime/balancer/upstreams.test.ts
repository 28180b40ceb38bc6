import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { LatencyTracker } from "./adaptive.ts";
import type { AdaptiveConfig } from "./config.ts";
import type { ReadyNode } from "./routing.ts";
import { planReads, renderUpstreams } from "./upstreams.ts";

const settings = {
  upstreams: {
    strategy: "least_connections" as const,
    keepAlive: 64,
    keepAliveTimeout: "57s",
    connectionsPerNode: 200,
  },
  healthCheck: {
    interval: "500ms",
    timeout: "500ms",
    failureThreshold: 3,
    recoveryThreshold: 2,
    failTimeout: "1500ms",
  },
};

function createNode(number: number, overrides: Partial<ReadyNode> = {}): ReadyNode {
  return {
    id: `node-${number}`,
    host: `node-${number}`,
    port: 8080,
    secure: false,
    role: "member",
    weight: 1,
    address: `10.0.0.${number}`,
    ...overrides,
  };
}

/** Returns the lines of an upstream block. */
function group(text: string, name: string): string[] {
  const [, inside = ""] = new RegExp(`upstream ${name} \\{\\n([^}]*)\\}`).exec(text) ?? [];
  return inside
    .split("\n")
    .map((line) => line.trim())
    .filter(Boolean);
}

const getServers = (text: string, name: string) =>
  group(text, name)
    .filter((line) => line.startsWith("server ") && !line.includes("backup"))
    .map((line) => line.split(" ")[1]);

test("sends reads to all nodes and writes to the leader, with followers as backups", () => {
  const text = renderUpstreams({ ready: [createNode(1), createNode(2), createNode(3)], leader: "node-2" }, settings);
  assert.deepEqual(getServers(text, "readers"), ["10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"]);
  assert.deepEqual(group(text, "leader"), [
    "zone leader 256k;",
    "least_conn;",
    "server 10.0.0.2:8080 weight=1 max_fails=3 fail_timeout=2s max_conns=200;",
    "server 10.0.0.1:8080 backup max_fails=0 max_conns=200;",
    "server 10.0.0.3:8080 backup max_fails=0 max_conns=200;",
    "keepalive 64;",
    "keepalive_timeout 57000ms;",
  ]);
  assert.deepEqual(getServers(text, "followers"), ["10.0.0.1:8080", "10.0.0.3:8080"]);
  assert.match(text, /default 3;/);
});

test("sends writes to all ready nodes without a leader, and signals nginx if no node is ready", () => {
  const leaderless = renderUpstreams({ ready: [createNode(1), createNode(3)], leader: null }, settings);
  assert.deepEqual(getServers(leaderless, "leader"), ["10.0.0.1:8080", "10.0.0.3:8080"]);
  const none = renderUpstreams({ ready: [], leader: null }, settings);
  assert.match(none, /default 0;/);
  assert.deepEqual(getServers(none, "readers"), ["127.0.0.1:1"]);
});

test("maps strategies to nginx directives; hashing groups have no backups and count no failures", () => {
  const ready = [createNode(1, { weight: 5 }), createNode(2, { address: "fd00::2", role: "gateway" })];
  const render = (strategy: Parameters<typeof renderUpstreams>[1]["upstreams"]["strategy"]) =>
    renderUpstreams({ ready, leader: "node-1" }, { ...settings, upstreams: { ...settings.upstreams, strategy } });
  assert.deepEqual(
    group(render("round_robin"), "readers").filter((line) => /conn;|hash/.test(line)),
    [],
  );
  for (const [strategy, word] of [
    ["ip_hash", "ip_hash;"],
    ["consistent_hash", "hash $balance_key consistent;"],
  ] as const) {
    const lines = group(render(strategy), "readers");
    assert.equal(lines[1], word);
    assert.deepEqual(lines.slice(2, 4), [
      "server 10.0.0.1:8080 weight=5 max_fails=0 max_conns=200;",
      "server [fd00::2]:8080 weight=1 max_fails=0 max_conns=200;",
    ]);
    assert.equal(group(render(strategy), "leader")[1], "least_conn;");
  }
  assert.deepEqual(getServers(render("adaptive"), "readers"), ["[fd00::2]:8080"]);
});

test("is deterministic and never renders an empty group", () => {
  const ids = [1, 2, 3, 4, 5];
  fc.assert(
    fc.property(fc.subarray(ids), fc.option(fc.constantFrom(...ids)), (chosen, leading) => {
      const ready = chosen.map((number) => createNode(number));
      const leader = leading !== null && chosen.includes(leading) ? `node-${leading}` : null;
      const text = renderUpstreams({ ready, leader }, settings);
      assert.equal(renderUpstreams({ ready: structuredClone(ready), leader }, settings), text);
      for (const name of ["readers", "leader", "followers"]) assert.ok(getServers(text, name).length > 0);
      if (leader !== null) assert.deepEqual(getServers(text, "leader"), [`10.0.0.${leading}:8080`]);
    }),
  );
});

/** Returns a function that runs intervals in which the nodes have these latencies in ms, and returns the resulting plan. */
function simulate(overrides: Partial<AdaptiveConfig> = {}, ready = [1, 2, 3].map((number) => createNode(number))) {
  const defaults = {
    primary: "latency_aware",
    fallback: "round_robin",
    switchThreshold: "100ms",
    interval: "30s",
  } as const;
  const adaptive = { ...defaults, ...overrides };
  const config = { ...settings, upstreams: { ...settings.upstreams, strategy: "adaptive" as const, adaptive } };
  const tracker = new LatencyTracker();
  return (latencies: readonly (number | "fails" | "idle")[], intervals = 2, requests = 20): string => {
    for (let interval = 0; interval < intervals; interval += 1) {
      for (const [index, latency] of latencies.entries()) {
        if (latency === "idle") continue;
        const failed = latency === "fails";
        const attempt = { address: `10.0.0.${index + 1}:8080`, seconds: failed ? 0 : latency / 1_000, failed };
        for (let count = 0; count < requests; count += 1) tracker.record(attempt);
      }
      tracker.evaluate(adaptive);
    }
    const routing = { ready, leader: null };
    const text = group(renderUpstreams(routing, config, tracker.levels), "readers").join(" ");
    const weights = [...text.matchAll(/weight=(\S+)/g)].map(([, weight]) => weight).join(":");
    return `${planReads(routing, config, tracker.levels).strategy} ${text.includes("least_conn") ? "least_conn " : ""}${weights}`;
  };
}

test("adaptive: reduces the weight of slower nodes in steps, after two measurements and with hysteresis", () => {
  const run = simulate();
  assert.equal(run([1, 10, 45]), "latency_aware least_conn 1:1:1");
  assert.equal(run([1, 1, 5_000], 1), "latency_aware least_conn 1:1:1");
  assert.equal(run([1, 1, 1], 1), "latency_aware least_conn 1:1:1");
  assert.equal(run([1, 70, 5_000]), "latency_aware least_conn 8:4:1");
  assert.equal(run([70, 70, 110]), "latency_aware least_conn 2:2:1");
  assert.equal(run([70, 70, 90], 5), "latency_aware least_conn 2:2:1");
  assert.equal(run([70, 70, 70]), "latency_aware least_conn 1:1:1");
});

test("adaptive: collects sparse requests across intervals, and treats idle nodes as neutral", () => {
  const run = simulate();
  assert.equal(run(["idle", "idle", 150], 7, 5), "latency_aware least_conn 1:1:1");
  assert.equal(run(["idle", "idle", 150], 1, 5), "latency_aware least_conn 2:2:1");
  assert.equal(run(["idle", "idle", "idle"], 10), "latency_aware least_conn 1:1:1");
});

test("adaptive: falls back if all nodes are slow, unless only some of them fail", () => {
  const run = simulate();
  assert.equal(run([110, 300, 900]), "round_robin 1:1:1");
  assert.equal(run([110, 110, "fails"]), "latency_aware 8:8:1");
  assert.equal(run(["fails", "fails", "fails"]), "round_robin 1:1:1");
  assert.equal(run([1, 1, 1]), "latency_aware least_conn 1:1:1");
  const other = simulate({ primary: "round_robin", fallback: "least_connections", switchThreshold: "1s" });
  assert.equal(other([500, 500, 5_000]), "round_robin 1:1:1");
  assert.equal(other([2_000, 2_000, 5_000]), "least_connections least_conn 1:1:1");
});

test("adaptive: scales the configured weights of the gateways, and ignores the members behind them", () => {
  const gateway = { role: "gateway", weight: 3 } as const;
  const run = simulate({}, [createNode(1), createNode(2, gateway), createNode(3, gateway)]);
  assert.equal(run([1, 1, 150]), "latency_aware least_conn 12:3");
  assert.equal(run([1, 150, 150]), "round_robin 3:3");
});
