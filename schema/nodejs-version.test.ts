import assert from "node:assert/strict";
import { test } from "node:test";
import { describeNodejsBug } from "./nodejs-version.ts";

test("names the first release that fixes the JSON.parse bug", () => {
  const fixedIn = (version: string) => /fixed in ([\d.]+)/.exec(describeNodejsBug(version) ?? "")?.[1];
  for (const version of ["24.0.0", "24.9.0", "24.22.0"]) assert.equal(fixedIn(version), "24.22.1", version);
  for (const version of ["25.9.0", "26.2.0", "26.12.0"]) assert.equal(fixedIn(version), "26.12.1", version);
  for (const version of ["24.22.1", "24.100.0", "26.12.1", "27.0.0"])
    assert.equal(fixedIn(version), undefined, version);
});

test("agrees with the behaviour of the running Node.js", () => {
  // The first object's key is mistaken for the start of the second one's escape sequence.
  JSON.parse(String.raw`{"probe":1,"\\":1}`);
  const parsed = JSON.parse(String.raw`{"probe":1,"\n":1}`) as object;
  assert.equal("\n" in parsed, describeNodejsBug(process.versions.node) === undefined);
});
