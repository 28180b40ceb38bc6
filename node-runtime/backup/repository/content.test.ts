import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { temporaryFolder } from "../../../test/support/temporary.ts";
import type { BackupError } from "../errors.ts";
import type { StateChange } from "../types.ts";
import { createCipher, gunzip, gzip, isEncrypted, generateKey } from "./cipher.ts";
import {
  ChangeLines,
  decodeChange,
  decodeEntry,
  EncodedChanges,
  encodeEntry,
  toBlocks,
  toLines,
  toPages,
} from "./lines.ts";
import { readBackupPassword } from "./password.ts";
import { StateDigest, StateOrderError, summarizeState } from "./state-digest.ts";
import { toChangeBatch, decodeBatch, encodedChanges } from "./testing/fixtures.ts";

async function* one<Item>(...items: readonly Item[]): AsyncGenerator<Item> {
  for (const item of items) yield await Promise.resolve(item);
}

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

test("the digest of a state is the SHA-256 of its framed entries", () => {
  const digest = new StateDigest();
  digest.add({ key: "a", value: "é" });
  digest.add({ key: "b", value: "" });
  const framed = Buffer.from("00000001" + "61" + "00000002" + "c3a9" + "00000001" + "62" + "00000000", "hex");
  assert.equal(digest.items, 2);
  assert.equal(digest.finish(), createHash("sha256").update(framed).digest("hex"));
  assert.equal(new StateDigest().finish(), createHash("sha256").digest("hex"));
});

test("the digest is independent of paging and works for values of any length", async () => {
  const long = { key: "b", value: "x".repeat(200_000) };
  const entries = [{ key: "a", value: "1" }, long, { key: "c", value: "é".repeat(60_000) }];
  const { digest: expected } = await summarizeState(one(entries));
  assert.equal((await summarizeState(one(...entries.map((entry) => [entry])))).digest, expected);
  const framed = createHash("sha256");
  for (const text of entries.flatMap(({ key, value }) => [key, value])) {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(Buffer.byteLength(text));
    framed.update(length).update(text);
  }
  assert.equal(expected, framed.digest("hex"));
});

test("moving a character from a key to its value changes the digest", async () => {
  const digests = await Promise.all(
    [
      [{ key: "ab", value: "c" }],
      [{ key: "a", value: "bc" }],
      [
        { key: "a", value: "b" },
        { key: "c", value: "" },
      ],
    ].map(async (entries) => (await summarizeState(one(entries))).digest),
  );
  assert.equal(new Set(digests).size, 3);
});

test("keys must be in ascending UTF-8 byte order", () => {
  const digest = new StateDigest();
  digest.add({ key: "\uffff", value: "" });
  // In UTF-16 order this key would sort first.
  digest.add({ key: "\u{1f600}", value: "" });
  assert.throws(
    () => {
      digest.add({ key: "\u{1f600}", value: "" });
    },
    new StateOrderError("\u{1f600}", "\u{1f600}"),
  );
  assert.throws(() => {
    digest.add({ key: "z", value: "" });
  }, /^StateOrderError: the key "z" comes after /);
});

test("entries and changes round-trip through their line encoding", async () => {
  assert.equal(encodeEntry({ key: "a\n", value: '"' }), '["a\\n","\\""]\n');
  const change: StateChange = {
    revision: 7,
    at: 1_700_000_000_000,
    earliest: 1_699_999_999_975,
    changes: [
      { key: "a", value: "1" },
      { key: "b", value: null },
    ],
  };
  assert.deepEqual(toChangeBatch(change).texts, ['[7,1700000000000,[["a","1"],["b",null]],25]\n']);
  assert.deepEqual(decodeBatch(toChangeBatch(change)), [change]);
  for (const line of ['["a"]', '["a",1]', '{"a":"b"}', "", '["a","b","c"]'])
    assert.throws(() => decodeEntry(line), line);
  for (const line of ["[0,1,[]]", '[1,1,[["a",2]]]', "[1,1]"]) assert.throws(() => decodeChange(line), line);

  const lines = Array.from({ length: 5_000 }, (_, index) => encodeEntry({ key: `k${index}`, value: "é".repeat(50) }));
  const read = createHash("sha256");
  const bytes = Buffer.concat(await collect(toBlocks(one(...lines))));
  assert.equal(bytes.toString(), lines.join(""));
  for (const size of [7, 4_096, 1_000_000]) {
    const blocks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, index) =>
      bytes.subarray(index * size, (index + 1) * size),
    );
    const found = (await collect(toLines(one(...blocks)))).flat();
    assert.ok(found.length === lines.length && found.every((line, index) => `${line}\n` === lines[index]));
  }
  await collect(toLines(one(bytes), read));
  assert.equal(read.digest("hex"), createHash("sha256").update(bytes).digest("hex"));
  await assert.rejects(collect(toLines(one(bytes.subarray(0, -1)))), /the last line is truncated/);
  await assert.rejects(collect(toLines(one(Buffer.from([0xff, 0x0a])))), TypeError);
  assert.deepEqual(await collect(toLines(one(Buffer.alloc(0)))), []);
});

