import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { sanitizeLines } from "./escape.ts";
import { driftMarkdown, previewMarkdown } from "./markdown.ts";
import { parseMarkdown } from "./testing/read-markdown.ts";
import { driftWithText, createPreview, stackWithText, stackPreview } from "./testing/stacks.ts";

const limit = 60_000;
const at = new Date("2026-12-24T03:04:05Z");

const rolling = stackPreview({
  stack: "prod-eu",
  verdict: "rolls-nodes",
  reason: "api.port changes: nodes restart one at a time.",
  options: [
    {
      option: "api.port",
      before: "8080",
      after: "8443",
      effect: "rolling, restarts the node",
      nodes: ["node-1", "node-2"],
    },
  ],
  resources: [{ kind: "quorumkit:NodeProcess", create: 0, update: 2, replace: 0, delete: 1 }],
  order: ["node-2 restarts", "node-1 restarts"],
  alerts: { added: ["NodeDown"], changed: [], removed: ["DiskFull"] },
  warnings: ["The newest backup is 26 hours old."],
  unchecked: ["Whether port 8443 is free"],
});
const hot = stackPreview({ stack: "staging", verdict: "hot", reason: "Nodes take it while they run." });
const quiet = stackPreview();

test("one stack: the verdict, then everything that a reviewer needs", () => {
  const commits = { head: "3c6a2ec0b1f7d2a9", base: "af14a07c22d9e8b7" };
  const text = previewMarkdown(createPreview([rolling], { commits, untouched: ["load_test"] }), { limit });
  assert.deepEqual(text.split("\n"), [
    "**prod-eu: rolling restart**, based on the Pulumi state (nodes not checked).",
    "",
    "`api.port` changes: nodes restart one at a time.",
    "",
    "- **Warning**: The newest backup is 26 hours old.",
    "",
    "| Option | Before | After | Effect | Nodes |",
    "| --- | --- | --- | --- | --- |",
    "| `api.port` | `8080` | `8443` | rolling, restarts the node | node-1, node-2 |",
    "",
    "Rollout order:",
    "",
    "1. node-2 restarts",
    "2. node-1 restarts",
    "",
    "Resources: `quorumkit:NodeProcess` 2 updated, 1 deleted.",
    "",
    "Alerts: added `NodeDown`; removed `DiskFull`.",
    "",
    "Not checked:",
    "",
    "- Whether port 8443 is free",
    "",
    "`load_test`: not affected by the changed files.",
    "",
    "Commit 3c6a2ec0b1, base af14a07c22.",
  ]);
});

test("several stacks: all verdicts, worst first, with warnings visible and details collapsed", () => {
  const text = previewMarkdown(createPreview([quiet, hot, rolling, { ...quiet, stack: "test" }]), { limit });
  const [shown = "", folded = ""] = text.split("\n\n<details>\n");
  assert.deepEqual(shown.split("\n"), [
    "**prod-eu: rolling restart**, based on the Pulumi state (nodes not checked).",
    "",
    "- **prod-eu: rolling restart**. `api.port` changes: nodes restart one at a time.",
    "  - **Warning**: The newest backup is 26 hours old.",
    "- **staging: no restart**. Nodes take it while they run.",
  ]);
  assert.match(folded, /^<summary>prod-eu: rolling restart<\/summary>\n\n\| Option /);
  assert.match(folded, /\n\n<\/details>\n\n`dev`, `test`: no changes\.$/);
});

test("lists unchanged stacks in one line", () => {
  const one = previewMarkdown(createPreview([quiet]), { limit });
  assert.equal(one, "**dev: no changes**, based on the Pulumi state (nodes not checked).");
  const none = previewMarkdown(createPreview([], { untouched: ["dev", "prod"] }), { limit });
  assert.equal(none, "**no stack was previewed**.\n\n`dev`, `prod`: not affected by the changed files.");
});

