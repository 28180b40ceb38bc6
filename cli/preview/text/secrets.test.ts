import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { previewMarkdown } from "./markdown.ts";
import { containsSecret, maskPreview } from "./secrets.ts";
import { createPreview, stackWithText, stackPreview } from "./testing/stacks.ts";

const secret = fc.string({ unit: "grapheme", minLength: 8, maxLength: 100 }).filter((text) => /\S{8}/.test(text));
const padding = fc.string({ maxLength: 10 });

test("detects a secret verbatim, as JSON, in base64 at any offset, and in a URL", () => {
  fc.assert(
    fc.property(secret, padding, padding, (text, before, after) => {
      const combined = `${before}${text}${after}`;
      const forms = [
        combined,
        JSON.stringify(combined),
        JSON.stringify({ inner: JSON.stringify(combined) }),
        Buffer.from(combined).toString("base64"),
        Buffer.from(combined).toString("base64url"),
        encodeURIComponent(combined),
        new URLSearchParams({ key: combined }).toString(),
      ];
      for (const form of forms) assert.ok(containsSecret(`the text: ${form}.`, ["other secret", text]), form);
    }),
  );
});

test("detects a secret in a comment despite Markdown escaping, but not after masking", () => {
  fc.assert(
    fc.property(secret, (text) => {
      const option = { option: "labels", before: "{}", after: JSON.stringify({ key: text }), effect: "", nodes: [] };
      for (const part of [
        { options: [option] },
        { warnings: [text] },
        { reason: text },
        { order: [`It is ${text}.`] },
      ]) {
        const stack = stackPreview({ verdict: "hot", ...part });
        // A secret of several lines continues in a code block, whose label would hide it from the search.
        const [plain = "", masked = ""] = [stack, maskPreview(stack, [text])].map((each) =>
          previewMarkdown(createPreview([each]), { limit: 60_000 }).replaceAll(/^ *`{3,}text$/gm, ""),
        );
        assert.ok(containsSecret(plain, [text]), plain);
        assert.ok(!containsSecret(masked, [text]), masked);
      }
    }),
  );
});

test("a secret that is an ordinary word masks only that word", () => {
  const masked = maskPreview(stackWithText("the production cluster"), ["production"]);
  assert.deepEqual([masked.reason, masked.order[0], masked.options[0]?.after], Array(3).fill("the [secret] cluster"));
  const encoded = stackPreview({ reason: "fine", warnings: [Buffer.from("production").toString("base64")] });
  assert.deepEqual(maskPreview(encoded, ["production"]), { ...encoded, warnings: ["(hidden)"] });
});

test("detects part of a long secret, and ignores short secrets", () => {
  const key = Array.from({ length: 40 }, (_, index) => index * 7919).join("-");
  assert.ok(containsSecret(`…${key.slice(20, 100)}…`, [key]));
  assert.ok(!containsSecret("admin, true and a  b", ["admin", "true", ""]));
  assert.ok(!containsSecret("nothing of them is here", ["swordfish", "`````````", "\\ \\ \\ \\ \\ "]));
  assert.ok(!containsSecret("anything", []));
});
