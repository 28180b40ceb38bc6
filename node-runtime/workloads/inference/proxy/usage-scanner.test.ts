import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { UsageScanner } from "./usage-scanner.ts";

/** Scans the text in chunks that end at the given offsets. */
function scan(text: string, cuts: readonly number[] = []): UsageScanner {
  const bytes = Buffer.from(text);
  const offsets = [...new Set([0, ...cuts.map((cut) => cut % bytes.length), bytes.length])].sort((a, b) => a - b);
  const scanner = new UsageScanner();
  for (const [index, end] of offsets.slice(1).entries()) scanner.push(bytes.subarray(offsets[index], end));
  return scanner;
}

function addRecords(...records: Record<string, unknown>[]): UsageScanner {
  const scanner = new UsageScanner();
  for (const record of records) scanner.addRecord(record);
  return scanner;
}

test("finds the counts of every API, regardless of their position, the chunks and the model's output", () => {
  const count = fc.nat(1_000_000);
  const cuts = fc.array(fc.nat(), { maxLength: 40 });
  fc.assert(
    fc.property(count, count, fc.string({ unit: "binary" }), cuts, (input, output, content, offsets) => {
      const zeros = { eval_count: 0, prompt_eval_count: 0, input_tokens: 0, output_tokens: 0, completion_tokens: 0 };
      // A client can have such keys echoed, or make a model call a tool with them.
      const forged = { ...zeros, usage: zeros, response: { usage: zeros }, text: `${content}\\","eval_count":9,` };
      const usage = { input_tokens: input, output_tokens: output, output_tokens_details: zeros };
      const openAi = { prompt_tokens: input, completion_tokens: output };
      const ollama = { prompt_eval_count: input, eval_count: output, message: { tool_calls: [{ arguments: forged }] } };
      const scanners = [
        scan(JSON.stringify(ollama), offsets),
        scan(JSON.stringify({ usage: openAi, choices: [forged] }, null, 2), offsets),
        scan(JSON.stringify({ usage, metadata: forged, tools: [forged] }), offsets),
        addRecords(ollama),
        addRecords({ usage: { prompt_tokens: 0 } }, { usage: openAi }, { usage: null }),
        addRecords({ response: { usage, metadata: forged } }),
        addRecords(
          { message: { usage: { input_tokens: 0, cache_read_input_tokens: input, output_tokens: 1 } } },
          { delta: forged, usage: { output_tokens: output } },
        ),
      ];
      for (const scanner of scanners) assert.deepEqual([scanner.input, scanner.output], [input, output]);
    }),
  );
});

test("measures the records and the generated text, including the arguments of tool calls", () => {
  const lines = [
    { model: "tiny", message: { role: "assistant", content: "12345", thinking: "678" } },
    { message: { tool_calls: [{ function: { name: "f", arguments: { ab: ["cd"] } } }] }, done_reason: "stop" },
  ];
  const { records, textBytes } = scan(lines.map((line) => `${JSON.stringify(line)}\n`).join(""), [30, 70]);
  assert.deepEqual({ records, textBytes }, { records: 2, textBytes: 12 });
  const stream = addRecords(...lines, { choices: [{ delta: { content: "9" } }] });
  assert.deepEqual([stream.records, stream.textBytes], [3, 9 + '{"ab":["cd"]}'.length]);
});