test("names an unchanged stack next to its warnings", () => {
  const locked = { ...quiet, warnings: ["Somebody is updating it."] };
  const text = previewMarkdown(createPreview([locked, { ...quiet, stack: "test" }]), { limit });
  assert.match(text, /^\*\*no changes\*\*/);
  assert.ok(text.includes("\n- **dev: no changes**.\n  - **Warning**: Somebody is updating it.\n"));
});

test("shows the basis of each verdict if the bases differ", () => {
  const text = previewMarkdown(createPreview([rolling, { ...hot, basis: "nodes" }, { ...quiet, basis: "files" }]), {
    limit,
  });
  assert.match(text, /^\*\*prod-eu: rolling restart\*\*\.\n/);
  assert.match(text, /\n- \*\*prod-eu: rolling restart\*\*, based on the Pulumi state \(nodes not checked\)\. /);
  assert.match(text, /\n- \*\*staging: no restart\*\*, based on live node checks\. /);
  assert.match(text, /`dev`: no changes, based on the stack files only \(state and nodes not checked\)\./);
});

test("shows Pulumi's error output below the first line of a failure", () => {
  const failed = stackPreview({ verdict: "failed", reason: "The program ended early:\n\n  at /src/index.ts\n/close" });
  const text = previewMarkdown(createPreview([failed]), { limit });
  assert.equal(
    text,
    "**dev: preview failed**.\n\nThe program ended early:\n\n  ```text\n  \n    at /src/index.ts\n  /close\n  ```",
  );
});

test("shows the part in which long values differ", () => {
  const before = JSON.stringify("🚀".repeat(400));
  const after = `${before.slice(0, -1)}!"`;
  const option = { option: "labels", before, after, effect: "", nodes: [] };
  const text = previewMarkdown(createPreview([{ ...hot, options: [option] }]), { limit });
  assert.ok(text.includes(`| \`…${"🚀".repeat(5)}"\` | \`…${"🚀".repeat(5)}!"\` |`), text);
});

/** Strings that must not close a block, mention a user or be executed. */
const hostile = [
  "@octocat",
  "#1",
  "!1",
  "\n/close\n",
  "/close",
  "```",
  "`",
  "|",
  "\\",
  "</details>",
  "<details>",
  "</summary>",
  "<!--",
  "-->",
  "<b>",
  "&lt;",
  "\u001b[31m",
  "\u202e",
  "\n",
  "\r\n",
  "\u2028",
  "---",
  "===",
  "1.",
  "- ",
  "> ",
  "    ",
  "[a](https://example.com)",
  "![a](b)",
  "www.example.com",
  "https://example.com",
  "a@example.com",
  "*",
  "_",
  "~~",
  "$",
  "[^1]",
  "[ ]",
  ":tada:",
  "GH-1",
  "\t",
  "词",
  "🚀",
  "a",
  " ",
];
const hostileText = fc
  .array(fc.constantFrom(...hostile), { minLength: 1, maxLength: 12 })
  .map((parts) => `x${parts.join("")}x`);

/** Returns text with the same length and number of lines, but only letters. */
function lettersFor(text: string): string {
  return sanitizeLines(text)
    .map((line) => "a".repeat(line.length))
    .join("\n");
}

