import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import fc from "fast-check";
import protobuf from "protobufjs";
import * as methods from "../../../node-runtime/store/etcd/generated/methods.ts";
import { type Method, Reader, Writer } from "../../../node-runtime/grpc/wire.ts";
import { generateFiles, protocols } from "./grpc-messages.ts";

test("the code generated from the .proto files is up to date", () => {
  for (const [path, text] of Object.values(protocols).flatMap((protocol) => [...generateFiles(protocol)]))
    assert.equal(readFileSync(path, "utf8"), text, "run `npm run generate`");
});

const { root } = protobuf.parse(readFileSync(protocols.etcd.file, "utf8"), { keepCase: true });
root.resolveAll();
const conversionOptions = { longs: String, enums: String, defaults: true, arrays: true };

/** Lengths on both sides of each boundary at which the varint grows by a byte. */
const bytes = fc
  .tuple(fc.constantFrom(0, 1, 100, 127, 128, 16_383, 16_384), fc.nat(255))
  .map(([length, value]) => Buffer.alloc(length, value));

function arbitraryValue({ type, resolvedType }: protobuf.Field, depth: number): fc.Arbitrary<unknown> {
  if (resolvedType instanceof protobuf.Type) return arbitraryMessage(resolvedType, depth + 1);
  if (resolvedType !== null) return fc.constantFrom(...Object.keys(resolvedType.values));
  const least = type === "int64" ? -(2n ** 63n) : 0n;
  const scalars: Record<string, fc.Arbitrary<unknown>> = {
    bool: fc.boolean(),
    uint32: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
    string: fc.string({ unit: "grapheme" }),
    bytes,
  };
  const edges = fc.bigInt(2n ** 53n - 2n, 2n ** 53n + 2n);
  return scalars[type] ?? fc.oneof(fc.bigInt(least, least + 2n ** 64n - 1n), fc.bigInt(0n, 300n), edges).map(String);
}

/** Sets every field, and one field of each `oneof`. */
function arbitraryMessage({ fieldsArray, oneofsArray }: protobuf.Type, depth = 0): fc.Arbitrary<object> {
  const part = (field: protobuf.Field): fc.Arbitrary<object> => {
    if (field.repeated && depth > 3) return fc.constant({ [field.name]: [] });
    const values = arbitraryValue(field, depth);
    return (field.repeated ? fc.array(values, { maxLength: 2 }) : values).map((value) => ({ [field.name]: value }));
  };
  const choices = oneofsArray.map(({ fieldsArray: members }) => fc.oneof(...members.map(part)));
  return fc
    .tuple(...fieldsArray.filter(({ partOf }) => partOf === null).map(part), ...choices)
    .map((parts) => Object.assign({}, ...parts) as object);
}

for (const { name, path, write, read } of Object.values(methods) as Method<object, object>[]) {
  test(`${name}: encodes requests and decodes responses like protobufjs`, () => {
    const { resolvedRequestType: requestType, resolvedResponseType: responseType } =
      root.lookupService(path.split("/")[1] ?? "").methods[path.split("/")[2] ?? ""] ?? {};
    assert.ok(requestType && responseType);
    const property = fc.property(arbitraryMessage(requestType), arbitraryMessage(responseType), (request, response) => {
      const writer = new Writer(0);
      write(writer, request);
      assert.deepEqual(requestType.toObject(requestType.decode(writer.written), conversionOptions), request);
      const wire = Buffer.from(responseType.encode(responseType.fromObject(response)).finish());
      assert.deepEqual(read(new Reader(wire), wire.length), response);
    });
    fc.assert(property, { seed: 1, numRuns: 30 });
  });
}

test("accepts numbers for decimal strings, and strings for bytes", () => {
  const writer = new Writer(0);
  methods.range.write(writer, { key: "schlüssel/🗝", limit: -1, revision: 2 ** 40 });
  const type = root.lookupType("RangeRequest");
  assert.deepEqual(type.toObject(type.decode(writer.written), { longs: String }), {
    key: Buffer.from("schlüssel/🗝"),
    limit: "-1",
    revision: String(2 ** 40),
  });
});

test("skips unknown fields of a newer etcd, and rejects a truncated message", () => {
  const later = protobuf.Writer.create();
  later.uint32(20 * 8).uint64(2 ** 50);
  later.uint32(21 * 8 + 1).double(1.5);
  later.uint32(22 * 8 + 5).float(1.5);
  later.uint32(23 * 8 + 2).string("news");
  later.uint32(2 * 8 + 2).string("3.7.0");
  const wire = Buffer.from(later.finish());
  const { version, leader, errors, header } = methods.status.read(new Reader(wire), wire.length);
  assert.deepEqual([version, leader, errors, header.revision], ["3.7.0", "0", [], "0"]);
  assert.throws(() => methods.status.read(new Reader(wire.subarray(0, -1)), wire.length - 1), RangeError);
});