test("pages stay small", async () => {
  const many = Array.from({ length: 1_200 }, (_, index) => ({ key: String(index), value: "" }));
  assert.deepEqual(
    (await collect(toPages(one(...many)))).map(({ length }) => length),
    [500, 500, 200],
  );
  const large = Array.from({ length: 3 }, (_, index) => ({ key: String(index), value: "x".repeat(300_000) }));
  assert.deepEqual(
    (await collect(toPages(one(...large)))).map(({ length }) => length),
    [1, 1, 1],
  );
});

test("property: any bytes round-trip through gzip and age", async () => {
  const cipher = createCipher(generateKey());
  const other = createCipher(generateKey());
  // fast-check takes seconds to generate this many bytes, so a hash expands a seed.
  const block = fc
    .tuple(fc.string(), fc.nat(200_000))
    .map(([seed, outputLength]) => createHash("shake256", { outputLength }).update(seed).digest());
  const blocks = fc.array(block, { maxLength: 5 });
  const property = fc.asyncProperty(blocks, async (parts) => {
    const stored = Buffer.concat(await collect(cipher.encrypt(gzip(one(...parts)))));
    assert.ok(isEncrypted(stored));
    const back = Buffer.concat(await collect(gunzip(cipher.decrypt(one(stored)))));
    assert.ok(back.equals(Buffer.concat(parts)));
    await assert.rejects(collect(other.decrypt(one(stored))), /no identity matched/);
    await assert.rejects(collect(gunzip(cipher.decrypt(one(stored.subarray(0, -1))))));
  });
  await fc.assert(property);
});

test("an error from the source is rethrown unchanged", async () => {
  const sourceError = new Error("the store is gone");
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield await Promise.resolve(Buffer.from("x"));
    throw sourceError;
  }
  const cipher = createCipher(generateKey());
  await assert.rejects(collect(gzip(failing())), sourceError);
  await assert.rejects(collect(cipher.encrypt(gzip(failing()))), sourceError);
});

