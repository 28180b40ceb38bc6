import assert from "node:assert/strict";
import { test } from "node:test";
import { untilHopeless } from "./hopeless.ts";

const well = { alive: true, status: "healthy", reasons: [] } as const;
const dead = { alive: false, status: "unhealthy", reasons: ["the store is damaged"] } as const;

test("fires only after a full minute of consecutive liveness failures", async () => {
  const row = [dead, dead, dead, dead, dead, well, dead, dead, dead, dead, dead, dead, well];
  const answers = row.map((answer) => ({ ...answer, reasons: [...answer.reasons] }));
  const look = () => Promise.resolve(answers.shift() ?? assert.fail("asked too often"));
  const reason = await untilHopeless(look, new AbortController().signal, () => Promise.resolve());
  assert.equal(reason?.message, "only a restart can help: the store is damaged");
  assert.equal(answers.length, 1);
});

test("does not check a node that is stopping", async () => {
  assert.equal(await untilHopeless(() => assert.fail(), AbortSignal.abort()), undefined);
});
