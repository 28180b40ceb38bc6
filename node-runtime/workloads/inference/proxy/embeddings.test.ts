import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Base64VectorEncoder } from "./embeddings.ts";

const toResponse = (vectors: readonly unknown[]) =>
  `${JSON.stringify({ data: vectors.map((embedding, index) => ({ object: "embedding", embedding, index })), model: "é" })}\n`;

test("encodes vectors however the response is chunked, and leaves encoded vectors unchanged", () => {
  const number = fc.float({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0);
  fc.assert(
    fc.property(fc.array(fc.array(number)), fc.integer({ min: 1, max: 200 }), (vectors, step) => {
      const wanted = toResponse(
        vectors.map((vector) => Buffer.from(new Float32Array(vector).buffer).toString("base64")),
      );
      for (const bytes of [Buffer.from(toResponse(vectors)), Buffer.from(wanted)]) {
        const encoder = new Base64VectorEncoder();
        const parts = [];
        for (let at = 0; at < bytes.length; at += step) parts.push(encoder.push(bytes.subarray(at, at + step)));
        assert.equal(Buffer.concat([...parts, encoder.flush()]).toString(), wanted);
      }
    }),
  );
});
