import assert from "node:assert/strict";
import { test } from "node:test";
import { TokenMeter } from "./tokens.ts";

function count(
  response: string | Record<string, unknown>[],
  { complete = true, silence = 0, limit = Infinity, promptBytes = 40, choices = 1 } = {},
) {
  const request = { quota: undefined, promptBytes: () => promptBytes, outputLimit: () => limit, choices };
  const meter = new TokenMeter(request, { spend: () => undefined, hasLeft: () => true });
  if (typeof response === "string") meter.push(Buffer.from(response));
  else for (const record of response) meter.addRecord(record);
  return meter.close(complete, silence);
}

test("uses the counts of a complete response", () => {
  const response = '{"response":"a long text","prompt_eval_count":5,"eval_count":1}';
  assert.deepEqual(count(response, { silence: 9_000 }), { input: 5, output: 1 });
  assert.deepEqual(count('{"embeddings":[[1]],"prompt_eval_count":5}', { limit: 0 }), { input: 5, output: 0 });
});

test("estimates from the text if a response has no counts, or zeros", () => {
  const content = "ab".repeat(200);
  assert.deepEqual(count(JSON.stringify({ response: content, done: false })), { input: 10, output: 100 });
  const usage = { prompt_tokens: 0, completion_tokens: 0 };
  assert.deepEqual(count(JSON.stringify({ choices: [{ message: { content } }], usage })), { input: 10, output: 100 });
  assert.deepEqual(count('{"response":"a"}\n{"response":"b"}\n{"done":true}\n'), { input: 10, output: 2 });
  assert.deepEqual(count('{"embedding":[1,2]}', { limit: 0, silence: 5_000 }), { input: 10, output: 0 });
  assert.deepEqual(count('{"done":true}', { promptBytes: 0 }), { input: 1, output: 0 });
});

test("charges the time for which a backend worked unseen, up to the request's output limit", () => {
  assert.deepEqual(count("", { complete: false, silence: 2_500 }), { input: 10, output: 50 });
  assert.deepEqual(count("", { complete: false, silence: 2_500, limit: 8 }), { input: 10, output: 8 });
  assert.deepEqual(count('{"response":"a"}\n', { complete: false, silence: 1_000 }), { input: 10, output: 21 });
  assert.deepEqual(count('{"data":[{"b64_json":"AAAA"}]}', { silence: 30_000 }), { input: 10, output: 600 });
});

test("takes the counts of several completions as a lower bound", () => {
  const choices = [{ text: "a" }, { text: "b".repeat(399) }];
  const response = (tokens: number) =>
    JSON.stringify({ choices, usage: { prompt_tokens: tokens, completion_tokens: tokens } });
  assert.deepEqual(count(response(1), { choices: 2, silence: 9_000 }), { input: 10, output: 100 });
  assert.deepEqual(count(response(120), { choices: 2, silence: 9_000 }), { input: 120, output: 120 });
});

test("does not trust the preliminary counts of an interrupted stream", () => {
  const start = { message: { usage: { input_tokens: 1, output_tokens: 1 } } };
  const deltas = Array.from({ length: 9 }, () => ({ delta: { text: "a" } }));
  assert.deepEqual(count([start, ...deltas], { complete: false }), { input: 10, output: 10 });
});

test("charges a stream incrementally, and only the remainder at its end", () => {
  const spent: number[] = [];
  const quota = { key: "a", kind: "tokens", limit: 3 } as const;
  const meter = new TokenMeter(
    { quota, promptBytes: () => 40, outputLimit: () => Infinity, choices: 1 },
    { spend: (_quota, amount) => spent.push(amount), hasLeft: () => spent.length < 2 },
  );
  const piece = '{"done":false}\n';
  meter.push(Buffer.from(piece.repeat(2)));
  assert.equal(meter.charge(), true);
  meter.push(Buffer.from(piece));
  assert.equal(meter.charge(), false);
  meter.push(Buffer.from('{"done":true,"prompt_eval_count":7,"eval_count":4}\n'));
  assert.deepEqual(meter.close(true, 0), { input: 7, output: 4 });
  assert.deepEqual(spent, [2, 1, 8]);
});
