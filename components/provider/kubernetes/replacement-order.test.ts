import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { quorumSize } from "../../plan/clustered.ts";
import { type MemberPod, selectPodsToReplace } from "./replacement-order.ts";

/**
 * One pod per letter, as outdated or up to date: `o` and `-` are ready, `O` and `_` are failing, `a` and `.` are starting,
 * `x` and `!` are down.
 */
function pods(text: string): MemberPod[] {
  return Array.from(text, (letter, index) => ({
    id: `n${index + 1}`,
    outdated: "oOax".includes(letter),
    ready: "o-".includes(letter),
    up: !"x!".includes(letter),
    failing: "O_x!".includes(letter),
  }));
}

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
  // A pod that is down goes first, regardless of its ordinal.
  ["xoo", "n2", ["n1"]],
  ["xxo", "n3", ["n1", "n2"]],
  ["xxx", undefined, ["n1", "n2", "n3"]],
  // A failing member may still vote.
  ["oOo", "n1", ["n2"]],
  ["oOO", "n1", ["n3"]],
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
    assert.deepEqual(selectPodsToReplace(pods(text), leader), expected);
  });
}

test("never stops a vote that the quorum needs, or a healthy member while another is unhealthy", () => {
  const letter = fc.constantFrom("o", "-", "O", "_", "a", ".", "x", "!");
  fc.assert(
    fc.property(fc.array(letter, { minLength: 1, maxLength: 7 }), fc.nat(6), (letters, number) => {
      const all = pods(letters.join(""));
      const replaced = selectPodsToReplace(all, all[number]?.id);
      const taken = all.filter(({ id }) => replaced.includes(id));
      assert.ok(taken.every(({ outdated }) => outdated));
      if (taken.some(({ ready }) => ready)) assert.ok(taken.length === 1 && all.every(({ ready }) => ready));
      else if (taken.some(({ up }) => up) && all.some(({ ready }) => ready)) {
        const left = all.filter(({ id, up }) => up && !replaced.includes(id)).length;
        assert.ok(left >= quorumSize(all.length));
      }
    }),
  );
});
