import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { ollamaStyle, openAiStyle } from "./style.ts";
import { TokenMeter } from "./tokens.ts";

/** Splits the text into chunks at the given offsets. */
function splitAt(text: string, cuts: readonly number[]): Buffer[] {
  const bytes = Buffer.from(text);
  const places = [...new Set([0, ...cuts.map((cut) => cut % bytes.length), bytes.length])].sort((a, b) => a - b);
  return places.slice(1).map((end, index) => bytes.subarray(places[index], end));
}

function countTokens(text: string, linesPerToken: 0 | 1 | 2, cuts: readonly number[] = []) {
  const style = linesPerToken === 2 ? openAiStyle : ollamaStyle;
  const request = { style, stream: linesPerToken > 0, quota: undefined, textBytes: () => 40 };
  const meter = new TokenMeter(request, { spend: () => undefined, hasLeft: () => true });
  for (const piece of splitAt(text, cuts)) meter.push(piece);
  return meter.close(true);
}

test("finds the counts at the end of a response, regardless of chunking and model output", () => {
  fc.assert(
    fc.property(
      fc.nat(1_000_000),
      fc.nat(1_000_000),
      fc.string({ unit: "binary" }),
      fc.array(fc.nat(), { maxLength: 40 }),
      (input, output, said, cuts) => {
        const content = `${said}","eval_count":99,"prompt_tokens":98,`;
        const line = JSON.stringify({
          message: { content },
          done: false,
          usage: { prompt_tokens: 0, completion_tokens: 0 },
        });
        const last = JSON.stringify({ done: true, context: [1, 2], prompt_eval_count: input, eval_count: output });
        assert.deepEqual(countTokens(`${line}\n${last}\n`, 1, cuts), { input, output });
        const usage = { prompt_tokens: input, completion_tokens: output, total_tokens: input + output };
        const events = `data: ${line}\n\ndata: ${JSON.stringify({ choices: [], usage })}\n\ndata: [DONE]\n\n`;
        assert.deepEqual(countTokens(events, 2, cuts), { input, output });
      },
    ),
  );
});

test("counts the records and estimates the prompt if a response has no token counts", () => {
  assert.deepEqual(countTokens('{"a":1}\n{"a":2}\n{"a":3}\n', 1), { input: 10, output: 3 });
  assert.deepEqual(countTokens('data: {"a":1}\n\ndata: {"a":2}\n\ndata: [DONE]\n\n', 2), { input: 10, output: 2 });
  assert.deepEqual(countTokens('{"embedding":[1,2]}', 0), { input: 10, output: 0 });
  assert.deepEqual(countTokens('{"embeddings":[[1]],"prompt_eval_count":5}', 0), { input: 5, output: 0 });
});

test("charges a stream incrementally, and only the remainder at its end", () => {
  const spent: number[] = [];
  const quota = { key: "a", kind: "tokens", limit: 3 } as const;
  const meter = new TokenMeter(
    { style: ollamaStyle, stream: true, quota, textBytes: () => 40 },
    { spend: (_quota, amount) => spent.push(amount), hasLeft: () => spent.length < 2 },
  );
  const piece = '{"done":false}\n';
  meter.push(Buffer.from(piece.repeat(2)));
  assert.equal(meter.charge(), true);
  meter.push(Buffer.from(piece));
  assert.equal(meter.charge(), false);
  meter.push(Buffer.from('{"done":true,"prompt_eval_count":7,"eval_count":4}\n'));
  assert.deepEqual(meter.close(true), { input: 7, output: 4 });
  assert.deepEqual(spent, [2, 1, 8]);
});
