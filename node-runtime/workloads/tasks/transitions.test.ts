import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { jsonNull, toJsonText } from "../../common/json-text.ts";
import { ApiProblem } from "../../http/problem.ts";
import { taskSettings } from "./settings.ts";
import type { Claim, TaskState } from "./task.ts";
import * as transitions from "./transitions.ts";
import type { Submission, Transition } from "./transitions.ts";

const tasks = { retry: { max_attempts: 3, delay: "1s", backoff: 2, max_delay: "3s" } };
const { retry } = taskSettings(
  readNodeConfig({ system: "coordinator", node: { id: "n" }, tasks }).value ?? assert.fail(),
);
const lease = 30_000;
const submission: Submission = {
  type: "build",
  priority: 5,
  payload: toJsonText({ commit: "abc" }),
  labels: {},
  idempotency: null,
  deadline: null,
  timeout: null,
  maxAttempts: 3,
};

function pending(changes: Partial<Submission> = {}, now = 0): TaskState {
  return transitions.submit("id-1", { ...submission, ...changes }, now).after;
}

/** A running task whose claim has been committed with a token. */
function running(changes: Partial<Submission> = {}, now = 0, token = 7): TaskState {
  return withToken(
    transitions.claim(pending(changes, now), { workerId: "worker-1", defaultLease: lease, revision: 1 }, now),
    token,
  );
}

function withToken(transition: Transition | null, token: number): TaskState {
  const { task, claim } = after(transition);
  assert.ok(claim);
  return { task, claim: { ...claim, token } };
}

function after(transition: Transition | null): TaskState {
  assert.ok(transition);
  return transition.after;
}

function assertRejects(code: string, work: () => unknown): void {
  assert.throws(work, (error: unknown) => error instanceof ApiProblem && error.code === code);
}

const failure = { message: "boom", details: jsonNull, retryable: true };

