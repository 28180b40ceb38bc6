import assert from "node:assert/strict";
import { test } from "node:test";
import { chatPrefix, promptPrefix } from "./prefix.ts";

const system = { role: "system", content: "Be brief." };
const first = { role: "user", content: "Why is the sky blue?" };
const rest = [
  { role: "assistant", content: "Scattering." },
  { role: "user", content: "And red?" },
];

test("a conversation keeps its prefix as it grows, and other conversations have different prefixes", () => {
  const initial = chatPrefix({ messages: [system, first] });
  assert.ok(initial !== undefined);
  assert.equal(chatPrefix({ messages: [system, first, ...rest] }), initial);
  assert.notEqual(chatPrefix({ messages: [first] }), initial);
  assert.notEqual(chatPrefix({ messages: [{ ...system, content: "Be long." }, first] }), initial);
  assert.equal(chatPrefix({ messages: [system] }), undefined);
  assert.equal(chatPrefix({}), undefined);
  const parts = [{ role: "user", content: [{ type: "text", text: "hi" }] }];
  assert.notEqual(chatPrefix({ messages: parts }), undefined);
  const seen = new Set(
    Array.from({ length: 10_000 }, (_, n) => chatPrefix({ messages: [{ ...first, content: `${n}` }] })),
  );
  assert.equal(seen.size, 10_000);
});

test("prompts with a long common start share a prefix", () => {
  const shared = "You are given a document. ".repeat(20);
  assert.equal(promptPrefix({ prompt: `${shared} one` }), promptPrefix({ prompt: `${shared} two` }));
  assert.equal(promptPrefix({ prompt: "short" }), undefined);
  assert.notEqual(promptPrefix({ prompt: "x", context: Array.from({ length: 300 }, (_, n) => n) }), undefined);
});
