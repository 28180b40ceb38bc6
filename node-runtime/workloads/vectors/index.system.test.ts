import assert from "node:assert/strict";
import { readdir, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { startTestNode, temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { seededVector, VectorClient } from "./testing/client.ts";
import { testLargeCollection } from "./testing/large-contract.ts";
import { testAgainstModel } from "./testing/model-contract.ts";

async function start(t: TestContext, vectors: object, dataDirectory?: string) {
  const config = { system: "grape", vectors };
  const node = await startTestNode(t, config, dataDirectory === undefined ? {} : { dataDirectory });
  return { node, client: new VectorClient(node.url) };
}

testAgainstModel(start);
testLargeCollection(start);

test("a node rebuilds a truncated graph and a corrupted index from the store", async (t) => {
  const directory = await temporaryDirectory(t);
  const inIndex = async (suffix: string) =>
    join(
      directory,
      "vector-index",
      (await readdir(join(directory, "vector-index"))).find((file) => file.endsWith(suffix)) ?? "",
    );
  const documents = Array.from({ length: 200 }, (_, at) => ({ id: `d${at}`, vector: seededVector(at, 8) }));
  for (const [corrupt, message] of [
    [() => Promise.resolve(), /caught up/],
    [async () => truncate(await inIndex(".usearch"), 500), /checksum .* does not match/],
    [async () => writeFile(await inIndex(".db"), "garbage".repeat(2_000)), /corrupted, so it is rebuilt/],
  ] as const) {
    await corrupt();
    const { node, client } = await start(t, { dimension: 8, search: { threads: 2 } }, directory);
    if (message.source === "caught up") await client.post("documents/batch", { documents });
    const found = await Promise.all(documents.map(({ vector }) => client.searchIds({ vector, top_k: 1 })));
    assert.deepEqual(
      found.flat(),
      documents.map(({ id }) => id),
    );
    assert.match(node.records.map(({ msg }) => String(msg)).join("\n"), message);
    await node.stop();
  }
});