describe("the task state machine", () => {
  it("moves from pending through running to completed", () => {
    const state = running({}, 100);
    assert.equal(state.task.status, "running");
    assert.equal(state.task.attempts, 1);
    assert.equal(state.task.startedAt, 100);
    assert.equal(state.claim?.expiresAt, 30_100);
    const { task, claim } = after(transitions.complete(state, 7, toJsonText({ ok: true }), 200));
    assert.equal(task.status, "completed");
    assert.equal(task.result, '{"ok":true}');
    assert.equal(task.finishedAt, 200);
    assert.equal(claim, null);
  });

  it("claims only pending tasks before their deadline", () => {
    assert.equal(transitions.claim(running(), { workerId: "worker-2", defaultLease: lease, revision: 1 }, 0), null);
    assert.equal(
      transitions.claim(pending({ deadline: 50 }), { workerId: "worker-2", defaultLease: lease, revision: 1 }, 50),
      null,
    );
    assert.ok(
      transitions.claim(pending({ deadline: 50 }), { workerId: "worker-2", defaultLease: lease, revision: 1 }, 49),
    );
  });

  it("treats a repeated ending with the same token as done, and any other token as stale", () => {
    const completed = after(transitions.complete(running(), 7, toJsonText(1), 10));
    assert.equal(transitions.complete(completed, 7, toJsonText(1), 20), null);
    assertRejects("fencing-token-stale", () => transitions.complete(completed, 6, toJsonText(1), 20));
    assertRejects("fencing-token-stale", () => transitions.fail(completed, 7, failure, retry, 20));
    assertRejects("fencing-token-stale", () => transitions.complete(running(), 6, toJsonText(1), 20));
    assertRejects("fencing-token-stale", () => transitions.heartbeat(completed, 7, lease, 20));
    const released = after(transitions.release(running(), 7, 10));
    assert.equal(transitions.release(released, 7, 20), null);
    const failed = after(transitions.fail(running(), 7, failure, retry, 10));
    assert.equal(transitions.fail(failed, 7, failure, retry, 20), null);
  });

  it("retries a failed task with growing backoff until its attempts are exhausted", () => {
    let state = running({ maxAttempts: 4 });
    const waits: number[] = [];
    for (let token = 7; state.task.status === "running"; token += 1) {
      const failed = after(transitions.fail(state, token, failure, retry, 0));
      if (failed.task.status !== "scheduled") {
        state = failed;
        break;
      }
      waits.push(failed.task.notBefore ?? -1);
      assert.equal(transitions.due(failed, (failed.task.notBefore ?? 0) - 1), null);
      const due = after(transitions.due(failed, failed.task.notBefore ?? 0));
      assert.equal(due.task.status, "pending");
      state = withToken(
        transitions.claim(due, { workerId: "worker-1", defaultLease: lease, revision: 1 }, 0),
        token + 1,
      );
    }
    assert.deepEqual(waits, [1_000, 2_000, 3_000]);
    assert.equal(state.task.status, "failed");
    assert.equal(state.task.attempts, 4);
    assert.deepEqual(state.task.error, { reason: "error", message: "boom", details: jsonNull });
  });

  it("fails immediately if the error is not retryable or the deadline has passed", () => {
    const nonRetryable = after(transitions.fail(running(), 7, { ...failure, retryable: false }, retry, 1));
    assert.equal(nonRetryable.task.status, "failed");
    assert.equal(after(transitions.fail(running({ deadline: 5 }), 7, failure, retry, 5)).task.status, "failed");
  });

  it("does not count the attempt on release, but counts it on expiry", () => {
    assert.equal(after(transitions.release(running(), 7, 10)).task.attempts, 0);
    const state = running();
    assert.equal(transitions.expire(state, lease - 1), null);
    const expired = after(transitions.expire(state, lease));
    assert.equal(expired.task.status, "pending");
    assert.equal(expired.task.attempts, 1);
    assert.equal(expired.task.error?.reason, "claim-expired");
    const last = after(transitions.expire(running({ maxAttempts: 1 }), lease));
    assert.equal(last.task.status, "failed");
    assert.equal(last.task.error?.reason, "claim-expired");
  });

  it("extends a claim by heartbeats, but not beyond the task's timeout and deadline", () => {
    const held = (state: TaskState, now: number): Claim => transitions.heartbeat(state, 7, lease, now);
    assert.equal(held(running(), 20_000).expiresAt, 50_000);
    assert.equal(held(running({ timeout: 40_000 }), 20_000).expiresAt, 40_000);
    assertRejects("fencing-token-stale", () => held(running({ timeout: 40_000 }), 40_000));
    assert.equal(held(running({ deadline: 35_000 }), 20_000).expiresAt, 35_000);
    const timedOut = after(transitions.expire(running({ deadline: 10_000 }), 10_000));
    assert.equal(timedOut.task.status, "failed");
    assert.equal(timedOut.task.error?.reason, "deadline-exceeded");
  });

  it("fails a task that is still waiting at its deadline", () => {
    assert.equal(transitions.passDeadline(pending({ deadline: 50 }), 49), null);
    assert.equal(transitions.passDeadline(running({ deadline: 50 }), 50), null);
    const { task } = after(transitions.passDeadline(pending({ deadline: 50 }), 50));
    assert.equal(task.status, "failed");
    assert.match(task.error?.message ?? "", /1970-01-01T00:00:00.050Z/);
  });

  it("cancels an unfinished task, idempotently", () => {
    const cancelled = after(transitions.cancel(running(), "not needed", 10));
    assert.equal(cancelled.task.status, "cancelled");
    assert.equal(cancelled.claim, null);
    assert.equal(transitions.cancel(cancelled, undefined, 20), null);
    assertRejects("fencing-token-stale", () => transitions.complete(cancelled, 7, toJsonText(1), 20));
    assertRejects("conflict", () =>
      transitions.cancel(after(transitions.complete(running(), 7, toJsonText(1), 1)), undefined, 2),
    );
  });

  it("a manual retry resets the attempts, and is rejected if the deadline has passed", () => {
    const failed = after(transitions.fail(running({ maxAttempts: 1, deadline: 50 }), 7, failure, retry, 10));
    assert.equal(failed.task.status, "failed");
    const again = transitions.retry(failed, undefined, 20).after.task;
    assert.equal(again.status, "pending");
    assert.equal(again.attempts, 0);
    assert.equal(again.error, null);
    assertRejects("conflict", () => transitions.retry(failed, undefined, 50));
    assert.equal(transitions.retry(failed, null, 50).after.task.deadline, null);
    assertRejects("conflict", () => transitions.retry(running(), undefined, 20));
  });
});
