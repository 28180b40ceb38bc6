import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { quorumSize } from "../../plan/clustered.ts";
import { describeRollout, chooseRolloutAction, type RolloutMember } from "./rollout.ts";

/** One member per letter: `r` restarts, `-` does not; `R` and `_` are the unready forms; `V` is like `R`, but votes; `x` is leaving. */
function members(text: string): RolloutMember[] {
  return Array.from(text, (letter, index) => ({
    id: `n${index + 1}`,
    ready: letter === "r" || letter === "-" || letter === "x",
    voter: true,
    rolls: "rRV".includes(letter),
    reachable: letter === "V",
    leaving: letter === "x",
  }));
}

const cases: [string, string | undefined, ReturnType<typeof chooseRolloutAction>][] = [
  ["---", "n1", { kind: "nothing" }],
  ["r", undefined, { kind: "nothing" }],
  ["rrr", "n3", { kind: "nothing" }],
  ["rrr", "n1", { kind: "transfer", to: "n3" }],
  ["rrr", "n2", { kind: "transfer", to: "n3" }],
  ["rr-", "n1", { kind: "transfer", to: "n3" }],
  ["r-r", "n1", { kind: "transfer", to: "n2" }],
  ["r-r", "n2", { kind: "nothing" }],
  ["rrr", undefined, { kind: "nothing" }],
  ["RRR", undefined, { kind: "repair" }],
  ["rrrrR", "n1", { kind: "transfer", to: "n4" }],
  // Leaving members count towards the quorum but cannot become leader.
  ["rrrxx", "n1", { kind: "transfer", to: "n3" }],
  ["rrrxx", "n4", { kind: "nothing" }],
  // A member that is down can be replaced if the others form a quorum.
  ["--R", "n1", { kind: "nothing" }],
  // Restarting an unready member costs nothing, and it is ready before the next one is stopped.
  ["Rrr", "n2", { kind: "transfer", to: "n3" }],
  ["-RR", undefined, { kind: "nothing" }],
  ["RRr", "n3", { kind: "nothing" }],
  ["VVr", "n3", { kind: "nothing" }],
  ["RVr", "n3", { kind: "nothing" }],
];

for (const [text, leader, expected] of cases) {
  test(`${text}, leader ${leader ?? "nobody"}: ${expected.kind}`, () => {
    assert.deepEqual(chooseRolloutAction(members(text), leader), expected);
  });
}

test("rejects a rollout if one restart would lose the quorum, and lists the unready members", () => {
  assert.deepEqual(chooseRolloutAction(members("rrR"), "n1"), {
    kind: "refuse",
    reason: "restarting a member is not safe: 1 of 3 members would be ready, but a quorum needs 2; not ready: n3",
  });
  assert.equal(chooseRolloutAction(members("rr"), "n1").kind, "refuse");
});

test("a member that is not ready does not restart if the quorum needs its vote", () => {
  for (const text of ["VRr", "V_-"]) assert.equal(chooseRolloutAction(members(text), "n3").kind, "refuse", text);
});

test("never loses the quorum, and never transfers leadership to a member that restarts before others", () => {
  const member = fc.record({ ready: fc.boolean(), rolls: fc.boolean(), leaving: fc.boolean() });
  fc.assert(
    fc.property(fc.array(member, { minLength: 2, maxLength: 7 }), fc.nat(6), (given, number) => {
      const all = given.map((each, index) => ({
        ...each,
        id: `n${index + 1}`,
        voter: true,
        rolls: each.rolls && !each.leaving,
      }));
      const plan = chooseRolloutAction(all, all[number % all.length]?.id);
      if (plan.kind === "nothing" || plan.kind === "transfer") {
        const up = all.map((each) => each.ready);
        all.forEach((each, index) => {
          if (!each.rolls) return;
          const others = up.filter((ready, other) => ready && other !== index).length;
          assert.ok(up[index] === false || others >= quorumSize(all.length));
          up[index] = true;
        });
      }
      if (plan.kind === "transfer") {
        const target = all.find(({ id }) => id === plan.to);
        assert.ok(target?.ready === true && !target.leaving);
        if (target.rolls) {
          const later = all.slice(all.indexOf(target) + 1).filter((each) => each.rolls && each.ready);
          assert.deepEqual(later, []);
        }
      }
    }),
  );
});

test("the preview lists the members to restart and the leader during the rollout", () => {
  assert.equal(
    describeRollout(["orders-1", "orders-2", "orders-3"], 3),
    "rolling update: restarts orders-1, orders-2, orders-3 one at a time; leadership moves to orders-3, which restarts last",
  );
  assert.match(describeRollout(["orders-1", "orders-2"], 3), /while an unchanged member is the leader$/);
  assert.match(describeRollout(["orders-2"], 3), /^restarts orders-2 while another member is the leader/);
  assert.match(describeRollout(["orders-1"], 1), /the only member/);
});
