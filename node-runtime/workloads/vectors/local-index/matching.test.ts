import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, testSeed } from "../../../../test/support/random.ts";
import { parseFilter } from "../input/filter.ts";
import { encodeDocument } from "../layout.ts";
import { Pacer } from "../pacer.ts";
import { IndexDatabase } from "./database.ts";
import { DocumentTable } from "./document-table.ts";
import { KeywordSearch } from "./keywords.ts";
import { Matcher } from "./matching.ts";

const size = 5_000;
const table = new DocumentTable(new IndexDatabase(":memory:"), 1);
const toId = (at: number) => String(at).padStart(5, "0");
let revision = 0;

/** Each write has a new vector, and so a new key. */
function put(at: number): void {
  const metadata = JSON.stringify({ at, group: at % 100 });
  const value = encodeDocument({ content: "word", metadata, vector: Float32Array.of((revision += 1)) });
  table.apply({ id: toId(at), value, revision }, "revision", { added: 0, removed: [] });
}
for (let at = 0; at < size; at += 1) put(at);

/** Pauses at every opportunity. */
class EagerPacer extends Pacer {
  override get isDue(): boolean {
    return true;
  }
}

test("a page reads a bounded number of rows, whether many or few documents match", async (t) => {
  const list = t.mock.method(table, "list").mock;
  for (const filter of [null, { group: { $gte: 0 } }, { group: { $ne: 3 } }, { at: { $gte: size - 10 } }]) {
    list.resetCalls();
    const matcher = new Matcher(table, parseFilter(filter, "body"), new Pacer(Infinity, false));
    assert.equal((await matcher.list({ after: "", limit: 10 })).length, 10);
    assert.ok(list.calls.flatMap(({ result }) => result).length <= 30);
  }
});

test("a list misses no document that is replaced while it pauses", async (t) => {
  const random = new Random(testSeed);
  const pacer = new EagerPacer(Infinity);
  t.mock.method(pacer, "pause", () => {
    put(100 * random.below(size / 100));
    return Promise.resolve();
  });
  const expected = Array.from({ length: size / 100 }, (_, at) => toId(100 * at));
  const others = Array.from({ length: 99 }, (_, at) => at + 1);
  for (const filter of [
    { group: 0 },
    { group: { $nin: others } },
    { $and: others.map((at) => ({ group: { $ne: at } })) },
  ]) {
    const rows = await new Matcher(table, parseFilter(filter, "body"), pacer).list({ after: "", limit: 100 });
    assert.deepEqual(
      rows.map(([, id]) => id),
      expected,
    );
  }
});

test("a long query scores each document once, although it is replaced during the search", async (t) => {
  const pacer = new EagerPacer(Infinity);
  let pauses = 0;
  t.mock.method(pacer, "pause", () => {
    if ((pauses += 1) < 50) put(pauses % 3);
    return Promise.resolve();
  });
  const others = Array.from({ length: 200 }, (_, at) => `other${at}`);
  for (const words of [
    ["word", ...others],
    [...others, "word"],
  ]) {
    pauses = 0;
    const hits = await new KeywordSearch(table, new Matcher(table, null, pacer), pacer).run(
      words.join(" "),
      2 * size,
      "any",
    );
    assert.equal(new Set(hits.flatMap(({ key }) => table.read(key, false)?.id ?? [])).size, size);
    assert.equal(new Set(hits.map(({ score }) => score)).size, 1);
  }
});

test("the deadline stops the work of a search", async (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const pacer = new EagerPacer(1);
  const search = new KeywordSearch(table, new Matcher(table, parseFilter({ group: -1 }, "body"), pacer), pacer);
  t.mock.timers.tick(2);
  const probe = t.mock.method(table, "probe").mock;
  await assert.rejects(search.run("word", 10, "any"), { statusCode: 504 });
  assert.equal(probe.callCount(), 1);
});
