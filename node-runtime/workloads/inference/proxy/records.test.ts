import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { findErrorRecord, RecordSplitter } from "./records.ts";
import { ollamaStyle, openAiStyle } from "./style.ts";

test("emits only complete records, in order and without loss", () => {
  fc.assert(
    fc.property(
      fc.constantFrom(ollamaStyle, openAiStyle),
      fc.array(fc.string({ unit: fc.constantFrom("a", "é", "\n", "\n\n", "{") }), { maxLength: 40 }),
      (style, chunks) => {
        const { separator } = style;
        const records = new RecordSplitter(style);
        const given: Buffer[] = [];
        for (const chunk of chunks.filter((each) => each !== "")) {
          const part = records.push(Buffer.from(chunk));
          if (part === undefined) continue;
          assert.ok(part.subarray(-separator.length).equals(separator));
          given.push(part);
        }
        const rest = records.flush();
        if (rest !== undefined) given.push(rest);
        assert.equal(Buffer.concat(given).toString(), chunks.join(""));
      },
    ),
  );
});

test("emits an endless record in parts", () => {
  const records = new RecordSplitter(ollamaStyle);
  assert.equal(records.push(Buffer.alloc(60_000, "x")), undefined);
  assert.equal(records.push(Buffer.alloc(60_000, "x"))?.length, 120_000);
  assert.equal(records.flush(), undefined);
  assert.equal(records.errorRecord("x"), '\n{"error":"x"}\n', "an error has a line of its own");
});

test("detects an error by the start of its record, not by the content of other records", () => {
  const find = (text: string) => findErrorRecord(Buffer.from(text), ollamaStyle.errorStarts);
  assert.equal(find('{"error":"x"}\n'), 0);
  assert.equal(find('{"a":1}\n{"error":"x"}\n'), 8);
  assert.equal(find('{"arguments":{"error":"x"}}\n'), -1);
  assert.equal(find(`${JSON.stringify({ content: '\n{"error":' })}\n`), -1);
});
