import assert from "node:assert/strict";
import { test } from "node:test";
import { fuzz, mutatedJson } from "../../../test/support/mutations.ts";
import { BackupError } from "../errors.ts";
import { decodeRecord, encodeRecord } from "./record.ts";
import { fullRecord } from "./testing/fixtures.ts";

test("a changed record is rejected, or means the same", () => {
  const record = fullRecord("2026-01-01T00:00:00Z", 7);
  const original = decodeRecord(record.id, encodeRecord(record));
  const decode = (bytes: Buffer) => {
    assert.deepEqual(decodeRecord(record.id, bytes), original);
  };
  fuzz(mutatedJson(encodeRecord(record).toString()), decode, BackupError);
});
