import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { openTestStore } from "../../store/testing/test-store.ts";
import { queuePrefix, typeQueuePrefix } from "./layout.ts";
import { createNode, watchReads } from "./testing/nodes.ts";

/** Sets up a node without its watch, so that it learns of tasks only when the test wakes it. */
async function setUp(test: TestContext) {
  // Runs before the store is closed.
  test.after(() => dispatcher.stop());
  const store = await openTestStore(test);
  const other = createNode(store, { nodeId: "node-2" }).tasks;
  const queueReads: string[] = [];
  let afterQueueRead: (() => unknown) | undefined;
  const { dispatcher } = createNode(
    watchReads(store, async ({ key }) => {
      if (!key.startsWith("tasks/queue/")) return;
      queueReads.push(key);
      const work = afterQueueRead;
      afterQueueRead = undefined;
      await work?.();
    }),
  ).tasks;
  return {
    dispatcher,
    other,
    queueReads,
    /** Runs `work` between the next queue read and its response. */
    duringQueueRead: (work: () => unknown) => (afterQueueRead = work),
    submit: (type: string, priority = 5) => other.service.submit({ type, priority }, "test"),
    /** Claims with a wait that outlasts any test. Returns the types of the claimed tasks. */
    wait: async (types: string[], signal = new AbortController().signal) =>
      (await dispatcher.claim({ workerId: "w", types, limit: 1, wait: 600_000, signal })).map(({ task }) => task.type),
    /** Resolves when all previously woken waiters have read their queues. */
    settled: async () => {
      await dispatcher.claim({ workerId: "w", types: ["nothing"], limit: 1, wait: 0 });
      await nextTurn();
      return queueReads.splice(0).filter((queue) => queue !== typeQueuePrefix("nothing"));
    },
  };
}

describe("a new task", { timeout: 120_000 }, () => {
  it("wakes only the longest-waiting worker that can take it, however many are waiting", async (test) => {
    const { dispatcher, submit, wait, settled } = await setUp(test);
    const waiting = Array.from({ length: 500 }, (_, n) => wait(["shared", `own-${n}`]));
    await settled();
    await submit("unwanted");
    dispatcher.wake(["unwanted"]);
    assert.deepEqual(await settled(), []);
    await submit("shared");
    dispatcher.wake(["shared"]);
    assert.deepEqual(await waiting[0], ["shared"]);
    // The second worker finds the queue empty.
    assert.deepEqual(await settled(), ["shared", "own-0", "shared", "own-1"].map(typeQueuePrefix));
    assert.equal(dispatcher.waiting, 499);
  });

  it("goes to an earlier worker for all types before a later one for its own type", async (test) => {
    const { dispatcher, submit, wait, settled } = await setUp(test);
    const any = wait([]);
    void wait(["build"]);
    assert.ok((await settled()).includes(queuePrefix));
    await submit("build");
    dispatcher.wake(["build"]);
    assert.deepEqual(await any, ["build"]);
  });

  it("is seen by a worker that has just read its empty queue", async (test) => {
    const { dispatcher, submit, wait, duringQueueRead } = await setUp(test);
    duringQueueRead(async () => {
      await submit("build");
      dispatcher.wake(["build"]);
    });
    assert.deepEqual(await wait(["build"]), ["build"]);
  });

  for (const when of ["before it looks", "while it looks"]) {
    it(`goes to the next worker if the first one leaves ${when}`, async (test) => {
      const { dispatcher, submit, wait, settled, duringQueueRead } = await setUp(test);
      const gone = new AbortController();
      const first = wait(["build"], gone.signal);
      const second = wait(["build"]);
      await settled();
      await submit("build");
      dispatcher.wake(["build"]);
      if (when === "before it looks") gone.abort();
      else
        duringQueueRead(() => {
          gone.abort();
        });
      assert.deepEqual([await first, await second], [[], ["build"]]);
    });
  }

  it("goes to the next worker if the first one takes a task of another type", async (test) => {
    const { dispatcher, submit, wait, settled } = await setUp(test);
    const waiting = [wait(["build", "deploy"]), wait(["build"])];
    await settled();
    await Promise.all([submit("build"), submit("deploy", 9)]);
    dispatcher.wake(["build", "deploy"]);
    assert.deepEqual(await Promise.all(waiting), [["deploy"], ["build"]]);
  });

  it("goes to the next worker if the first one's read fails", async (test) => {
    const { dispatcher, submit, wait, settled, duringQueueRead } = await setUp(test);
    const first = wait(["build"]);
    const second = wait(["build"]);
    await settled();
    await submit("build");
    duringQueueRead(() => Promise.reject(new Error("no response")));
    dispatcher.wake(["build"]);
    await assert.rejects(first, /no response/);
    assert.deepEqual(await second, ["build"]);
  });

  it("leaves a worker waiting for the next task if another node claimed it first", async (test) => {
    const { dispatcher, other, submit, wait, settled, duringQueueRead } = await setUp(test);
    const waiting = wait(["build"]);
    await settled();
    await submit("build");
    duringQueueRead(async () => {
      await other.dispatcher.claim({ workerId: "there", types: [], limit: 1, wait: 0 });
      await submit("build");
    });
    dispatcher.wake(["build"]);
    assert.deepEqual(await waiting, ["build"]);
  });

  it("is followed by all others of its queue, beyond what one round reads", async (test) => {
    const { dispatcher, submit, wait, settled } = await setUp(test);
    const waiting = Array.from({ length: 150 }, () => wait(["build"]));
    await settled();
    await Promise.all(waiting.map(() => submit("build")));
    dispatcher.wake(["build"]);
    assert.equal((await Promise.all(waiting)).flat().length, 150);
  });

  it("is found even if the watch may have missed it", async (test) => {
    const { dispatcher, submit, wait, settled } = await setUp(test);
    const waiting = [wait(["build"]), wait(["deploy"])];
    await settled();
    await Promise.all([submit("build"), submit("deploy")]);
    dispatcher.wake();
    assert.deepEqual(await Promise.all(waiting), [["build"], ["deploy"]]);
  });
});
