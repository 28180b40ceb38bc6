import assert from "node:assert/strict";
import { test } from "node:test";
import type { Style } from "../../options.ts";
import { driftText, previewText } from "./plain.ts";
import { driftWithText, createPreview, stackWithText, stackPreview } from "./testing/stacks.ts";

const plain: Style = (_format, text) => text;

test("shows the worst stack first, without truncation", () => {
  const labels = "x".repeat(300);
  const rolling = stackPreview({
    stack: "prod",
    verdict: "rolls-nodes",
    reason: "Nodes restart one at a time.\nPulumi said more.",
    basis: "nodes",
    options: [
      { option: "labels", before: "{}", after: labels, effect: "rolling, restarts the node", nodes: ["n1", "n2"] },
    ],
    resources: [{ kind: "quorumkit:NodeProcess", create: 0, update: 2, replace: 0, delete: 0 }],
    order: ["n2 restarts", "n1 restarts"],
    alerts: { added: [], changed: ["NodeDown"], removed: [] },
    warnings: ["The newest backup is old."],
    unchecked: ["Free space on the disks"],
  });
  const text = previewText(createPreview([stackPreview(), rolling], { untouched: ["test"] }), plain);
  assert.deepEqual(text.split("\n"), [
    "prod: rolling restart, based on live node checks",
    "  warning: The newest backup is old.",
    "  Nodes restart one at a time.",
    "  Pulumi said more.",
    "",
    "  Options:",
    `    labels: {} -> ${labels}`,
    "      rolling, restarts the node; n1, n2",
    "",
    "  Rollout order:",
    "    1. n2 restarts",
    "    2. n1 restarts",
    "",
    "  Resource changes:",
    "    quorumkit:NodeProcess 2 updated",
    "    alerts changed NodeDown",
    "",
    "  Not checked:",
    "    Free space on the disks",
    "",
    "dev: no changes, based on the Pulumi state (nodes not checked)",
    "Not affected by the changed files: test",
    "",
  ]);
});

test("a drift report shows which side is current and the fix", () => {
  const same = { stack: "dev", answer: "same", reason: "", differences: [] } as const;
  const text = driftText(
    { version: 1, commits: { head: "", base: "" }, stacks: [driftWithText("a b"), { ...same, differences: [] }] },
    plain,
  );
  assert.deepEqual(text.split("\n"), [
    "a b: drift detected",
    "  a b",
    "",
    "  a b (a b): a b",
    "    source of truth: none (changed manually)",
    "    a b",
    "",
    "dev: no drift",
    "",
  ]);
});

test("untrusted text cannot move the cursor, change colour or direction, or start a line", () => {
  const text = "a\u001b[2J\u001b[31m\u0007\u009b\u202eb\r\nprod: hot\u2028c";
  const preview = previewText(
    createPreview([stackWithText(text), stackPreview({ stack: text })], { untouched: [text] }),
    plain,
  );
  const drift = driftText({ version: 1, commits: { head: "", base: "" }, stacks: [driftWithText(text)] }, plain);
  for (const shown of [preview, drift]) {
    assert.doesNotMatch(shown, /(?!\n)\p{Cc}|\p{Cf}|\p{Zl}/u);
    assert.doesNotMatch(shown, /^prod/m);
  }
});
