import assert from "node:assert/strict";
import { test } from "node:test";
import { timeBeforeDeletions } from "./deletions.ts";
import type { ObjectVersion } from "../../object-store/object-store.ts";

/** Times are in seconds. */
function history(name: string, written: number | undefined, ...deleted: number[]): ObjectVersion[] {
  const times = [...(written === undefined ? [] : [written]), ...deleted];
  return times.map((time, index) => ({
    name,
    sizeBytes: 1,
    tag: "",
    versionId: String(index),
    time: time * 1_000,
    isLatest: index === times.length - 1,
    isDeleteMarker: written === undefined || index > 0,
  }));
}

function backup(name: string, written: number, ...deleted: number[]): ObjectVersion[] {
  return [...history(`${name}.data`, written, ...deleted), ...history(`${name}.json`, written, ...deleted)];
}

const expired = [...backup("full/a", 10, 101), ...backup("delta/a", 20, 101)];

for (const [title, versions, firstDeletion] of [
  ["retention alone is no incident", [...expired, ...backup("full/b", 100)], undefined],
  [
    "the cleanup of a failed upload is no incident",
    [...backup("full/b", 100), ...history("delta/b.data", 110, 111)],
    undefined,
  ],
  ["markers without versions are no incident", history("full/b.json", undefined, 500), undefined],
  ["earlier retention is ignored", [...expired, ...backup("full/b", 100, 501), ...backup("delta/b", 110, 500)], 500],
  ["retention is ignored in an idle cluster too", [...expired, ...backup("full/b", 100, 9_000)], 9_000],
  [
    "older backups that were deleted first are included",
    [...backup("full/a", 10, 490), ...backup("full/b", 100, 500)],
    490,
  ],
  ["a repeated deletion counts from the first marker", backup("full/b", 100, 500, 600), 500],
  ["a deleted key is an incident", [...history("key", 1, 500), ...backup("full/b", 600)], 500],
] as const) {
  test(title, () => {
    assert.equal(timeBeforeDeletions(versions)?.getTime(), firstDeletion && firstDeletion * 1_000 - 1);
  });
}
