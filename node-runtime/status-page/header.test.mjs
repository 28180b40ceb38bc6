import assert from "node:assert/strict";
import { test } from "node:test";
import { showHeader, summarizeState } from "./header.js";

test("the state reflects the most severe condition", () => {
  const ready = { ready: true };
  const cases = [
    [{ ready: undefined, health: undefined, reachable: true }, "Connecting", "unknown"],
    [{ ready, health: undefined, reachable: true }, "Ready", "healthy"],
    [{ ready: { ready: false }, health: undefined, reachable: true }, "Not ready", "degraded"],
    [{ ready, health: { phase: "ready", status: "healthy" }, reachable: true }, "Healthy", "healthy"],
    [{ ready, health: { phase: "ready", status: "degraded" }, reachable: true }, "Degraded", "degraded"],
    [{ ready, health: { phase: "ready", status: "unhealthy" }, reachable: true }, "Unhealthy", "unhealthy"],
    [
      { ready: { ready: false }, health: { phase: "ready", status: "healthy" }, reachable: true },
      "Not ready",
      "unhealthy",
    ],
    [
      { ready: { ready: false }, health: { phase: "draining", status: "degraded" }, reachable: true },
      "Draining",
      "degraded",
    ],
    [{ ready, health: { phase: "ready", status: "healthy" }, reachable: false }, "Unreachable", "unhealthy"],
  ];
  for (const [known, word, level] of cases) assert.deepEqual(summarizeState(known), { word, level });
});

test("name-not-in-heading: the heading and tab show the node's name, or its ID until the name is known", (t) => {
  class Element {
    textContent = "";
  }
  const elements = {};
  const page = { title: "", getElementById: (id) => (elements[id] ??= new Element()) };
  Object.assign(globalThis, { document: page, Element });
  t.after(() => {
    delete globalThis.document;
    delete globalThis.Element;
  });
  const shown = (status) => {
    showHeader({ ready: { ready: true, node_id: "node-1" }, status, reachable: true, respondedAt: 0 });
    return [elements["node-id"].textContent, page.title];
  };
  assert.deepEqual(shown(undefined), ["node-1", "Ready: node-1"]);
  assert.deepEqual(shown({ name: "Müller & Co" }), ["Müller & Co", "Ready: Müller & Co"]);
});
