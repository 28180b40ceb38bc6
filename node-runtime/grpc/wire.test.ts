import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { fuzz, mutatedBytes } from "../../test/support/mutations.ts";
import * as etcd from "../store/etcd/generated/methods.ts";
import * as weaviate from "../workloads/vectors/weaviate/generated/methods.ts";
import { Reader, Writer } from "./wire.ts";

const { message } = fc.letrec<{ message: Buffer }>((tie) => ({
  message: fc
    .array(
      fc.tuple(
        fc.integer({ min: 1, max: 12 }),
        fc.oneof({ maxDepth: 4 }, fc.maxSafeInteger(), fc.string(), tie("message")),
      ),
      { maxLength: 5 },
    )
    .map((fields) => {
      const writer = new Writer(0);
      for (const [field, value] of fields) {
        if (typeof value === "number") writer.integer(8 * field, value);
        else writer.bytes(8 * field + 2, value);
      }
      return writer.written;
    }),
}));

class CountingReader extends Reader {
  reads = 0;

  override number(): number {
    this.reads += 1;
    return super.number();
  }
}

test("every decoder reads any bytes once, and either consumes exactly the message or rejects it", () => {
  for (const { read } of [...Object.values(etcd), ...Object.values(weaviate)]) {
    const decode = (bytes: Buffer) => {
      const reader = new CountingReader(bytes);
      read(reader, bytes.length);
      assert.equal(reader.position, bytes.length);
      assert.ok(reader.reads <= bytes.length);
    };
    fuzz(mutatedBytes(message), decode, RangeError);
  }
});

test("rejects a number of more than ten bytes", () => {
  assert.throws(() => new Reader(Buffer.from([...Buffer.alloc(200, 0x80), 1])).decimal(false), RangeError);
});
