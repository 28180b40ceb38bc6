import assert from "node:assert/strict";
import { describe, test } from "node:test";
import fc from "fast-check";
import { planRollout, type RolloutMember, type RolloutRequest } from "./rollout.ts";
import { quorumSize } from "./stop-rule.ts";

const copied = { missingCopies: 0, acceptsWrites: true };

const kinds = {
  /** Stays as it is. */
  "-": {},
  _: { state: "down" },
  l: { lagging: true },
  /** Restarts. */
  r: { goal: "restart" },
  R: { goal: "restart", state: "down" },
  V: { goal: "restart", state: "unready", reachable: true },
  /** Leaves. */
  x: { goal: "remove" },
  X: { goal: "remove", state: "down" },
  /** Joins. */
  "+": { isMember: false, voter: false, state: "down" },
} satisfies Record<string, Partial<RolloutMember>>;

/** One member per letter. Its ID is its position, from 1. */
function toMembers(text: string): RolloutMember[] {
  return Array.from(text, (letter, index) => ({
    id: String(index + 1),
    isMember: true,
    voter: true,
    state: "ready",
    goal: "keep",
    ...kinds[letter as keyof typeof kinds],
  }));
}

/** A step that is not allowed ends with `!`. */
function summarize(request: RolloutRequest): string {
  return planRollout(request)
    .map(({ action, id, decision }) => `${action} ${id}${decision.allowed ? "" : "!"}`)
    .join(", ");
}

describe("with a resource for each node", () => {
  const cases: [string, string | undefined, string][] = [
    ["---", "1", ""],
    ["r", undefined, "restart 1"],
    ["rr", "2", "restart 1!, restart 2!"],
    ["rrr", "3", "restart 1, restart 2, restart 3"],
    ["rrr", "1", "transfer 3, restart 1, restart 2, restart 3"],
    ["r-r", "1", "transfer 2, restart 1, restart 3"],
    ["r-r", "2", "restart 1, restart 3"],
    ["rrR", "1", "transfer 2, repair 3, restart 1, restart 2"],
    ["rr_", "2", "restart 1!, restart 2!"],
    ["rrl", "3", "restart 1!, restart 2!"],
    ["rrrr_", "4", "restart 1, restart 2, restart 3, restart 4"],
    ["RRR", undefined, "repair 1, repair 2, repair 3"],
    ["VRr", "3", "repair 2, repair 1, restart 3"],
    ["V_-", "3", "repair 1!"],
    ["rrrxx", "4", "restart 1, restart 2, restart 3, remove 5, remove 4"],
    ["rrr++", "3", "restart 1, restart 2, restart 3, add 4, add 5"],
    ["Xx-++", "3", "remove 1, add 4, add 5, remove 2"],
    ["---XX", "1", "remove 5, remove 4"],
    ["---Xx", "1", "remove 4, remove 5"],
    ["-__xx", "1", "remove 5!, remove 4!"],
    ["-RRxx", "1", "repair 2, repair 3, remove 5, remove 4"],
    ["X-X++", undefined, "remove 3!, remove 1!, add 4, add 5"],
  ];
  for (const [text, leader, expected] of cases) {
    test(`${text}, leader ${leader ?? "none"}`, () => {
      assert.equal(summarize({ members: toMembers(text), leader }), expected);
    });
  }
});

describe("in a StatefulSet", () => {
  const cases: [string, string, string][] = [
    ["rrr", "3", "restart 2, restart 1, restart 3"],
    ["Rrr++", "3", "repair 1, add 4, add 5, restart 2, restart 3"],
    ["rrrxx", "1", "remove 5, remove 4, restart 3, restart 2, restart 1"],
    ["_rrxx", "2", "remove 5, remove 4, restart 3!, restart 2!"],
  ];
  for (const [text, leader, expected] of cases) {
    test(`${text}, leader ${leader}`, () => {
      assert.equal(summarize({ members: toMembers(text), leader, isStatefulSet: true }), expected);
    });
  }
});

test("a member that lacks copies restarts first, and the others wait for one that does not restart", () => {
  const withBacklog = (text: string) =>
    toMembers(text).map((member) => ({
      ...member,
      redundancy: member.id === "3" ? { ...copied, missingCopies: 4 } : copied,
    }));
  assert.equal(summarize({ members: withBacklog("rrr"), leader: "2" }), "repair 3, restart 1, restart 2");
  assert.deepEqual(planRollout({ members: withBacklog("r--"), leader: "2" })[0]?.decision, {
    allowed: false,
    reason: "3 is missing 4 copies",
    catchingUp: true,
  });
});

test("forcing allows a restart and names its risk, but allows no removal", () => {
  const [restart, removal] = planRollout({ members: toMembers("r_X"), leader: undefined, isForced: true });
  assert.deepEqual(restart?.decision, {
    allowed: true,
    risk: "0 of 3 members would be ready, but a quorum needs 2; not ready: 2, 3",
  });
  assert.deepEqual(removal?.decision, {
    allowed: false,
    reason: "the cluster has no quorum: 1 of 3 members are ready, but a quorum needs 2; not ready: 2, 3",
    catchingUp: false,
  });
});

test("no allowed step loses a quorum, and a complete plan ends with the wanted voters", () => {
  const letters = fc.array(fc.constantFrom(...Object.keys(kinds)), { minLength: 1, maxLength: 7 });
  fc.assert(
    fc.property(letters, fc.integer({ min: 1, max: 7 }), fc.boolean(), (text, leader, isStatefulSet) => {
      const members = toMembers(text.join(""));
      const voters = new Set(members.filter(({ voter }) => voter).map(({ id }) => id));
      const up = new Set(members.filter(({ state }) => state !== "down").map(({ id }) => id));
      const hasQuorum = () => [...voters].filter((id) => up.has(id)).length >= quorumSize(voters.size);
      for (const { action, id, decision } of planRollout({ members, leader: String(leader), isStatefulSet })) {
        if (!decision.allowed) return;
        if (action === "transfer") continue;
        const wasServing = hasQuorum();
        up.delete(id);
        if (action === "remove") voters.delete(id);
        if (action === "remove") assert.ok(wasServing && hasQuorum());
        else if (wasServing && voters.size > 1) assert.ok(hasQuorum());
        if (action === "add") voters.add(id);
        up.add(id);
      }
      assert.deepEqual(voters, new Set(members.filter(({ goal }) => goal !== "remove").map(({ id }) => id)));
    }),
    { numRuns: 2_000 },
  );
});
