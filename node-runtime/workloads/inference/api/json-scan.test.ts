import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { scanJson } from "./json-scan.ts";

test("counts top-level members, ignoring string contents and nested values", () => {
  const tricky = fc.string({ unit: fc.constantFrom('"', "\\", ":", "{", "}", "é") });
  fc.assert(
    fc.property(fc.array(fc.tuple(tricky, fc.oneof(tricky, fc.jsonValue()))), (members) => {
      const bytes = Buffer.from(
        `{${members.map((pair) => pair.map((part) => JSON.stringify(part)).join(" : ")).join()}}`,
      );
      const { members: counted, withoutImages } = scanJson(bytes);
      assert.deepEqual([counted, withoutImages], [members.length, bytes]);
    }),
  );
});

test("removes large images but no text", () => {
  const long = 'a"\\'.repeat(30_000);
  const body = (image: string) => ({
    messages: [{ images: [image, "small", image], content: long }, { image_url: { url: image } }, { url: long }],
    model: long,
  });
  const { withoutImages } = scanJson(Buffer.from(JSON.stringify(body(`data:image/png;${long}`))));
  assert.deepEqual(JSON.parse(withoutImages.toString()), body(""));
});
