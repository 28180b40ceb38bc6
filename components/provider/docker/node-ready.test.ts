import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReadyResponse } from "../node/ready.ts";
import { StallDetector } from "./node-ready.ts";

function createResponse(ready: boolean, waitingForMembers = false): ReadyResponse {
  const rest = { nodeId: "n", reasons: [], checksum: "", generation: 1, lastReload: undefined, version: "" };
  return { ...rest, ready, waitingForMembers };
}

const ready = createResponse(true);
const waiting = createResponse(false, true);
const lost = createResponse(false);

/** Returns the detector's result for responses at the given offsets in milliseconds. */
function watch(
  members: number,
  seen: readonly [number, readonly (ReadyResponse | undefined)[] | undefined][],
): boolean[] {
  let time = 0;
  const detector = new StallDetector(members, () => time);
  return seen.map(([at, others]) => {
    time = at;
    return detector.isStalled(others);
  });
}

test("lets the first node of a new cluster count as started if no other member exists", () => {
  const noResponses = [undefined, undefined];
  assert.deepEqual(
    watch(2, [
      [0, noResponses],
      [500, noResponses],
      [1_000, noResponses],
    ]),
    [false, false, true],
  );
});

test("lets the second node count as started while the first waits", () => {
  assert.deepEqual(
    watch(2, [
      [0, [waiting, undefined]],
      [1_000, [waiting, undefined]],
    ]),
    [false, true],
  );
});

test("requires a replaced node to become ready while another member serves", () => {
  const others = [ready, lost];
  assert.deepEqual(
    watch(2, [
      [0, others],
      [10_000, others],
      [60_000, others],
    ]),
    [false, false, false],
  );
});

test("does not treat an election among the others as a stall", () => {
  const election = [lost, lost];
  assert.deepEqual(
    watch(2, [
      [0, election],
      [3_000, election],
      [4_000, [ready, ready]],
      [9_000, election],
    ]),
    [false, false, false, false],
  );
});

test("eventually lets the node count as started if the others lost their quorum", () => {
  assert.deepEqual(
    watch(4, [
      [0, [lost]],
      [1_000, [lost]],
      [5_999, [lost]],
      [6_000, [lost]],
    ]),
    [false, false, false, true],
  );
});

test("never reports a stall for a node that is not waiting, or for a single node", () => {
  assert.deepEqual(
    watch(2, [
      [0, [undefined]],
      [900, undefined],
      [1_000, [undefined]],
    ]),
    [false, false, false],
  );
  assert.deepEqual(
    watch(0, [
      [0, []],
      [60_000, []],
    ]),
    [false, false],
  );
});
