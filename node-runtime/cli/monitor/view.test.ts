import assert from "node:assert/strict";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { clusterFacts, observedMember, unresponsive } from "../../fault-tolerance/reconciler/testing/facts.ts";
import type { Observation } from "./observe.ts";
import { toMonitorDocument } from "./monitor.ts";
import { formatShortAge } from "./screen.ts";
import { render } from "./view.ts";

const ids = ["node-1", "node-2", "node-3"];
const members = ids.map((id) => observedMember(id, id === "node-2" ? { raftIndex: 3_000 } : {}));
const facts = clusterFacts(3, { "node-1": { members }, "node-3": unresponsive("down") });
const observation: Observation = {
  facts,
  loads: new Map(
    facts.nodes.map(({ url }) => [
      url,
      {
        requestsPerSecond: 12.34,
        errorShare: 0.02,
        latencyMilliseconds: 3.2,
        checksum: { checksum: "abcdef0123456789", revision: 4_000 },
      },
    ]),
  ),
  events: [{ at: "2026-11-21T10:11:12.000Z", type: "node-down", text: "node node-3 \u001b[31mred\nline" }],
  backups: { last_success: new Date(facts.at - 3_600_000).toISOString(), covered_until: null, last_verified: null },
  findings: [
    {
      condition: "process-crash",
      node: "node-3",
      confidence: 0.7,
      evidence: ["nothing listens"],
      since: facts.at - 30_000,
    },
  ],
  pending: [],
};
const options = { interval: 1_000, once: false };

test("fits the essentials into 80 columns and never exceeds the terminal width", () => {
  for (const columns of [40, 80, 120, 200]) {
    const lines = render(observation, { columns, rows: 24, colours: false, options });
    assert.ok(
      lines.every((line) => line.length <= columns),
      lines.find((line) => line.length > columns),
    );
    assert.ok(lines.length <= 24);
  }
  const text = render(observation, { columns: 80, rows: 24, colours: false, options }).join("\n");
  for (const word of [
    "NODE",
    "STATE",
    "ROLE",
    "LAG",
    "down",
    "2000",
    "leader node-1, term 3",
    "process-crash of node-3 (70% confidence), for 30s",
  ]) {
    assert.ok(text.includes(word), `${word} in\n${text}`);
  }
});

test("strips control characters from node data, and prints no escape sequences without colours", () => {
  const lines = render(observation, { columns: 200, rows: 60, colours: false, options });
  // eslint-disable-next-line no-control-regex -- that is what must not be there
  assert.ok(!/[\u0000-\u001f]/.test(lines.join("")));
  assert.ok(lines.some((line) => line.includes("node node-3 red line")));
});

test("colours do not affect the layout", () => {
  const plain = render(observation, { columns: 100, rows: 40, colours: false, options });
  const coloured = render(observation, { columns: 100, rows: 40, colours: true, options });
  assert.deepEqual(coloured.map(stripVTControlCharacters), plain);
});

test("the JSON document lists every node, with null for unreported values", () => {
  const document = toMonitorDocument(observation) as { nodes: Record<string, unknown>[]; alerts: unknown[] };
  assert.equal(document.nodes.length, 3);
  assert.equal(document.nodes[2]?.["ready"], null);
  assert.equal(document.nodes[1]?.["lag_entries"], 2_000);
  assert.equal(document.alerts.length, 1);
});

test("formats ages compactly", () => {
  assert.deepEqual([0, 119, 120, 7_199, 7_200, 172_800].map(formatShortAge), ["0s", "119s", "2m", "120m", "2h", "2d"]);
});