const writers: [string, (text: string) => string][] = [
  [
    "a preview of one stack",
    (text) => previewMarkdown(createPreview([stackWithText(text)], { untouched: [text] }), { limit }),
  ],
  [
    "a preview of several",
    (text) => {
      const stacks = [stackWithText(text), stackWithText(text, "failed"), stackPreview({ stack: text })];
      return previewMarkdown(createPreview(stacks, { commits: { head: text, base: text } }), { limit });
    },
  ],
  [
    "drift",
    (text) => {
      const stacks = [driftWithText(text), { ...driftWithText(text), answer: "unseen" } as const];
      return driftMarkdown({ version: 1, commits: { head: "", base: "" }, stacks }, { limit, at });
    },
  ],
];
for (const [name, write] of writers) {
  test(`${name}: untrusted text yields the same blocks as plain letters, and has no side effects`, () => {
    fc.assert(
      fc.property(hostileText, (text) => {
        const markdown = write(text);
        const { blocks, unclosed, prose } = parseMarkdown(markdown);
        assert.deepEqual(blocks, parseMarkdown(write(lettersFor(text))).blocks);
        assert.deepEqual(unclosed, []);
        assert.doesNotMatch(markdown, /^\//m);
        assert.doesNotMatch(prose, /[@#!$]\w|(?!\n)\p{Cc}|\u202e/u);
      }),
    );
  });
}

for (const [script, letter] of [
  ["ASCII", "x"],
  ["Chinese", "节"],
  ["emoji", "🚀"],
  ["bars", "|"],
] as const) {
  test(`60 stacks with long values in ${script} fit, with all verdicts`, () => {
    const long = letter.repeat(3000);
    const option = { option: "api.labels", before: `"${long}"`, after: `"a${long}"`, effect: long, nodes: [long] };
    const stacks = Array.from({ length: 60 }, (_, index) => ({
      ...stackWithText(long, index === 40 ? "deletes-data" : "rolls-nodes"),
      stack: `stack-${index}`,
      options: Array.from({ length: 20 }, () => option),
    }));
    const text = previewMarkdown(createPreview(stacks, { untouched: Array.from({ length: 60 }, () => long) }), {
      limit,
    });
    assert.ok(text.length <= limit);
    const { html, unclosed } = parseMarkdown(text);
    assert.deepEqual(unclosed, []);
    const items = html.match(/<li><strong>stack-\d+: (?:deletes data|rolling restart)<\/strong>/g);
    assert.equal(new Set(items).size, 60);
    assert.match(text, /^\*\*stack-40: deletes data\*\*/);
    assert.match(text, /<summary>stack-40: deletes data<\/summary>/);
    assert.match(
      text,
      /\n\nTruncated to fit the size limit\. Omitted: .* and \d+ more\. For the full report, see the job summary/,
    );
  });
}

test("closes all blocks wherever a text is truncated", () => {
  const preview = createPreview([rolling, { ...rolling, stack: "prod-us", reason: "a\n```\nb" }, hot]);
  const fullLength = previewMarkdown(preview, { limit }).length;
  for (let maxLength = 800; maxLength < fullLength; maxLength += 31) {
    const text = previewMarkdown(preview, { limit: maxLength });
    assert.ok(text.length <= maxLength, `${text.length} > ${maxLength}`);
    assert.deepEqual(parseMarkdown(text).unclosed, []);
    assert.match(text, /Truncated to fit the size limit/);
  }
});

test("a drift issue shows the differences, which side is current and the time of the check", () => {
  const differences = [
    {
      resource: "node-2",
      kind: "quorumkit:NodeProcess",
      what: "log_level is debug",
      right: "hand",
      remedy: "Run `pulumi up`.",
    },
  ] as const;
  const stacks = [
    { stack: "prod", answer: "differs", reason: "One node differs.", differences: [...differences] },
    { stack: "edge", answer: "unseen", reason: "Docker doesn't answer.", differences: [] },
    { stack: "dev", answer: "same", reason: "", differences: [] },
  ] as const;
  const drift = {
    version: 1 as const,
    commits: { head: "", base: "" },
    stacks: stacks.map((each) => ({ ...each, differences: [...each.differences] })),
  };
  assert.deepEqual(driftMarkdown(drift, { limit, at }).split("\n"), [
    "**prod has drifted**.",
    "",
    "Last checked: 2026-12-24 03:04 UTC.",
    "",
    "**prod**: One node differs.",
    "",
    "| Resource | Difference | Source of truth | Fix |",
    "| --- | --- | --- | --- |",
    "| `node-2` (`quorumkit:NodeProcess`) | `log_level` is debug | none (changed manually) | Run `pulumi up`. |",
    "",
    "Could not be checked:",
    "",
    "- `edge`: Docker doesn't answer.",
    "",
    "No drift: `dev`.",
  ]);
});
