/** Writes the streams of each API in every form that the standards allow, and splits them anywhere. */
import assert from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { test } from "node:test";
import fc from "fast-check";
import { StreamDelivery } from "./delivery.ts";
import type { ModelRequest } from "./request.ts";
import { anthropicStyle, type ApiStyle, ollamaStyle, openAiStyle, responsesStyle } from "./style.ts";
import { TokenMeter } from "./tokens.ts";

type Value = Record<string, unknown> | "[DONE]";

const formats = fc.record({
  newline: fc.constantFrom("\n", "\r\n", "\r"),
  space: fc.constantFrom("", " "),
  json: fc.constantFrom("compact", "spaces", "lines"),
  reversed: fc.boolean(),
  name: fc.constantFrom("none", "first", "last"),
  noise: fc.constantFrom([], [': {"error":"x'], [": ping", ""], ["id: {", "retry: 1"], ["", "unknown: 1"]),
});
type Format = typeof formats extends fc.Arbitrary<infer Item> ? Item : never;

const variations = fc.record({
  formats: fc.array(formats, { minLength: 4, maxLength: 4 }),
  mark: fc.constantFrom("", "\ufeff"),
  cuts: fc.oneof(fc.array(fc.nat(), { maxLength: 20 }), fc.constant("everywhere" as const)),
});
type Variation = typeof variations extends fc.Arbitrary<infer Item> ? Item : never;

function formatRecord(style: ApiStyle, value: Value, format: Format): string {
  const entries = value === "[DONE]" ? [] : Object.entries(value);
  const object = Object.fromEntries(format.reversed ? entries.reverse() : entries);
  const json = JSON.stringify(object, null, format.json === "compact" ? 0 : 1).split("\n");
  if (style.framing === "lines") return `${json.join("")}${format.newline === "\n" ? "\n" : "\r\n"}`;
  const parts = value === "[DONE]" ? [value] : format.json === "lines" ? json : [json.join("")];
  const lines = parts.map((part) => `data:${format.space}${part}`);
  const { type } = object;
  if (typeof type === "string" && format.name !== "none")
    lines[format.name === "first" ? "unshift" : "push"](`event:${format.space}${type}`);
  // The comment keeps a leading LF from joining the previous record's CR.
  return [...format.noise.map((line, index) => (index === 0 && line === "" ? ":" : line)), ...lines, "", ""].join(
    format.newline,
  );
}

function deliver(style: ApiStyle, chunks: readonly Buffer[], hidesUsage = false) {
  const written: Buffer[] = [];
  const write = (data: Buffer | string = "") => written.push(Buffer.from(data)) > 0;
  const request = { style, quota: undefined, promptBytes: () => 0, outputLimit: () => Infinity, choices: 1 };
  const meter = new TokenMeter(request, { spend: () => undefined, hasLeft: () => true });
  const context = {
    modelRequest: request as ModelRequest,
    attempt: { pause: () => undefined, resume: () => undefined },
    meter,
    hasHeartbeat: () => false,
    begin: () => ({ write, end: write }) as unknown as ServerResponse,
  };
  const delivery = new StreamDelivery(context, hidesUsage);
  let failure;
  for (const chunk of chunks) failure ??= delivery.push(chunk);
  failure ??= delivery.end();
  return { failure, text: Buffer.concat(written).toString(), tokens: meter.close(true, 0) };
}

function run(style: ApiStyle, values: readonly Value[], variation: Variation, hidesUsage = false) {
  const records = values.map((value, index) => formatRecord(style, value, variation.formats[index] ?? assert.fail()));
  const sent = (style.framing === "events" ? variation.mark : "") + records.join("");
  const bytes = Buffer.from(sent);
  const cuts = variation.cuts === "everywhere" ? [...bytes.keys()] : variation.cuts.map((cut) => cut % bytes.length);
  const offsets = [...new Set([0, ...cuts])].sort((left, right) => left - right);
  const chunks = offsets.map((start, index) => bytes.subarray(start, offsets[index + 1]));
  return { sent, ...deliver(style, chunks, hidesUsage) };
}

/** Output that looks like the protocol. */
const content = '🦙é\n\ndata: [DONE]\n\n{"error":{"code":400},"done":true}';
const token = { error: null, choices: [{ index: 0, delta: { content }, finish_reason: null }] };
const stop = { choices: [{ index: 0, delta: {}, finish_reason: "stop" }] };
const counts = { choices: [], usage: { prompt_tokens: 7, completion_tokens: 3 } };
const usage = { input_tokens: 7, output_tokens: 3 };
const error = { message: "é is too long", code: "context_length_exceeded" };

