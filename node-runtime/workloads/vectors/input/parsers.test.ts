import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { fuzz, mutatedBytes, mutatedJson } from "../../../../test/support/mutations.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { IndexDatabase } from "../local-index/database.ts";
import { DocumentTable } from "../local-index/document-table.ts";
import { renderDocument } from "../render.ts";
import { tokenize } from "../tokenizer.ts";
import { toFilters } from "../weaviate/filters.ts";
import { BatchSplitter } from "./batch-splitter.ts";
import { parseBatchPart, parseWrite } from "./documents.ts";
import { parseMetadata } from "./metadata.ts";
import { parseSearch } from "./search.ts";

const options = { kind: "batch", maxBatchSize: 1_000, compression: false } as const;

test("a filter is rejected, or both engines can translate it", () => {
  const table = new DocumentTable(new IndexDatabase(":memory:"), 1);
  const filter = { $or: [{ a: { $in: [1, "b"], $gt: 2 } }, { $and: [{ c: null }] }], d: { $exists: true, $nin: [] } };
  const translate = (body: Buffer) => {
    const parsed = parseSearch(body, "metadata", undefined).filter;
    if (parsed === null) return;
    toFilters(parsed);
    assert.equal([...table.probe([1], parsed)].length, 1);
  };
  fuzz(mutatedJson(JSON.stringify({ query: "a", filter })), translate, ApiProblem);
});

test("a batch that is split while it arrives has the same result as one that is parsed whole", () => {
  const text = fc.string({ unit: fc.constantFrom("a", "é", '"', "\\", "]", "[", ",", "}") });
  const documents = fc.array(fc.record({ id: text, content: text, metadata: fc.record({ a: fc.jsonValue() }) }), {
    maxLength: 3,
  });
  const bodies = fc
    .tuple(documents, fc.nat(1))
    .map(([list, indent]) => Buffer.from(JSON.stringify({ documents: list, collection: "c" }, null, indent)));
  const attempt = (parse: () => ReturnType<typeof parseWrite>) => {
    try {
      const parsed = parse();
      return { ...parsed, documents: parsed.documents.filter(({ hasId }) => hasId) };
    } catch (error) {
      assert.ok(error instanceof ApiProblem);
      return error.statusCode;
    }
  };
  const parseInChunks = (body: Buffer, size: number) => {
    const splitter = new BatchSplitter({ kind: "batch", maxBatchSize: options.maxBatchSize });
    const texts = [];
    for (let at = 0; at < body.length; at += size) texts.push(...splitter.push(body.subarray(at, at + size)));
    return { ...parseWrite(splitter.end(), options), ...parseBatchPart(texts, 0, options) };
  };
  fc.assert(
    fc.property(mutatedBytes(bodies), fc.integer({ min: 1, max: 40 }), (body, size) => {
      assert.deepEqual(
        attempt(() => parseInChunks(body, size)),
        attempt(() => parseWrite(body, options)),
      );
    }),
    { numRuns: Number(process.env["FUZZ_RUNS"] ?? 1_000) },
  );
});

test("parsing stops after 100 invalid documents, unless the valid ones are to be written", () => {
  const body = Buffer.from(JSON.stringify({ documents: Array.from({ length: 500 }, () => ({})) }));
  assert.equal(parseWrite(body, options).errors.length, 100);
  assert.equal(parseWrite(body, { ...options, partial: true }).errors.length, 500);
});

test("bounds the work for long field names and for runs of combining marks", () => {
  const values = Array.from({ length: 4_000 }, () => 1);
  assert.equal(typeof parseMetadata({ ["k".repeat(500)]: values }), "string");
  assert.match(JSON.stringify(parseMetadata({ ["k".repeat(50_000)]: values })), /field names that are too long/);
  assert.deepEqual(
    tokenize(`a${"\u0952\u0951".repeat(5_000)} Café`).map(({ length }) => length),
    [31, 4],
  );
});

test("a rendered vector has short numbers that read back exactly", () => {
  const render = (vector: Float32Array) => {
    const text = renderDocument(
      "a",
      { content: null, metadata: "{}", vector },
      { includeVector: true, metadataField: "metadata" },
    );
    return (JSON.parse(text) as { vector: number[] }).vector;
  };
  const short = [0.1, -0.003, 0, 1, 123456.7, 1e-30, 2e20];
  assert.deepEqual(render(Float32Array.from(short)), short);
  const vectors = fc.float32Array({ noNaN: true, noDefaultInfinity: true, minLength: 100 });
  fc.assert(fc.property(vectors, (vector) => render(vector).every((value, at) => Math.fround(value) === vector[at])));
});
