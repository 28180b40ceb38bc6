/** Runs the task engine on several nodes in one process, under the faults that a seed chooses, and checks what it did. */
import assert from "node:assert/strict";
import { jsonNull } from "../../../../common/json-text.ts";
import { Simulation } from "../../../../common/testing/simulation.ts";
import type { Store } from "../../../../store/store.ts";
import { SimulatedCluster } from "../../../../store/testing/simulated-store.ts";
import type { TasksWorkload } from "../../index.ts";
import { isFinal, taskStatuses } from "../../task.ts";
import { sumLedgers } from "../nodes.ts";
import { Clients } from "./clients.ts";
import { TaskHistory } from "./history.ts";
import { checkConcurrency, checkRate, checkSlots, checkTasks } from "./invariants.ts";
import { SimulatedNodes } from "./nodes.ts";

const faultMilliseconds = 12_000;

/** How long the cluster may take to finish all tasks once the faults have ended. */
const drainMilliseconds = 60_000;

const concurrency = 2;
const rateLimit = { limit: 3, period: 1_000 };
const slotSeconds = 3;

/**
 * @param wrapStore changes how the nodes use their stores, to plant a fault
 * @throws if an invariant is violated, with the seed
 */
export async function simulate(seed: number, wrapStore = (store: Store): Store => store): Promise<TaskHistory> {
  using simulation = new Simulation(seed);
  const scenario = new Scenario(simulation, wrapStore);
  await simulation
    .run(() => scenario.run())
    .catch((error: unknown) => {
      throw new Error(`simulate(${seed}): ${String(error)}`, { cause: error });
    });
  return scenario.history;
}

class Scenario {
  readonly history: TaskHistory;
  readonly #simulation: Simulation;
  readonly #cluster: SimulatedCluster;
  readonly #nodes: SimulatedNodes;
  readonly #clients: Clients;

  constructor(simulation: Simulation, wrapStore: (store: Store) => Store) {
    this.#simulation = simulation;
    this.#cluster = new SimulatedCluster(simulation);
    this.#nodes = new SimulatedNodes(this.#cluster, simulation.random.pick([1, 2, 3, 3]), wrapStore);
    this.history = new TaskHistory(this.#cluster);
    this.#clients = new Clients(simulation, this.#nodes, this.history);
  }

  async run(): Promise<void> {
    const simulation = this.#simulation;
    const clients = this.#clients;
    await this.#setUp();
    const start = simulation.now;
    const end = start + faultMilliseconds;
    const isBusy = (): boolean => simulation.now < end || this.history.latest.some(({ task }) => !isFinal(task.status));
    const hasTime = (): boolean => simulation.now < end + drainMilliseconds;
    const workers = ["a", "b", "c", "d", "e", "f"].map((id) =>
      this.#repeat(
        200,
        () => isBusy() && hasTime(),
        () => clients.work(id),
      ),
    );
    await Promise.all([...workers, this.#runFaults(end)]);

    checkSlots(this.history, listSlots(start + slotSeconds * 1_000, end - faultMilliseconds / 2));
    checkTasks(this.history, clients);
    checkConcurrency(this.history, "concurrency", concurrency);
    checkRate(this.history, "rate", rateLimit);
    assert.ok(hasTime(), "some tasks are never finished");
    await this.#checkCounts();
  }

  async #setUp(): Promise<void> {
    await Promise.all(this.#nodes.ids.map((id) => this.#nodes.restart(id)));
    const timing = { cron: `*/${slotSeconds} * * * * *`, timeZone: "UTC", missedSlots: "all" } as const;
    await this.#require(async ({ policies, schedules }) => {
      await policies.update("concurrency", "operator", () => ({ concurrency }));
      await policies.update("rate", "operator", () => ({ rateLimit }));
      await schedules.put(
        { ...timing, type: "plain", name: "slots", paused: false, task: {}, payload: jsonNull },
        "operator",
      );
    });
  }

  async #runFaults(end: number): Promise<void> {
    const { random } = this.#simulation;
    const clients = this.#clients;
    const isActive = (): boolean => this.#simulation.now < end;
    this.#cluster.faultRate = random.pick([0, 0.003, 0.01, 0.03]);
    const disrupt = async (): Promise<void> => {
      if (this.#simulation.chance(0.5)) await this.#nodes.restart(random.pick(this.#nodes.ids));
      else this.#cluster.changeLeader(random.below(1_500));
    };
    await Promise.all([
      this.#repeat(random.pick([2_000, 6_000, 12_000]), isActive, disrupt),
      this.#repeat(1_000, isActive, () => Promise.all([clients.submit(), clients.submit()])),
      this.#repeat(600, isActive, () => clients.submit().then(() => clients.operate())),
    ]);
    this.#cluster.faultRate = 0;
    clients.areReliable = true;
  }

  async #checkCounts(): Promise<void> {
    const { value, interval } = await this.#require(sumLedgers);
    if (interval.from !== interval.to) return this.#checkCounts();
    for (const status of taskStatuses) {
      const { length } = this.history.latest.filter(({ task }) => task.status === status);
      assert.equal(value.counts[status], length, `the count of ${status} tasks is wrong`);
    }
  }

  async #repeat(maxPause: number, isActive: () => boolean, action: () => Promise<unknown>): Promise<void> {
    for (;;) {
      await this.#simulation.sleep(this.#simulation.random.below(maxPause));
      if (!isActive()) return;
      await action();
    }
  }

  /** Sends a request until it succeeds. */
  async #require<Value>(request: (tasks: TasksWorkload) => Promise<Value>) {
    for (let attempts = 0; ; attempts += 1) {
      const response = await this.#nodes.send(request);
      if (response.outcome === "ok") return response;
      assert.ok(attempts < 500, response.outcome === "rejected" ? response.problem : "no node responds");
    }
  }
}

function listSlots(from: number, to: number): number[] {
  const step = slotSeconds * 1_000;
  const first = Math.ceil(from / step) * step;
  return Array.from({ length: Math.floor((to - first) / step) + 1 }, (_, index) => first + index * step);
}