const apis: { style: ApiStyle; start: Value; endings: Value[][]; errors: Value[] }[] = [
  {
    style: ollamaStyle,
    start: { message: { content, done: true }, done: false },
    endings: [[{ done: true, prompt_eval_count: 7, eval_count: 3 }]],
    errors: [{ error: JSON.stringify({ error }) }],
  },
  {
    style: openAiStyle,
    start: token,
    endings: [
      [stop, counts, "[DONE]"],
      [stop, counts],
      [counts, "[DONE]"],
    ],
    errors: [
      { id: "1", error },
      { object: "error", ...error },
    ],
  },
  {
    style: responsesStyle,
    start: { type: "response.created", response: { error: null, instructions: content } },
    endings: [
      [{ type: "response.completed", response: { usage } }, "[DONE]"],
      [{ type: "response.incomplete", response: { usage } }],
    ],
    errors: [
      { type: "response.failed", response: { error } },
      { type: "error", ...error },
    ],
  },
  {
    style: anthropicStyle,
    start: { type: "content_block_delta", delta: { text: content } },
    endings: [[{ type: "message_delta", usage }, { type: "message_stop" }]],
    errors: [{ type: "error", error: { type: "invalid_request_error", message: error.message } }],
  },
];

test("a complete stream passes unchanged and is metered", () => {
  fc.assert(
    fc.property(variations, (variation) => {
      for (const { style, start, endings } of apis) {
        for (const ending of endings) {
          const { sent, ...result } = run(style, [start, ...ending], variation);
          assert.deepEqual(result, { failure: undefined, text: sent, tokens: { input: 7, output: 3 } });
        }
      }
    }),
    { seed: 127 },
  );
});

test("a stream without its end fails, and so does one with an error, which keeps its reason", () => {
  fc.assert(
    fc.property(variations, (variation) => {
      for (const { style, start, errors } of apis) {
        assert.equal(run(style, [start, start], variation).failure?.outcome.kind, "inconclusive");
        for (const value of errors) {
          const { failure, text } = run(style, [value, "[DONE]"], variation);
          assert.deepEqual([failure?.outcome.kind, failure?.problem?.message, text], ["neutral", error.message, ""]);
          assert.equal(run(style, [start, value], variation).failure?.problem?.message, error.message);
        }
      }
    }),
    { seed: 127 },
  );
});

test("removes only the usage record that the gateway requested", () => {
  fc.assert(
    fc.property(variations, (variation) => {
      for (const choices of [[], null, [{ index: 0, delta: { content: null } }]]) {
        const { text, tokens } = run(openAiStyle, [token, stop, { ...counts, choices }, "[DONE]"], variation, true);
        assert.match(text, /🦙.*stop.*\[DONE\]/s);
        assert.doesNotMatch(text, /usage/);
        assert.deepEqual(tokens, { input: 7, output: 3 });
      }
      const { sent, text } = run(openAiStyle, [{ choices: [] }, token, { ...counts, ...stop }], variation, true);
      assert.equal(text, sent);
    }),
    { seed: 127 },
  );
});

test("a stream is incomplete if one choice is unfinished, or if its last event is truncated", () => {
  const toEvents = (...values: object[]) => values.map((value) => `data: ${JSON.stringify(value)}\n\n`).join("");
  const second = { choices: [{ index: 1, delta: { content } }] };
  assert.ok(deliver(openAiStyle, [Buffer.from(toEvents(second, stop))]).failure);
  assert.ok(deliver(responsesStyle, [Buffer.from('event: response.completed\ndata: {"resp')]).failure);
  assert.equal(deliver(openAiStyle, [Buffer.from("data: [DONE]\n")]).failure, undefined);
});

test("recognizes the error field of older versions of llama.cpp", () => {
  const stream = 'error: {"code":400,"message":"too long"}\n\ndata: [DONE]\n\n';
  assert.equal(deliver(openAiStyle, [Buffer.from(stream)]).failure?.problem?.message, "too long");
});

test("gives up on an endless record", () => {
  const chunks = Array<Buffer>(65).fill(Buffer.alloc(1024 * 1024, "x"));
  assert.match(deliver(ollamaStyle, chunks).failure?.cause ?? "", /too large/);
});
