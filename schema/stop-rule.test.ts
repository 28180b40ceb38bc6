import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { measureCatchUp, parseRedundancy, toRedundancyReport } from "./redundancy.ts";
import { decideStop, type MemberView, quorumSize, type StopPolicy } from "./stop-rule.ts";

const complete = { missingCopies: 0, acceptsWrites: true };
const kinds: Record<string, Partial<MemberView>> = {
  "+": {},
  "-": { state: "unready" },
  r: { state: "unready", reachable: true },
  x: { state: "down" },
  s: { lagging: true },
  l: { voter: false },
  c: { redundancy: complete },
  m: { redundancy: { ...complete, missingCopies: 7 } },
  "?": { redundancy: { ...complete, missingCopies: null } },
  w: { redundancy: { ...complete, acceptsWrites: false, reason: "the index is down" } },
  "!": { redundancy: { ...complete, reason: "no member has 2 blocks" } },
};

function members(text: string): MemberView[] {
  return Array.from(text, (letter, index) => ({ id: `n${index + 1}`, voter: true, state: "ready", ...kinds[letter] }));
}

/** The first member stops. */
const cases: [string, StopPolicy, string?][] = [
  ["+++", "planned"],
  ["-++", "planned"],
  ["rr+", "planned"],
  ["r-+", "planned", "1 of 3 members would be ready, but a quorum needs 2; not ready: n2"],
  ["+r+", "planned", "1 of 3 members would be ready, but a quorum needs 2; not ready: n2"],
  ["xx+", "planned"],
  ["lx+", "planned"],
  ["+x+++", "planned"],
  ["+x+", "planned", "1 of 3 members would be ready, but a quorum needs 2; not ready: n2"],
  ["-x+l", "unavoidable", "1 of 3 members would be ready, but a quorum needs 2; not ready: n2"],
  ["+s+", "planned", "1 of 3 members would be ready, but a quorum needs 2; not ready: n2 (lagging)"],
  ["+", "planned", "0 of 1 members would be ready, but a quorum needs 1"],
  ["++", "planned", "1 of 2 members would be ready, but a quorum needs 2"],
  ["+", "unavoidable"],
  ["++", "unavoidable"],
  ["+-", "unavoidable", "0 of 2 members would be ready, but a quorum needs 2; not ready: n2"],
  ["ccc", "planned"],
  ["mcc", "planned"],
  ["-mm", "planned"],
  ["c!!", "planned"],
  // During an upgrade, the members of the earlier release report nothing.
  ["+c+", "planned"],
  ["+m+", "planned", "n2 is missing 7 copies"],
  ["cm", "unavoidable", "n2 is missing 7 copies"],
  ["c?w", "planned", "n2 has not confirmed its copies yet; n3 does not accept writes (the index is down)"],
  ["cxccc", "planned", "copies of the data are already unavailable; not ready: n2"],
];

for (const [text, policy, reason] of cases) {
  test(`${text}, ${policy}: ${reason ?? "allowed"}`, () => {
    const decision = decideStop(members(text), ["n1"], policy);
    assert.equal(decision.allowed ? undefined : decision.reason, reason);
    if (!decision.allowed) assert.equal(decision.catchingUp, /[m?w]/.test(text));
  });
}

test("two of five members may stop together, unless they hold copies", () => {
  assert.equal(decideStop(members("+++++"), ["n1", "n2"], "planned").allowed, true);
  assert.equal(decideStop(members("ccccc"), ["n1", "n2"], "planned").allowed, false);
});

test("a planned stop keeps the quorum and the copies, and a forced stop names what it risks", () => {
  const letters = fc.array(fc.constantFrom(...Object.keys(kinds)), { maxLength: 6 });
  fc.assert(
    fc.property(fc.constantFrom("+", "c", "m"), letters, (first, others) => {
      const all = members(first + others.join(""));
      const decision = decideStop(all, ["n1"], "planned");
      const risk = decision.allowed ? {} : { risk: decision.reason };
      assert.deepEqual(decideStop(all, ["n1"], "forced"), { allowed: true, ...risk });
      if (!decision.allowed) return;
      const voters = all.filter(({ voter }) => voter).length;
      assert.ok(others.filter((letter) => "+c!".includes(letter)).length >= quorumSize(voters));
      assert.doesNotMatch(others.join(""), first === "+" ? /[m?w]/ : /[m?wxsr-]/);
    }),
  );
});

test("a report that cannot be read counts as unknown", () => {
  const redundancy = { missingCopies: 3, acceptsWrites: false, progress: 9 };
  assert.deepEqual(parseRedundancy(toRedundancyReport(redundancy)), { redundancy });
  assert.deepEqual(parseRedundancy(undefined), {});
  assert.equal(parseRedundancy({ missing_copies: "none" }).redundancy?.missingCopies, null);
});

test("a backlog that appears later can still show progress", () => {
  assert.deepEqual(measureCatchUp(members("c?m")), { "n3 backlog": -7 });
});
