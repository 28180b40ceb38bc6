/** What must be true of the whole history of a simulation. Pure. */
import assert from "node:assert/strict";
import { formatTime, isFinal, type Task } from "../../task.ts";
import type { Clients } from "./clients.ts";
import type { TaskHistory, TaskVersion } from "./history.ts";
import { maxSkewMilliseconds } from "./nodes.ts";

export function checkTasks(history: TaskHistory, { rejected, promised }: Clients): void {
  assert.deepEqual(history.deleted, [], "tasks are lost");
  for (const [id, versions] of history.byId) {
    for (const [index, { task, claim, at }] of versions.entries()) {
      const applied = [task.payload, task.result].find((text) => rejected.has(text));
      assert.equal(applied, undefined, `false response: a rejected request has changed task ${id}`);
      const before = versions[index - 1];
      if (before === undefined) continue;
      // The simulated clients retry no finished task.
      assert.ok(!isFinal(before.task.status), `task ${id} went from ${before.task.status} to ${task.status}`);
      if (before.claim === null) continue;
      assert.equal(task.endedClaim?.token, before.claim.token, `task ${id} has two valid claims`);
      assert.ok(claim === null || claim.token > before.claim.token, `task ${id} has two valid claims with one token`);
      const validUntil = task.endedClaim.outcome === "expire" ? (promised.get(`${id} ${before.claim.token}`) ?? 0) : 0;
      assert.ok(at + maxSkewMilliseconds >= validUntil, `task ${id} has two valid claims: one expired early`);
    }
  }
  const keys = history.latest.flatMap(({ task }) => task.idempotency?.key ?? []);
  const payloads = history.latest.flatMap(({ task }) => (task.idempotency === null ? [] : task.payload));
  assert.equal(new Set(payloads).size, keys.length, "an idempotency key has created two tasks");
}

export function checkConcurrency(history: TaskHistory, type: string, limit: number): void {
  forEachCommit(history, (open) => {
    const { length } = open.filter((task) => task.type === type && task.status === "running");
    assert.ok(length <= limit, "the concurrency limit is exceeded");
  });
}

/** A task starts only when all earlier tasks with its order key have finished. */
export function checkOrder(history: TaskHistory): void {
  forEachCommit(history, (open) => {
    for (const [key, tasks] of Map.groupBy(open, ({ orderKey }) => orderKey)) {
      const overtaking = key === undefined ? undefined : tasks.slice(1).find(({ status }) => status === "running");
      assert.equal(overtaking?.id, undefined, `task ${overtaking?.id} has overtaken an earlier one`);
    }
  });
}

/** No two unfinished tasks have the same key. */
export function checkUnique(history: TaskHistory, getKey: (task: Task) => string | undefined): void {
  forEachCommit(history, (open) => {
    const keys = open.flatMap((task) => getKey(task) ?? []);
    assert.equal(new Set(keys).size, keys.length, `two unfinished tasks have one key among ${keys.join(", ")}`);
  });
}

/** @param check gets the unfinished tasks after each commit, in the order of their submission */
function forEachCommit({ versions }: TaskHistory, check: (open: Task[]) => void): void {
  const open = new Map<string, Task>();
  for (const commit of Map.groupBy(versions, ({ revision }) => revision).values()) {
    for (const { task } of commit.toSorted((a, b) => (a.task.id < b.task.id ? -1 : Number(a.task.id > b.task.id)))) {
      if (isFinal(task.status)) open.delete(task.id);
      else open.set(task.id, task);
    }
    check([...open.values()]);
  }
}

/** Any stretch of time overlaps at most two windows more than it contains. */
export function checkRate(
  history: TaskHistory,
  type: string,
  { limit, period }: { limit: number; period: number },
): void {
  const times = ofType(history, type).flatMap(({ task, at }) => (task.status === "running" ? at : []));
  for (const [first, start] of times.entries()) {
    for (const [others, end] of times.slice(first).entries()) {
      const windows = 2 + Math.floor((end - start + maxSkewMilliseconds) / period);
      assert.ok(others + 1 <= windows * limit, `the rate limit is exceeded at ${formatTime(end)}`);
    }
  }
}

/** @param slots must all have fired. Later ones may have. */
export function checkSlots(history: TaskHistory, slots: readonly number[]): void {
  const bySlot = Map.groupBy(history.submissions, ({ task }) => task.labels["slot"]);
  for (const slot of slots.map((time) => formatTime(time) ?? "")) {
    const count = bySlot.get(slot)?.length ?? 0;
    assert.equal(count, 1, `slot ${slot} has fired ${count} times`);
  }
}

function ofType({ versions }: TaskHistory, type: string): TaskVersion[] {
  return versions.filter(({ task }) => task.type === type);
}
