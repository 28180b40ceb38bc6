import assert from "node:assert/strict";
import { test } from "node:test";
import { planLinks } from "./graph-log.ts";

const u16 = (value: number) => [value, 0];
const u64 = (value: number) => [value, 0, 0, 0, 0, 0, 0, 0];
const addNode = (id: number, level: number) => [0, ...u64(id), ...u16(level)];
const addLink = (id: number, level: number, target: number) => [2, ...u64(id), ...u16(level), ...u64(target)];
const replaceLinks = (id: number, level: number, targets: number[]) =>
  [3, u64(id), u16(level), u16(targets.length), ...targets.map(u64)].flat();
const clearLevel = (id: number, level: number) => [9, ...u64(id), ...u16(level)];

const deleteNode = (id: number) => [7, ...u64(id)];
const resetIndex = [8];

const complete = [addNode(1, 1), addNode(2, 0), replaceLinks(2, 0, [1]), addLink(1, 0, 2)].flat();
const upperLevel = [addNode(3, 1), replaceLinks(3, 1, [1]), addLink(1, 1, 3)].flat();
const levelZero = replaceLinks(3, 0, [1, 2]);

for (const [name, tail, partial, expected] of [
  ["a complete insert needs no links", [upperLevel, levelZero], [], []],
  ["a vector without neighbors is linked to itself", [addNode(3, 0)], [], addLink(3, 0, 3)],
  ["so is the last vector after deletions", [replaceLinks(2, 0, []), deleteNode(1)], [], addLink(2, 0, 2)],
  ["a deleted vector is not added again", [addNode(3, 0), deleteNode(3)], [], []],
  ["neither is a vector of a graph that was reset", [addNode(3, 0), resetIndex], [], []],
  ["a vector without level 0 is linked to its upper neighbors", [upperLevel], levelZero.slice(0, 20), addLink(3, 0, 1)],
  [
    "a vector whose links were being pruned is linked to the insert that caused it",
    [upperLevel, levelZero, clearLevel(2, 0)],
    [2, 2],
    [addLink(2, 0, 3), addLink(2, 0, 1)].flat(),
  ],
  ["a log with an unknown record is left alone", [upperLevel], [200], []],
] as [string, number[][], number[], number[]][]) {
  test(name, () => {
    const valid = [...complete, ...tail.flat()];
    const { offset, records } = planLinks(Buffer.from([...valid, ...partial]));
    assert.deepEqual([offset, [...records]], [valid.length, expected]);
    assert.equal(
      planLinks(Buffer.from([...valid, ...records, ...(records.length > 0 ? [] : partial)])).records.length,
      0,
    );
  });
}
