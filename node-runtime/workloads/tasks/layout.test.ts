import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fc from "fast-check";
import { jsonNull } from "../../common/json-text.ts";
import { compareKeys } from "../../store/keys.ts";
import { identifierPattern, createIdGenerator } from "./task.ts";
import {
  dueEnd,
  dueKey,
  getClaimOrder,
  getTaskIdFromKey,
  parseDueKeyTime,
  parseQueueKey,
  typeQueuePrefix,
} from "./layout.ts";
import { getKeyChanges } from "./task-codec.ts";
import { claim, submit, type Submission } from "./transitions.ts";

const submission: Submission = {
  type: "build",
  priority: 5,
  payload: jsonNull,
  labels: {},
  idempotency: { key: "once", digest: "d" },
  deadline: 9_000,
  timeout: null,
  maxAttempts: 3,
};

describe("ids", () => {
  it("are strictly increasing UUIDs, even within a millisecond and if the clock goes back", () => {
    const times = [1_700_000_000_000, 1_700_000_000_001, 1_699_999_999_000];
    let calls = 0;
    const next = createIdGenerator(() => times[Math.min(2, Math.floor(calls++ / 5_000))] ?? 0);
    const ids = Array.from({ length: 15_000 }, next);
    for (const id of ids) assert.match(id, new RegExp(identifierPattern));
    assert.deepEqual(ids, [...ids].sort());
    assert.equal(new Set(ids).size, ids.length);
  });
});

describe("keys", () => {
  it("order pending tasks by priority, highest first, then by id", () => {
    const entry = fc.record({ priority: fc.integer({ min: -1000, max: 1000 }), id: fc.uuid({ version: 7 }) });
    fc.assert(
      fc.property(entry, entry, (a, b) => {
        const wanted = Math.sign(b.priority - a.priority || compareKeys(a.id, b.id));
        const key = typeQueuePrefix("t") + getClaimOrder(a);
        assert.equal(Math.sign(compareKeys(getClaimOrder(a), getClaimOrder(b))), wanted);
        assert.deepEqual(parseQueueKey(key), { type: "t", order: getClaimOrder(a) });
        assert.equal(getTaskIdFromKey(key), a.id);
      }),
    );
  });

  it("order due items by time", () => {
    const id = "0197a000-0000-7000-8000-000000000000";
    fc.assert(
      fc.property(fc.nat(), fc.nat(), (time, now) => {
        const key = dueKey("retry", time, id);
        assert.equal(parseDueKeyTime("retry", key), time);
        assert.equal(compareKeys(key, dueEnd("retry", now)) < 0, time <= now);
      }),
    );
  });
});

describe("the layout of a task", () => {
  const { after: pending } = submit("0197a000-0000-7000-8000-000000000000", submission, 1_000);
  const running = claim(pending, { workerId: "worker-1", defaultLease: 500, revision: 1 }, 2_000)?.after;

  it("leaves no keys behind when it is removed", () => {
    assert.ok(running);
    const keys = new Set<string>();
    for (const [before, next] of [
      [null, pending],
      [pending, running],
      [running, null],
    ] as const) {
      for (const { operation, key } of getKeyChanges(before, next)) {
        if (operation === "put") keys.add(key);
        else assert.ok(keys.delete(key), key);
      }
    }
    assert.deepEqual([...keys], []);
  });
});
