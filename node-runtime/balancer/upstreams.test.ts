import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { ReadyNode } from "./routing.ts";
import { renderUpstreams } from "./upstreams.ts";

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
  assert.deepEqual(getServers(render("adaptive"), "readers"), ["[fd00::2]:8080"], "the gateways adapt");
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
