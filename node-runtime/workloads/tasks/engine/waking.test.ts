import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { createNode, watchReads } from "../testing/nodes.ts";
import { WaiterRegistry } from "./waiter-registry.ts";

async function setUp(test: TestContext) {
  // Runs before the store is closed.
  test.after(() => tasks.stop());
  const store = await openTestStore(test);
  const other = createNode(store, { nodeId: "node-2" }).tasks;
  let failsTaskRead = false;
  const { tasks } = createNode(
    watchReads(store, ({ key }) => {
      if (!failsTaskRead || !key.startsWith("tasks/task/")) return;
      failsTaskRead = false;
      throw new Error("no response");
    }),
  );
  return {
    tasks,
    other,
    failNextTaskRead: () => (failsTaskRead = true),
    submit: (type: string, priority = 5) => tasks.service.submit({ type, priority }, "test"),
    /** Claims with a wait that outlasts any test. Returns the types of the claimed tasks. */
    wait: async (types: string[], signal = new AbortController().signal) =>
      (await tasks.dispatcher.claim({ workerId: "w", types, limit: 1, wait: 600_000, signal })).map(
        ({ task }) => task.type,
      ),
    /** Resolves when all earlier waiters have found their queues empty. */
    settled: () => tasks.dispatcher.claim({ workerId: "w", types: ["nothing"], limit: 1, wait: 0 }),
  };
}

describe("a new task", { timeout: 120_000 }, () => {
  it("wakes only the longest-waiting workers that can take it, however many are waiting", () => {
    const registry = new WaiterRegistry();
    for (let arrival = 0; arrival < 500; arrival += 1) registry.add({ arrival, types: ["shared", `own-${arrival}`] });
    const visit = (tasks: number) => {
      const visited: number[] = [];
      registry.visitWoken(
        ({ arrival }) => visited.push(arrival) <= tasks,
        () => true,
      );
      return visited;
    };
    assert.equal(visit(0).length, 500);
    registry.wakeType("unwanted");
    assert.equal(registry.hasWoken, false);
    registry.wakeType("shared");
    assert.deepEqual(visit(1), [0, 1]);
  });

  it("goes to an earlier worker for all types before a later one for its own type, in the commit of its submission", async (test) => {
    const { tasks, submit, wait, settled } = await setUp(test);
    const any = wait([]);
    void wait(["build"]);
    await settled();
    await submit("build");
    assert.deepEqual(await any, ["build"]);
    const { operations } = await tasks.operations.read({ limit: 10, order: "ascending" });
    assert.equal(new Set(operations.map(({ revision }) => revision)).size, 1);
  });

  it("goes to the next worker if the first one leaves", async (test) => {
    const { submit, wait, settled } = await setUp(test);
    const gone = new AbortController();
    const first = wait(["build"], gone.signal);
    const second = wait(["build"]);
    await settled();
    const submitted = submit("build");
    setImmediate(() => {
      gone.abort();
    });
    await submitted;
    assert.deepEqual([await first, await second], [[], ["build"]]);
  });

  it("goes to the next worker if the first one takes a task of another type", async (test) => {
    const { submit, wait, settled } = await setUp(test);
    const waiting = [wait(["build", "deploy"]), wait(["build"])];
    await settled();
    await Promise.all([submit("build"), submit("deploy", 9)]);
    assert.deepEqual(await Promise.all(waiting), [["deploy"], ["build"]]);
  });

  it("stays in the queue if it cannot be read", async (test) => {
    const { other, wait, failNextTaskRead } = await setUp(test);
    await other.service.submit({ type: "build" }, "test");
    failNextTaskRead();
    await assert.rejects(wait(["build"]), /no response/);
    assert.deepEqual(await wait(["build"]), ["build"]);
  });

  it("is followed by all others of its queue, beyond what one round claims", async (test) => {
    const { submit, wait, settled } = await setUp(test);
    const waiting = Array.from({ length: 300 }, () => wait(["build"]));
    await settled();
    await Promise.all(waiting.map(() => submit("build")));
    assert.equal((await Promise.all(waiting)).flat().length, 300);
  });

  it("is found even if another node has committed it", async (test) => {
    const { tasks, other, wait, settled } = await setUp(test);
    const waiting = [wait(["build"]), wait(["deploy"])];
    await settled();
    await Promise.all(["build", "deploy"].map((type) => other.service.submit({ type }, "test")));
    await tasks.start();
    assert.deepEqual(await Promise.all(waiting), [["build"], ["deploy"]]);
  });
});