test("the password is the first line of its file", async () => {
  using folder = temporaryFolder();
  const passwordFile = join(folder.path, "password");
  const read = (): Promise<string | undefined> => readBackupPassword({ encryption: true, passwordFile });
  const rejection = async (): Promise<string> => {
    const error = await read().then(
      () => assert.fail("it was not refused"),
      (reason: unknown) => reason as BackupError,
    );
    assert.equal(error.code, "backup-config");
    return error.message;
  };
  assert.match(await rejection(), /password_file .*password can't be read \(ENOENT\): make it readable/);
  writeFileSync(passwordFile, "\nsecret\n");
  assert.match(await rejection(), /first line of .* is empty: it must contain the password/);
  writeFileSync(passwordFile, "two words \r\nsecond line");
  assert.equal(await read(), "two words ");
  mkdirSync(join(folder.path, "folder"));
  assert.equal(await readBackupPassword({ encryption: false, passwordFile: "/nowhere" }), undefined);
  await assert.rejects(
    readBackupPassword({ encryption: true, passwordFile: undefined }),
    /or set .*encryption to false/,
  );
});

const createChange = (revision: number, value: string): StateChange => ({
  revision,
  at: 1_700_000_000_000 + revision,
  earliest: null,
  changes: [{ key: "kv/a", value }],
});

function toLineList(encoded: EncodedChanges): string[] {
  const text = new TextDecoder("utf-8", { fatal: true }).decode(Buffer.concat(encoded.blocks));
  return text === "" ? [] : text.replace(/\n$/, "").split("\n");
}

test("round-trips every change, regardless of its characters and length", () => {
  const value = fc.tuple(
    fc.string({ unit: "binary", maxLength: 20 }),
    fc.constantFrom(1, 7, 4_000, 16_000),
    fc.constantFrom("", "é", "€", "\u{1f600}"),
  );
  fc.assert(
    fc.property(fc.array(value, { maxLength: 40 }), fc.integer({ min: 1, max: 9 }), (values, step) => {
      const changes = values.map(([text, times, unit], index) =>
        createChange(1 + index * step, text + unit.repeat(times)),
      );
      const encoded = encodedChanges(changes);
      assert.deepEqual(toLineList(encoded).map(decodeChange), changes);
      assert.deepEqual(
        [encoded.count, encoded.firstRevision, encoded.lastRevision, encoded.bytes],
        [
          changes.length,
          changes[0]?.revision ?? 0,
          changes.at(-1)?.revision ?? 0,
          Buffer.byteLength(changes.flatMap((change) => toChangeBatch(change).texts).join("")),
        ],
      );
    }),
  );
});

test("a batch of changes produces format 2 lines, wherever its strings are split", () => {
  const value = fc.option(fc.constantFrom("", '"],["', "\n\ud800", "\u{1f600}".repeat(3_000), "x".repeat(100_000)));
  const pairs = fc.array(fc.tuple(fc.string({ unit: "binary" }), value), { minLength: 1, maxLength: 4 });
  fc.assert(
    fc.property(fc.array(pairs, { minLength: 1, maxLength: 8 }), (revisions) => {
      const lines = new ChangeLines(99, 5_000);
      for (const [index, own] of revisions.entries()) for (const pair of own) lines.add(10 + index, ...pair);
      const encoded = new EncodedChanges();
      encoded.add(lines);
      assert.deepEqual(
        toLineList(encoded),
        revisions.map((own, index) => JSON.stringify([10 + index, 5_000, own, null])),
      );
      const { length } = revisions;
      assert.deepEqual([encoded.count, encoded.firstRevision, encoded.lastRevision], [length, 10, 9 + length]);
    }),
  );
});

test("a line that is longer than a block gets its own block", () => {
  const changes = ["x", "é".repeat(400_000), "y"].map((value, index) => createChange(index + 1, value));
  const encoded = encodedChanges(changes);
  assert.deepEqual(toLineList(encoded).map(decodeChange), changes);
  assert.equal(encoded.blocks.length, 3);
});

test("rejects revisions that do not increase", () => {
  const encoded = encodedChanges([createChange(7, "a")]);
  for (const revision of [7, 6]) {
    assert.throws(
      () => {
        encoded.add(toChangeBatch(createChange(revision, "b")));
      },
      new RangeError(`revision ${revision} is out of order: it comes after 7`),
    );
  }
  assert.equal(encoded.count, 1);
});

test("trim() frees the unused memory and still accepts more changes", () => {
  const changes = [createChange(1, "x"), createChange(2, "é".repeat(30_000)), createChange(3, "y")];
  const encoded = encodedChanges(changes.slice(0, 2));
  encoded.trim();
  assert.deepEqual(
    encoded.blocks.map(({ buffer }) => buffer.byteLength),
    [encoded.bytes],
  );
  for (const change of changes.slice(2)) encoded.add(toChangeBatch(change));
  assert.deepEqual(toLineList(encoded).map(decodeChange), changes);
});

test("release() prevents further reads and lets the next instance reuse the blocks", () => {
  const createChanges = (letter: string) => [1, 2, 3].map((revision) => createChange(revision, letter.repeat(160_000)));
  const first = encodedChanges([...createChanges("a"), createChange(4, "a".repeat(400_000)), createChange(5, "a")]);
  const memory = first.blocks.slice(0, 3).map(({ buffer }) => buffer);
  const spare = first.release();
  assert.equal(spare.length, 3, "not the one of a long line, which is of another size");
  assert.throws(() => first.blocks, new Error("the changes up to revision 5 were released"));
  const next = new EncodedChanges(spare);
  for (const change of createChanges("b")) next.add(toChangeBatch(change));
  assert.deepEqual(toLineList(next).map(decodeChange), createChanges("b"));
  assert.ok(next.blocks.every(({ buffer }) => memory.includes(buffer)));
  assert.deepEqual(spare, []);
});
