import assert from "node:assert/strict";
import { test } from "node:test";
import { AuditLimiter } from "./audit-limiter.ts";

test("counts clients beyond the group limit anonymously, without losing any", () => {
  const limiter = new AuditLimiter(2);
  let lines = 0;
  for (let client = 0; client < 1_000; client += 1) {
    const key = `PUT ${client}`;
    const from = `10.0.0.${client}`;
    const record = { holder: null, credential: null, from, method: "PUT", path: "/api/v1/kv/*", status: 403 };
    for (let round = 0; round < 3; round += 1) {
      if (!limiter.count(key) && limiter.add(key, { ...record, outcome: "forbidden" })) lines += 1;
    }
  }
  const written = limiter.end();
  assert.equal(lines, 500);
  assert.equal(
    written.reduce((sum, { count }) => sum + count, lines),
    3_000,
  );
  const others = written.find(({ from }) => from === null);
  assert.deepEqual([others?.outcome, others?.path, others?.count], ["forbidden", null, 2_250]);
  assert.deepEqual(limiter.end(), [], "the next period begins anew");
});
