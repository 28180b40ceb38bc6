import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeText, type Dialect, readDocuments } from "./read-yaml.ts";
import { fromPulumiTime } from "./yaml-scalars.ts";

const key = "k7Qx2mVt9LpR4sWz";

function getErrors(text: string, dialect?: Dialect): string[] {
  return readDocuments(text, dialect).syntaxErrors.map(({ line, column, message }) => `${line}:${column} ${message}`);
}

test("never quotes the file in a message and prints no warning", (t) => {
  const warn = t.mock.method(process, "emitWarning");
  const values = [
    `*${key}`,
    `"\\${key}"`,
    `@${key}`,
    `|${key}`,
    `${key}: a`,
    `"a" ${key}`,
    `[${key}`,
    `!a!${key} a`,
    `&a [*a]`,
  ];
  for (const value of values) {
    const found = getErrors(`name: a\ntoken: ${value}\n`);
    assert.equal(found.length, 1, value);
    assert.doesNotMatch(found.join(), /k7|Wz|@/);
  }
  for (const value of [`!${key}`, `{{ ${key} }}`]) readDocuments(`token: ${value}\n`);
  assert.equal(warn.mock.callCount(), 0);
  assert.match(getErrors(`name: a\ntoken: *${key}\n`).join(), /^2:8 \* starts an alias/);
});

test("reports the location of a JSON syntax error", () => {
  const errorLocation = (text: string) => getErrors(text, "json").join().split(" ")[0];
  assert.equal(errorLocation('{\n "a": [1,]\n}'), "2:10");
  assert.equal(errorLocation('{\n "a": 1,\n}'), "3:1");
  assert.equal(errorLocation('{\n // why\n "a": 1}'), "2:2");
  assert.equal(errorLocation('{"a": tru}'), "1:7");
  assert.deepEqual(getErrors('{"a": "b"', "json"), ['1:10 not JSON: expected "," or "}", but the input ends']);
  assert.deepEqual(getErrors('\ufeff{\r\n\t"a": 1\r\n}', "json"), []);
});

test("parses plain scalars in stack files as Pulumi does", () => {
  const read = (word: string) => readDocuments(`- ${word}`, "pulumi").documents[0]?.value;
  const expected = {
    "07001": 3585,
    "08001": 8001,
    "1_2": 12,
    "0x1F": 31,
    "1e3": 1000,
    "1.10": 1.1,
    "0b11": 3,
    True: true,
    no: "no",
    "1:30": "1:30",
    "2027-02-30": "2027-02-30",
    "1e99999": "1e99999",
    "~": null,
    "2027-1-2": "2027-01-02 00:00:00 +0000 UTC",
    "2027-12-31T23:59:59.120+02:00": "2027-12-31 23:59:59.12 +0200 +0200",
  };
  for (const [word, value] of Object.entries(expected)) assert.deepEqual(read(word), [value], word);
  assert.deepEqual(read('"07001"'), ["07001"]);
  assert.equal(fromPulumiTime("2027-12-31 23:59:59.12 +0100 CET"), "2027-12-31T23:59:59.12+01:00");
});

test("decodes all encodings that Windows writes", () => {
  const wide = Buffer.from("\ufeffa: é", "utf16le");
  for (const bytes of [Buffer.from("\ufeffa: é"), wide, Buffer.from(wide).swap16()]) {
    assert.equal(decodeText(bytes), "a: é");
  }
  assert.equal(decodeText(Buffer.from("a: é", "latin1")), undefined);
});

test("a bare CR is a line break", () => {
  for (const dialect of ["yaml", "pulumi"] as const) {
    assert.deepEqual(readDocuments("# why\ra:\r  b: |\r    c\r", dialect).documents[0]?.value, { a: { b: "c\n" } });
  }
  assert.deepEqual(getErrors("a: 1\ra: 2\r"), ["2:1 Map keys must be unique"]);
});

test("reports a no-break space where YAML needs a space", () => {
  const message = "a no-break space (U+00A0) is not whitespace in YAML; replace it with an ordinary space";
  for (const [text, location] of [
    ["a:\u00a01\nb: 2\n", "1:3"],
    ["a: 1\nb:\u00a02\n", "2:3"],
    ["a:\n  port:\u00a01\n", "2:8"],
    ["a:\n\u00a0\u00a0b: 1\n", "2:1"],
  ] as const) {
    assert.deepEqual(getErrors(text), [`${location} ${message}`]);
  }
  assert.deepEqual(getErrors('a: note:\u00a0b\nc: "d:\u00a0e" # f:\u00a0g\n'), []);
});
