/** A simulated cluster with its faults and its true history, on which a scenario runs. */
import assert from "node:assert/strict";
import { Simulation } from "../../../../common/testing/simulation.ts";
import type { Store } from "../../../../store/store.ts";
import { SimulatedCluster } from "../../../../store/testing/simulated-store.ts";
import type { TasksWorkload } from "../../index.ts";
import { TaskHistory } from "./history.ts";
import { SimulatedNodes } from "./nodes.ts";

export const faultMilliseconds = 12_000;

/** How long the cluster may take to finish all work once the faults have ended. */
export const drainMilliseconds = 60_000;

/** Changes how the nodes use their stores, to plant a fault. */
export type WrapStore = (store: Store) => Store;

/**
 * @param name of the function that reproduces the run
 * @throws if an invariant is violated, with the seed
 */
export async function runScenario(
  {
    name,
    seed,
    wrapStore = (store) => store,
    tasks = {},
  }: { name: string; seed: number; wrapStore?: WrapStore | undefined; tasks?: object },
  run: (world: World) => Promise<void>,
): Promise<TaskHistory> {
  using simulation = new Simulation(seed);
  const world = new World(simulation, wrapStore, tasks);
  await simulation
    .run(async () => {
      await Promise.all(world.nodes.ids.map((id) => world.nodes.restart(id)));
      await run(world);
    })
    .catch((error: unknown) => {
      throw new Error(`${name}(${seed}): ${String(error)}`, { cause: error });
    });
  return world.history;
}

export class World {
  readonly simulation: Simulation;
  readonly nodes: SimulatedNodes;
  readonly history: TaskHistory;
  readonly #cluster: SimulatedCluster;

  constructor(simulation: Simulation, wrapStore: WrapStore, tasks: object) {
    this.simulation = simulation;
    this.#cluster = new SimulatedCluster(simulation);
    this.nodes = new SimulatedNodes(this.#cluster, simulation.random.pick([1, 2, 3, 3]), wrapStore, tasks);
    this.history = new TaskHistory(this.#cluster);
  }

  /** Injects faults until `end`, while each client acts after random pauses of at most its milliseconds. */
  async runFaults(
    end: number,
    clients: readonly (readonly [maxPause: number, act: () => Promise<unknown>])[],
  ): Promise<void> {
    const { simulation, nodes } = this;
    const { random } = simulation;
    this.#cluster.faultRate = random.pick([0, 0.003, 0.01, 0.03]);
    const disrupt = async (): Promise<void> => {
      if (simulation.chance(0.5)) await nodes.restart(random.pick(nodes.ids));
      else this.#cluster.changeLeader(random.below(1_500));
    };
    const actors = [[random.pick([2_000, 6_000, 12_000]), disrupt] as const, ...clients];
    await Promise.all(actors.map(([maxPause, act]) => this.repeat(maxPause, () => simulation.now < end, act)));
    this.#cluster.faultRate = 0;
  }

  async repeat(maxPause: number, isActive: () => boolean, action: () => Promise<unknown>): Promise<void> {
    for (;;) {
      await this.simulation.sleep(this.simulation.random.below(maxPause));
      if (!isActive()) return;
      await action();
    }
  }

  /** Sends a request until it succeeds. */
  async require<Value>(request: (tasks: TasksWorkload) => Promise<Value>) {
    for (let attempts = 0; ; attempts += 1) {
      const response = await this.nodes.send(request);
      if (response.outcome === "ok") return response;
      assert.ok(attempts < 500, response.outcome === "rejected" ? response.problem : "no node responds");
    }
  }
}
