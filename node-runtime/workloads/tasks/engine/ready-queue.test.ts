import assert from "node:assert/strict";
import { it } from "node:test";
import { KeySpace } from "../../../store/testing/key-space.ts";
import type { RangeOptions, Store } from "../../../store/store.ts";
import { getClaimOrder, typeQueuePrefix } from "../layout.ts";
import { readQueueHeads } from "../queue-heads.ts";
import { createIdGenerator } from "../task.ts";
import { ReadyQueue, type ReadyTask } from "./ready-queue.ts";

it("the ready queue keeps the claim order of backlogs that are larger than what it holds", async () => {
  const data = new KeySpace();
  const store = { range: (options: RangeOptions) => Promise.resolve(data.range(options)) } as Store;
  const getKey = ({ type, order }: ReadyTask) => typeQueuePrefix(type) + order;
  const nextId = createIdGenerator(() => 1);
  const create = (count: number, getType: (n: number) => string) => {
    const tasks = Array.from({ length: count }, (_, n) => ({
      type: getType(n),
      order: getClaimOrder({ priority: n % 3, id: nextId() }),
    }));
    data.txn({ then: tasks.map((task) => ({ operation: "put", key: getKey(task), value: task.type })) });
    return tasks;
  };
  const stored = create(900, (n) => (n % 10 === 0 ? `rare-${n}` : n % 2 === 0 ? "a" : "b"));
  const queue = new ReadyQueue(await readQueueHeads(store));
  const added = create(9_000, (n) => (n % 20 === 0 ? "a" : "c"));
  for (const task of added) queue.add(task);

  const taken: ReadyTask[] = [];
  let committed = 0;
  for (let task = queue.take([], () => true); task !== undefined; task = queue.take([], () => true)) {
    if (task !== "unread") {
      taken.push(task);
      continue;
    }
    data.txn({ then: taken.slice(committed).map((each) => ({ operation: "delete", key: getKey(each) })) });
    committed = taken.length;
    await queue.refill(store);
  }
  assert.ok(committed > 0);
  assert.deepEqual(
    taken,
    [...stored, ...added].sort((a, b) => (a.order < b.order ? -1 : 1)),
  );
});
