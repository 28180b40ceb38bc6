import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { setMembers } from "./json-edit.ts";
import { scanJson } from "./json-scan.ts";

const edit = (text: string, members: Record<string, unknown>) =>
  Buffer.concat([setMembers(Buffer.from(text), members)].flat());

test("replaces and adds top-level members without duplicating any", () => {
  const name = fc.string({ unit: fc.constantFrom('"', "\\", ":", ",", "}", "é"), maxLength: 2 });
  const object = fc.dictionary(name, fc.oneof(name, fc.jsonValue()), { minKeys: 1 });
  fc.assert(
    fc.property(object, object, fc.nat(2), (body, members, indent) => {
      const edited = edit(JSON.stringify(body, null, indent), members);
      const expected = JSON.parse(JSON.stringify({ ...body, ...members })) as object;
      assert.deepEqual(JSON.parse(edited.toString()), expected);
      assert.equal(scanJson(edited).members, Object.keys(expected).length);
    }),
  );
});

test("keeps all other bytes, and finds a name that is written with escapes", () => {
  const text = (model: string) => `{"seed": 9007199254740993, "mod\\u0065l" :${model}, "a":{"model":1.0}}`;
  assert.equal(edit(text(' "a"'), { model: "b" }).toString(), text('"b"'));
  const image = "x".repeat(300_000);
  assert.equal(edit(`{"image":"${image}"}\n`, { n: 1 }).toString(), `{"image":"${image}","n":1}`);
});
