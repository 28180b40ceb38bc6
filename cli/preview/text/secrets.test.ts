import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { previewMarkdown } from "./markdown.ts";
import { findSecret, maskPreview } from "./secrets.ts";
import { previewOf, stackOf, stackPreview } from "./testing/stacks.ts";

const secret = fc.string({ unit: "grapheme", minLength: 8, maxLength: 100 }).filter((text) => /\S{8}/.test(text));
const around = fc.string({ maxLength: 10 });

test("detects a secret verbatim, as JSON, in base64 at any offset, and in a URL", () => {
  fc.assert(
    fc.property(secret, around, around, (text, before, after) => {
      const whole = `${before}${text}${after}`;
      const forms = [
        whole,
        JSON.stringify(whole),
        JSON.stringify({ inner: JSON.stringify(whole) }),
        Buffer.from(whole).toString("base64"),
        Buffer.from(whole).toString("base64url"),
        encodeURIComponent(whole),
        new URLSearchParams({ key: whole }).toString(),
      ];
      for (const form of forms) assert.ok(findSecret(`the text: ${form}.`, ["other secret", text]), form);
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
        const [plain = "", masked = ""] = [stack, maskPreview(stack, [text])].map((each) =>
          previewMarkdown(previewOf([each]), { limit: 60_000 }),
        );
        assert.ok(findSecret(plain, [text]), plain);
        assert.ok(!findSecret(masked, [text]), masked);
      }
    }),
  );
});

test("a secret that is an ordinary word masks only that word", () => {
  const masked = maskPreview(stackOf("the production cluster"), ["production"]);
  assert.deepEqual([masked.reason, masked.order[0], masked.options[0]?.after], Array(3).fill("the [secret] cluster"));
  const encoded = stackPreview({ reason: "fine", warnings: [Buffer.from("production").toString("base64")] });
  assert.deepEqual(maskPreview(encoded, ["production"]), { ...encoded, warnings: ["(hidden)"] });
});

test("detects part of a long secret, and ignores short secrets", () => {
  const key = Array.from({ length: 40 }, (_, index) => index * 7919).join("-");
  assert.ok(findSecret(`…${key.slice(20, 100)}…`, [key]));
  assert.ok(!findSecret("admin, true and a  b", ["admin", "true", ""]));
  assert.ok(!findSecret("nothing of them is here", ["swordfish", "`````````", "\\ \\ \\ \\ \\ "]));
  assert.ok(!findSecret("anything", []));
});
