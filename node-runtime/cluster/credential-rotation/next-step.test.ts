import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { computeNextStep, type CredentialSet } from "./next-step.ts";

const old: CredentialSet = { accepts: ["old"], shows: "old" };
const desired: CredentialSet = { accepts: ["new"], shows: "new" };

/** Performs a node's next step and returns whether there was one. */
function advance(nodes: Map<string, CredentialSet>, id: string): boolean {
  const own = nodes.get(id) ?? old;
  const others = [...nodes].filter(([other]) => other !== id).map(([other, keys]) => ({ id: other, keys }));
  const { kind } = computeNextStep(own, desired, others);
  if (kind === "accept") nodes.set(id, { ...own, accepts: [...new Set([...own.accepts, ...desired.accepts])] });
  if (kind === "show") nodes.set(id, { ...own, shows: desired.shows });
  if (kind === "drop") nodes.set(id, desired);
  return kind !== "done" && kind !== "wait";
}

test("in any order of steps, every node accepts what the others present, and all reach the new key", () => {
  const ids = ["a", "b", "c", "d"];
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...ids), { maxLength: 40 }), (schedule) => {
      const nodes = new Map(ids.map((id) => [id, old]));
      for (const id of schedule) {
        advance(nodes, id);
        const shown = [...nodes.values()].map(({ shows }) => shows);
        for (const { accepts } of nodes.values()) assert.ok(shown.every((key) => accepts.includes(key)));
      }
      while (ids.some((id) => advance(nodes, id)));
      assert.deepEqual(
        [...nodes.values()],
        ids.map(() => desired),
      );
    }),
  );
});

test("waits for a node that does not report which keys it accepts", () => {
  const both: CredentialSet = { accepts: ["old", "new"], shows: "old" };
  const others = [
    { id: "b", keys: both },
    { id: "c", keys: undefined },
  ];
  assert.deepEqual(computeNextStep(both, desired, others), { kind: "wait", for: ["c"] });
  assert.deepEqual(computeNextStep({ ...both, shows: "new" }, desired, others), { kind: "wait", for: ["b", "c"] });
  assert.deepEqual(computeNextStep(old, desired, others), { kind: "accept" });
  assert.deepEqual(computeNextStep(desired, desired, others), { kind: "done" });
});
