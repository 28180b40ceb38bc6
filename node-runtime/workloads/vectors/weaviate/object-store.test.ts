import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMetadata } from "../input/metadata.ts";
import { encodeDocument } from "../layout.ts";
import { Writer } from "../../../grpc/wire.ts";
import type { BatchObjectsRequest } from "./generated/messages.ts";
import { batchObjects } from "./generated/methods.ts";
import { ObjectStore } from "./object-store.ts";

test("documents with many terms are written in messages far below Weaviate's limit", async () => {
  const batches: { objects: number; bytes: number }[] = [];
  const client = {
    call: (_: object, request: BatchObjectsRequest) => {
      const writer = new Writer(0);
      batchObjects.write(writer, request);
      batches.push({ objects: request.objects?.length ?? 0, bytes: writer.written.length });
      return { errors: [] };
    },
  };
  const pool = { expected: [], use: (work: (each: object) => unknown) => work(client) };
  const store = new ObjectStore({ pool } as never, { generation: 1, shape: null, shards: 1 });
  store.ensureClass = () => Promise.resolve();
  const metadata = parseMetadata({ series: Array.from({ length: 3_072 }, (_, at) => Number(Math.sin(at).toFixed(8))) });
  const value = encodeDocument({ content: "text", metadata, vector: Float32Array.of(1, 0) } as never);
  const documents = Array.from({ length: 10 }, (_, at) => ({ id: `d${at}`, revision: at + 1, value }));
  await store.put({ uid: "0", dimension: 2, distance: "cosine" } as never, documents);
  assert.ok(batches.length > 1 && batches.every(({ bytes }) => bytes < 5 * 2 ** 20), JSON.stringify(batches));
  assert.equal(
    batches.reduce((sum, { objects }) => sum + objects, 0),
    10,
  );
});
