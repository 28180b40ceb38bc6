import assert from "node:assert/strict";
import { test } from "node:test";
import { getOutputLimit, limitOutput, mapCompletionLimit } from "./output-limit.ts";

test("inserts the limit if a request names none, or one that Ollama takes for unlimited", () => {
  for (const value of [undefined, null, 0, 0.5]) {
    assert.deepEqual(limitOutput({ options: { seed: 1, num_predict: value } }, "num_predict", 8), {
      options: { seed: 1, num_predict: 8 },
    });
    assert.deepEqual(limitOutput({ max_output_tokens: value }, "max_output_tokens", 8), { max_output_tokens: 8 });
  }
  assert.deepEqual(limitOutput({ options: null }, "num_predict", 8), { options: { num_predict: 8 } });
  assert.deepEqual(limitOutput({ options: { num_predict: 8 } }, "num_predict", 8), {});
});

test("sets every limit field that a server may read to the lowest", () => {
  assert.deepEqual(limitOutput({ max_completion_tokens: 3 }, "max_tokens", 8), { max_tokens: 3 });
  assert.deepEqual(limitOutput({ max_tokens: 2, n_predict: 0 }, "max_tokens", 8), { n_predict: 2 });
  assert.throws(() => limitOutput({ max_tokens: 2, n_predict: -1 }, "max_tokens", 8), /body n_predict: -1 tokens/);
  assert.throws(() => limitOutput({ max_tokens: 9 }, "max_output_tokens", 8), /body max_tokens: 9 tokens.* 1 to 8/);
});

test("divides the limit among several completions", () => {
  assert.deepEqual(limitOutput({ n: 2, prompt: ["a", "b"] }, "max_tokens", 9), { max_tokens: 2 });
  assert.deepEqual(limitOutput({ prompt: [1, 2, 3] }, "max_tokens", 9), { max_tokens: 9 });
  assert.throws(() => limitOutput({ n: 2, max_tokens: 5 }, "max_tokens", 9), /5 tokens were requested for each of 2/);
  assert.throws(() => limitOutput({ best_of: 10 }, "max_tokens", 9), /output was requested for each of 10/);
});

test("knows a request's own limit only if every server would apply it", () => {
  assert.equal(getOutputLimit({ options: { num_predict: 4 } }, "num_predict"), 4);
  assert.equal(getOutputLimit({ max_tokens: 1, n_predict: 50, n: 2 }, "max_tokens"), 100);
  for (const fields of [{}, { max_completion_tokens: 3 }, { max_tokens: 1, n_predict: -1 }, { max_tokens: 0 }]) {
    assert.equal(getOutputLimit(fields, "max_tokens"), Infinity);
  }
});

test("maps max_completion_tokens to max_tokens, unless that is lower", () => {
  for (const legacy of [undefined, null, -1, 0, 4]) {
    assert.deepEqual(mapCompletionLimit({ max_completion_tokens: 3, max_tokens: legacy }), { max_tokens: 3 });
  }
  for (const limit of [undefined, null, -1, 0, 2, 3]) {
    assert.equal(mapCompletionLimit({ max_completion_tokens: limit, max_tokens: 2 }), undefined);
  }
});
