import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { readLocated } from "./locate.ts";
import { writeYaml } from "./write-yaml.ts";

const texts = [
  ..."no On y NULL ~ 1_2 07001 08001 0X1F 0o1_7 0b11 1e3 1_e3 +.5 1:30 .inf = << 2027-01-01 2027-1-2".split(" "),
  "2027-12-31T23:59:59Z",
  "2027-12-31 23:59:59",
  "",
  " a",
  "a: b",
  "# c",
  "two\nlines\n",
  "next\u0085line",
  "line\u2028separator",
  "del\u007f",
  "\ufeffmark",
  "many\nlines\u2029\n",
];

test("strings and keys parse identically in all YAML dialects", () => {
  const value = { texts, keys: Object.fromEntries(texts.map((text) => [text, { a: 1 }])) };
  const written = writeYaml(value);
  assert.deepEqual(parse(written), value);
  assert.deepEqual(parse(written, { version: "1.1" }), value);
  assert.deepEqual(readLocated(written, [], "pulumi").value, value);
  assert.doesNotMatch(written, /[^\n -~]/);
});

test("omits unnecessary quotes and writes no aliases", () => {
  const node = { host: "127.0.0.1", timeout: "30s", path: "/srv/données" };
  const lines = "  host: 127.0.0.1\n  timeout: 30s\n  path: /srv/données\n";
  assert.equal(writeYaml({ a: node, b: node }), `a:\n${lines}b:\n${lines}`);
});
