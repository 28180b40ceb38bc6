import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { quorumSize } from "../../plan/clustered.ts";
import { type MemberPod, selectPodsToReplace } from "./next-pods.ts";

/**
 * One pod per letter, as outdated or up to date: `o` and `-` are ready, `O` and `_` are failing, `a` and `.` are starting,
 * `x` and `!` are down.
 */
function select(text: string, leader: string | undefined): string[] {
  const letters = Array.from(text, (letter, index) => ({ letter, id: `n${index + 1}` }));
  const view = { clusterId: "c1", leader, members: letters.map(({ id }) => ({ id, voter: true })) };
  const pods = letters.map(({ letter, id }): MemberPod => {
    const ready = isReady(letter);
    const response = {
      ready,
      nodeId: id,
      reasons: [],
      waitingForMembers: false,
      checksum: "",
      generation: 1,
      lastReload: undefined,
      version: "",
    };
    return {
      status: { node: { id, address: "", checksum: "" }, response, view: ready ? view : undefined },
      isOutdated: "oOax".includes(letter),
      isServing: ready,
      isRunning: isUp(letter),
      isFailing: "O_x!".includes(letter),
    };
  });
  return selectPodsToReplace(pods, true).ids;
}

const isReady = (letter: string) => "o-".includes(letter);
const isUp = (letter: string) => !"x!".includes(letter);

const cases: [string, string | undefined, string[]][] = [
  ["---", "n1", []],
  ["ooo", "n3", ["n2"]],
  ["ooo", "n1", ["n3"]],
  ["oo-", "n1", ["n2"]],
  ["o--", "n1", ["n1"]],
  ["ooo", undefined, ["n3"]],
  ["o", undefined, ["n1"]],
  // An up-to-date pod that is starting or down blocks the others.
  ["oo.", "n1", []],
  ["oo!", "n1", []],
  ["oooo!", "n1", []],
  // A pod that is down goes first, regardless of its ordinal.
  ["xoo", "n2", ["n1"]],
  ["xxo", "n3", ["n1", "n2"]],
  ["xxx", undefined, ["n1", "n2", "n3"]],
  // A failing member may still vote.
  ["oOo", "n1", ["n2"]],
  ["oOO", "n1", ["n2"]],
  ["oao", "n1", ["n2"]],
  ["a", undefined, ["n1"]],
  ["oO.", "n1", []],
  ["oO!", "n1", []],
  // An election is in progress: no pod is ready, but all are about to be.
  ["aaa", undefined, []],
  ["OOa", undefined, []],
  // The quorum is permanently lost.
  ["OO_", undefined, ["n1", "n2"]],
];

for (const [text, leader, expected] of cases) {
  test(`${text}, leader ${leader ?? "none"}: ${expected.join(", ") || "none"}`, () => {
    assert.deepEqual(select(text, leader), expected);
  });
}

test("never stops a vote that the quorum needs, or a healthy member while another is unhealthy", () => {
  const letter = fc.constantFrom("o", "-", "O", "_", "a", ".", "x", "!");
  fc.assert(
    fc.property(fc.array(letter, { minLength: 1, maxLength: 7 }), fc.nat(6), (letters, number) => {
      const replaced = select(letters.join(""), `n${number + 1}`);
      const taken = letters.filter((_, index) => replaced.includes(`n${index + 1}`));
      assert.ok(taken.every((each) => "oOax".includes(each)));
      if (taken.some(isReady)) assert.ok(taken.length === 1 && letters.every(isReady));
      else if (taken.some(isUp) && letters.some(isReady))
        assert.ok(letters.filter(isUp).length - taken.filter(isUp).length >= quorumSize(letters.length));
    }),
  );
});
