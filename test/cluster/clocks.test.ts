/** Steps a node's clock while it runs. Tasks must follow the time of the majority. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { stepClock } from "../faults/clock-step.ts";
import { RunningCluster } from "../support/running-cluster.ts";

interface Claimed {
  tasks: { id: string; claim: { fencing_token: number } }[];
}

for (const seconds of [45, -45]) {
  test(`a node whose clock is stepped by ${seconds} s expires no claim, issues valid claims and reports the skew`, async (t) => {
    const nodes = await RunningCluster.start(t, 3);
    const { pid } = nodes.process("node-3");
    assert.ok(pid !== undefined);
    const undo = await stepClock(pid, seconds);

    // Claims are valid for 30 s; nodes check for expired claims every second.
    const work = nodes.others().map(async (id) => {
      const task = await nodes.expectOk(id, "/api/tasks", { method: "POST", body: { type: id, payload: {} } });
      const body = { worker_id: id, types: [id], wait_seconds: 5 };
      const claimed = (await nodes.expectOk(id, "/api/tasks/claim", { method: "POST", body })) as unknown as Claimed;
      await delay(4_000);
      const token = claimed.tasks[0]?.claim.fencing_token;
      const done = { method: "POST", body: { fencing_token: token, result: 1 } };
      await nodes.expectOk(id, `/api/tasks/${String(task["id"])}/complete`, done);
    });
    await Promise.all(work);
    const health = await nodes.expectOk("node-3", "/api/v1/health");
    assert.equal(health["status"], "degraded");
    assert.match(
      JSON.stringify(health["reasons"]),
      new RegExp(`4[45]\\.\\d s ${seconds > 0 ? "ahead of" : "behind"} the other nodes`),
    );
    assert.equal((await nodes.expectOk("node-1", "/api/v1/health"))["status"], "healthy");

    await undo();
    assert.equal((await nodes.expectOk("node-3", "/api/v1/health"))["status"], "healthy");
  });
}
