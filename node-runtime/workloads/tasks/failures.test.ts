import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { FastifyInstance } from "fastify";
import { assertRejected, call, claimOne, openApp, start } from "./testing/app.ts";
import { recount } from "./testing/nodes.ts";

const base = "/api/tasks";

async function run(app: FastifyInstance, submission: object, action: string, report: object) {
  await call(app, "POST", base, { type: "a", ...submission });
  const { id, token } = await claimOne(app);
  const response = await call(app, "POST", `${base}/${id}/${action}`, { fencing_token: token, ...report });
  return { id, token, response, read: async () => (await call(app, "GET", `${base}/${id}`)).body };
}

describe("failed tasks", () => {
  it("have their own retention", async (test) => {
    const retention = { finished_tasks: "1h", max_finished_tasks: 1, failed_tasks: "2h", max_failed_tasks: 2 };
    const { app, clock, store, tasks } = await openApp(test, { retention });
    for (let n = 0; n < 3; n += 1) await run(app, {}, "fail", { error: "declined", retryable: false });
    for (let n = 0; n < 3; n += 1) await run(app, {}, "complete", {});
    for (const [hours, completed, failed] of [
      [0, 1, 2],
      [1, 0, 2],
      [2, 0, 0],
    ] as const) {
      clock.time = start + hours * 3_600_000;
      await tasks.sweeper.sweep();
      assert.partialDeepStrictEqual(await recount(store), { completed, failed });
    }
  });

  it("are listed and retried by filter, each only once", async (test) => {
    const { app, clock, store } = await openApp(test);
    const fail = (submission: object, error: string) => run(app, submission, "fail", { error, retryable: false });
    const wanted = [];
    for (let n = 0; n < 3; n += 1) wanted.push((await fail({ labels: { team: "x=1" } }, "gateway timeout")).id);
    await fail({ labels: { team: "x=1" } }, "declined");
    await fail({ labels: { team: "y" } }, "gateway timeout");
    await fail({ type: "b", labels: { team: "x=1" } }, "gateway timeout");
    await fail({ type: "late", deadline: new Date(start + 1).toISOString() }, "slow");
    const { body } = await call(app, "GET", `${base}?status=failed&type=a&label=team=x=1&error_contains=timeout`);
    assert.deepEqual(
      (body["tasks"] as { id: string }[]).map(({ id }) => id),
      wanted,
    );

    const filter = { labels: { team: "x=1" }, error_contains: "timeout", limit: 2 };
    const first = await call(app, "POST", `${base}/retry`, filter, "a");
    assert.equal(first.body["retried"], 2);
    clock.time += 10;
    const again = await claimOne(app);
    await call(app, "POST", `${base}/${again.id}/fail`, {
      fencing_token: again.token,
      error: "timeout",
      retryable: false,
    });
    const second = await call(app, "POST", `${base}/retry`, { ...filter, cursor: first.body["next_cursor"] }, "a");
    assert.deepEqual(second.body, { retried: 1, skipped: 0, next_cursor: null });

    assert.partialDeepStrictEqual((await call(app, "POST", `${base}/retry`, { type: "late" })).body, {
      retried: 0,
      skipped: 1,
    });
    assert.equal((await call(app, "POST", `${base}/retry`, { type: "late", deadline: null })).body["retried"], 1);
    assertRejected(await call(app, "POST", `${base}/retry?type=b`, { typ: "b" }), 400, "invalid-request");
    assert.partialDeepStrictEqual(await recount(store), { pending: 3, failed: 4 });
  });

  it("that do not all fit into the queue are counted in the error, which has a cursor", async (test) => {
    const { app } = await openApp(test, { max_queued: 2 });
    for (let n = 0; n < 3; n += 1) await run(app, {}, "fail", { error: "declined", retryable: false });
    const full = await call(app, "POST", `${base}/retry`, { cursor: null });
    assertRejected(full, 429, "queue-full");
    await claimOne(app);
    const rest = await call(app, "POST", `${base}/retry`, { cursor: full.body["next_cursor"] });
    assert.deepEqual([full.body["retried"], rest.body["retried"]], [2, 1]);
  });
});

describe("an oversized report", () => {
  it("of a result fails the task without a rerun, however the attempt ends", async (test) => {
    const { app, clock, tasks } = await openApp(test);
    for (const [bytes, ending] of [
      [300_000, "expire"],
      [2_000_000, "expire"],
      [300_000, "release"],
      [300_000, "fail"],
    ] as const) {
      const { id, token, response, read } = await run(app, {}, "complete", { result: "x".repeat(bytes) });
      assertRejected(response, 413, "body-too-large");
      clock.time += 30_000;
      if (ending === "expire") await tasks.sweeper.sweep();
      else
        await call(app, "POST", `${base}/${id}/${ending}`, {
          fencing_token: token,
          ...(ending === "fail" && { error: "413" }),
        });
      assert.partialDeepStrictEqual(await read(), {
        status: "failed",
        attempts: 1,
        error: { reason: "result-too-large" },
      });
    }
    const { id, token } = await run(app, {}, "complete", { result: "x".repeat(300_000) });
    const smaller = await call(app, "POST", `${base}/${id}/complete`, { fencing_token: token, result: "see S3" });
    assert.partialDeepStrictEqual(smaller.body, { status: "completed", error: null });
  });

  it("of a stale worker does not affect the current attempt", async (test) => {
    const { app, clock, tasks } = await openApp(test);
    const { id, token: stale, read } = await run(app, {}, "heartbeat", {});
    const result = "x".repeat(2_000_000);
    const endAttempt = async (reports: (token: number) => object[]) => {
      const { token } = await claimOne(app);
      for (const report of reports(token)) await call(app, "POST", `${base}/${id}/complete`, report);
      clock.time += 30_000;
      await tasks.sweeper.sweep();
      return read();
    };
    await call(app, "POST", `${base}/${id}/release`, { fencing_token: stale });
    const reports = [
      { fencing_token: stale, result },
      { result, fencing_token: stale },
    ];
    assert.partialDeepStrictEqual(await endAttempt(() => reports), { status: "pending" });
    assert.partialDeepStrictEqual(await endAttempt((token) => [{ fencing_token: token, result }]), {
      error: { reason: "result-too-large" },
    });
  });

  it("of an error is shortened, also beside the largest payload", async (test) => {
    const { app, clock, tasks } = await openApp(test, { max_payload_size: "1Mi" });
    const fail = async (submission: object, report: object) =>
      (await run(app, submission, "fail", { retryable: false, ...report })).response.body["error"] as {
        message: string;
        details: unknown;
      };
    const long = await fail({}, { error: `declined ${"😀".repeat(5000)}`, details: "x".repeat(20_000) });
    assert.match(long.message, /^declined 😀{1900,}.{0,1}… \(truncated from 10009 characters\)$/u);
    assert.match(JSON.stringify(long.details), /had 20002 bytes/);
    assert.match((await fail({}, { error: "" })).message, /without a message/);
    assert.match(
      (await fail({ payload: "x".repeat(1_044_000) }, { error: "\u0001".repeat(4000) })).message,
      /truncated/,
    );
    assertRejected(await call(app, "POST", base, { type: "a", payload: "x".repeat(1_048_400) }), 413, "body-too-large");

    const unread = await run(app, {}, "fail", { error: "x".repeat(2_000_000) });
    clock.time += 30_000;
    await tasks.sweeper.sweep();
    assert.partialDeepStrictEqual(await unread.read(), {
      status: "failed",
      error: { reason: "error", message: "the worker's error report exceeded api.body_limit" },
    });
  });
});
