import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { openTestStore } from "../../store/testing/test-store.ts";
import { toJsonText } from "../../common/json-text.ts";
import { taskPrefix } from "./layout.ts";
import { createNode, type ObservedRead, watchReads } from "./testing/nodes.ts";

/** Creates tasks with ten priorities, a third of them running, and records all later reads. */
async function setUpWithTasks(test: TestContext, count: number) {
  const store = await openTestStore(test);
  const { tasks: other } = createNode(store, { nodeId: "node-2" });
  await Promise.all(
    Array.from({ length: count }, (_, n) => other.service.submit({ type: "build", priority: n % 10 }, "test")),
  );
  await other.dispatcher.claim({ workerId: "w", types: [], limit: count / 3, wait: 0 });
  const reads: ObservedRead[] = [];
  const { tasks } = createNode(watchReads(store, (read) => void reads.push(read)));
  return { store, tasks, other, reads };
}

const quorumReads = (reads: readonly ObservedRead[]) => reads.filter((read) => read.linearizable).length;

describe("a page of tasks", () => {
  it("starts with its only quorum read, and reads few tasks at a time", async (test) => {
    const { tasks, reads } = await setUpWithTasks(test, 300);
    for (const [query, length, maxReads] of [
      [{}, 300, 31],
      [{ types: ["none"] }, 0, 31],
      [{ status: "running" }, 100, 301],
      [{ status: "pending" }, 200, 601],
      [{ status: "pending", types: ["none", "nor"] }, 0, 2],
    ] as const) {
      reads.length = 0;
      const page = await tasks.reader.list({ ...query, limit: 1_000, order: "descending" });
      const label = JSON.stringify(query);
      assert.deepEqual([page.tasks.length, quorumReads(reads), reads[0]?.linearizable], [length, 1, true], label);
      assert.ok(reads.length <= maxReads, `${label}: ${reads.length} reads`);
      assert.ok(
        reads.slice(1).every(({ atOnce, values }) => atOnce <= 33 && values <= 32),
        label,
      );
      assert.ok(
        page.tasks.every(({ task, claim }) => (task.status === "running") === (claim !== null)),
        label,
      );
    }
  });

  it("stops after a thousand non-matching tasks, and the next page continues there", async (test) => {
    const { tasks, other } = await setUpWithTasks(test, 1_002);
    const { state } = await other.service.submit({ type: "rare" }, "test");
    const query = { types: ["rare"], limit: 1, order: "ascending" } as const;
    const first = await tasks.reader.list(query);
    const second = await tasks.reader.list({ ...query, cursor: first.nextCursor ?? "" });
    assert.deepEqual(
      [first.tasks, second.tasks.map(({ task }) => task.id), second.nextCursor],
      [[], [state.task.id], null],
    );
  });

  it("omits payloads but keeps the error", async (test) => {
    const { tasks } = createNode(await openTestStore(test));
    const { id } = (await tasks.service.submit({ type: "build", payload: toJsonText("large") }, "test")).state.task;
    const [held] = await tasks.dispatcher.claim({ workerId: "w", types: [], limit: 1, wait: 0 });
    await tasks.service.fail(id, held?.claim?.token ?? 0, {
      message: "no",
      details: toJsonText([1]),
      retryable: false,
    });
    const [listed] = (await tasks.reader.list({ limit: 1, order: "ascending" })).tasks;
    assert.deepEqual([listed?.task.payload, listed?.task.error?.details], ["null", "[1]"]);
  });

  it("skips tasks whose status changed after the index was read, and still fills the page", async (test) => {
    const { store, other } = await setUpWithTasks(test, 30);
    const query = { status: "pending", limit: 5, order: "ascending" } as const;
    let claimed = false;
    const { tasks } = createNode(
      watchReads(store, async ({ key }) => {
        if (claimed || key.startsWith(taskPrefix)) return;
        claimed = true;
        await other.dispatcher.claim({ workerId: "w", types: [], limit: 3, wait: 0 });
      }),
    );
    const page = await tasks.reader.list(query);
    assert.deepEqual(page, await other.reader.list(query));
  });
});

it("a page of operations needs one quorum read, and reads each node's log by ranges", async (test) => {
  const { tasks, other, reads } = await setUpWithTasks(test, 3);
  for (let n = 0; n < 80; n += 1) await (n % 2 === 0 ? tasks : other).service.submit({ type: "build" }, "test");
  reads.length = 0;
  const { operations } = await tasks.operations.read({ limit: 75, order: "descending" });
  // The ledgers, then for each of the two nodes its keys and two steps of values.
  assert.deepEqual([operations.length, quorumReads(reads), reads.length], [75, 1, 7]);
});

it("a page of operations reads only the chunks that contain it", async (test) => {
  const { tasks, reads } = await setUpWithTasks(test, 600);
  const { operations } = await tasks.operations.read({ limit: 50, order: "ascending" });
  const revisions = new Set(operations.map(({ revision }) => revision)).size;
  const chunks = reads.slice(1).reduce((sum, { values }) => sum + values, 0);
  assert.equal(operations.length, 50);
  assert.ok(chunks <= revisions + 2, `${chunks} chunks for ${revisions} revisions`);
});

it("finds the oldest pending task across all priorities with one quorum read", async (test) => {
  const { tasks, reads } = await setUpWithTasks(test, 30);
  assert.equal((await tasks.reader.oldestPending())?.task.priority, 0);
  assert.equal(quorumReads(reads), 1);
});
