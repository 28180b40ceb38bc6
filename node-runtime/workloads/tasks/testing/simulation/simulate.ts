/** Runs producers and workers under the faults that a seed chooses, and checks what the engine did. */
import assert from "node:assert/strict";
import { jsonNull } from "../../../../common/json-text.ts";
import { isFinal, taskStatuses } from "../../task.ts";
import { sumLedgers } from "../nodes.ts";
import { Clients } from "./clients.ts";
import type { TaskHistory } from "./history.ts";
import { checkConcurrency, checkOrder, checkRate, checkSlots, checkTasks, checkUnique } from "./invariants.ts";
import { drainMilliseconds, faultMilliseconds, runScenario, type World, type WrapStore } from "./world.ts";

const concurrency = 2;
const rateLimit = { limit: 3, period: 1_000 };
const slotSeconds = 3;

/** @throws if an invariant is violated, with the seed */
export function simulate(seed: number, wrapStore?: WrapStore): Promise<TaskHistory> {
  return runScenario({ name: "simulate", seed, wrapStore }, run);
}

async function run(world: World): Promise<void> {
  const { simulation, history } = world;
  const clients = new Clients(simulation, world.nodes, history);
  await setUp(world);
  const start = simulation.now;
  const end = start + faultMilliseconds;
  const isBusy = (): boolean => simulation.now < end || history.latest.some(({ task }) => !isFinal(task.status));
  const hasTime = (): boolean => simulation.now < end + drainMilliseconds;
  const workers = ["a", "b", "c", "d", "e", "f"].map((id) =>
    world.repeat(
      200,
      () => isBusy() && hasTime(),
      () => clients.work(id),
    ),
  );
  const faults = world.runFaults(end, [
    [1_000, () => Promise.all([clients.submit(), clients.submit()])],
    [600, () => clients.submit().then(() => clients.operate())],
  ]);
  await Promise.all([...workers, faults.then(() => (clients.areReliable = true))]);

  checkSlots(history, listSlots(start + slotSeconds * 1_000, end - faultMilliseconds / 2));
  checkTasks(history, clients);
  checkConcurrency(history, "concurrency", concurrency);
  checkRate(history, "rate", rateLimit);
  checkOrder(history);
  checkUnique(history, ({ uniqueKey }) => uniqueKey);
  assert.ok(hasTime(), "some tasks are never finished");
  await checkCounts(world);
}

async function setUp(world: World): Promise<void> {
  const timing = { cron: `*/${slotSeconds} * * * * *`, timeZone: "UTC", missedSlots: "all" } as const;
  await world.require(async ({ policies, schedules }) => {
    await policies.update("concurrency", "operator", () => ({ concurrency }));
    await policies.update("rate", "operator", () => ({ rateLimit }));
    await schedules.put({ ...timing, type: "plain", name: "slots", task: {}, payload: jsonNull }, "operator");
  });
}

async function checkCounts(world: World): Promise<void> {
  const { value, interval } = await world.require(sumLedgers);
  if (interval.from !== interval.to) return checkCounts(world);
  for (const status of taskStatuses) {
    const { length } = world.history.latest.filter(({ task }) => task.status === status);
    assert.equal(value.counts[status], length, `the count of ${status} tasks is wrong`);
  }
}

function listSlots(from: number, to: number): number[] {
  const step = slotSeconds * 1_000;
  const first = Math.ceil(from / step) * step;
  return Array.from({ length: Math.floor((to - first) / step) + 1 }, (_, index) => first + index * step);
}
