import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fc from "fast-check";
import { compareKeys, intervalContains, getPrefixEnd } from "./keys.ts";

/** Well-formed strings with characters near the boundaries at which UTF-16 and UTF-8 order differ. */
const text = fc.string({
  unit: fc.oneof(
    fc.constantFrom("\0", "a", "b", "é", "\u{d7ff}", "\u{e000}", "\u{ffff}", "\u{10000}", "\u{10ffff}"),
    fc.string({ unit: "binary", minLength: 1, maxLength: 1 }),
  ),
  maxLength: 4,
});

describe("keys", () => {
  it("compares keys by UTF-8 bytes", () => {
    fc.assert(
      fc.property(text, text, (left, right) => {
        assert.equal(Math.sign(compareKeys(left, right)), Buffer.compare(Buffer.from(left), Buffer.from(right)));
      }),
    );
  });

  it("sorts astral characters after the basic plane", () => {
    assert.ok(compareKeys("\u{ffff}", "\u{10000}") < 0);
    assert.ok(compareKeys("\u{d7ff}", "\u{10000}") < 0);
  });

  it("computes the exact end of a prefix", () => {
    assert.equal(getPrefixEnd("a"), "b");
    assert.equal(getPrefixEnd("a\u{10ffff}"), "b");
    assert.equal(getPrefixEnd("\u{d7ff}"), "\u{e000}");
    assert.equal(getPrefixEnd("\u{ffff}"), "\u{10000}");
    assert.equal(getPrefixEnd("\u{10ffff}"), null);
    assert.equal(getPrefixEnd(""), null);
    fc.assert(
      fc.property(text, text, (prefix, key) => {
        assert.equal(intervalContains({ start: prefix, end: getPrefixEnd(prefix) }, key), key.startsWith(prefix));
      }),
    );
  });
});
