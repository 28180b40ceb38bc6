import assert from "node:assert/strict";
import { test } from "node:test";
import { ageRecipient } from "./age-recipient.ts";

const key = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

test("accepts an age public key and rejects a mistyped one", () => {
  assert.equal(ageRecipient().parse(key), key);
  for (const [wrong, sentence] of [
    [key.replace("z7h", "z8h"), /its checksum .* does not match/],
    [key.slice(0, -1), /a public key from age-keygen/],
    ["AGE-SECRET-KEY-1QQQQQQ", /a public key from age-keygen/],
  ] as const) {
    const [issue] = ageRecipient().safeParse(wrong).error?.issues ?? [];
    assert.match(issue?.message ?? "it was taken", sentence);
  }
});
