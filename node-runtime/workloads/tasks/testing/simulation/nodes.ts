/** The nodes of a simulated cluster, and how a client reaches them. */
import { toProblem } from "../../../../http/error-handlers.ts";
import type { ApiProblem } from "../../../../http/problem.ts";
import type { Store } from "../../../../store/store.ts";
import { type SimulatedCluster, SimulatedStore } from "../../../../store/testing/simulated-store.ts";
import type { TasksWorkload } from "../../index.ts";
import { createNode } from "../nodes.ts";
import type { Interval } from "./history.ts";

/** The clocks of two nodes differ by less than this. */
export const maxSkewMilliseconds = 200;

const options = { heartbeat_timeout: "2s", sweep_interval: "1s", retry: { delay: "100ms", max_delay: "1s" } };

/** After an `unknown` outcome, the request may still take effect. */
export type Response<Value> =
  | { readonly outcome: "ok"; readonly value: Value; readonly interval: Interval }
  | { readonly outcome: "rejected"; readonly problem: ApiProblem; readonly interval: Interval }
  | { readonly outcome: "unknown" };

interface Process {
  readonly tasks: TasksWorkload;
  readonly crashed: Promise<undefined>;
  readonly crash: () => void;
}

export class SimulatedNodes {
  readonly ids: readonly string[];
  readonly #cluster: SimulatedCluster;
  readonly #wrapStore: (store: Store) => Store;
  readonly #options: object;
  readonly #misroutedShare: number;
  readonly #running = new Map<string, Process>();

  /** @param tasks further options of the `tasks` section */
  constructor(cluster: SimulatedCluster, count: number, wrapStore: (store: Store) => Store, tasks: object) {
    this.#options = tasks;
    this.ids = Array.from({ length: count }, (_, index) => `node-${index + 1}`);
    this.#cluster = cluster;
    this.#wrapStore = wrapStore;
    this.#misroutedShare = cluster.simulation.random.pick([0, 0.05, 0.3, 1]);
  }

  /** Crashes the node if it runs, and starts it until that succeeds. */
  async restart(nodeId: string): Promise<void> {
    const cluster = this.#cluster;
    const { simulation } = cluster;
    this.#running.get(nodeId)?.crash();
    this.#running.delete(nodeId);
    while (!this.#running.has(nodeId)) {
      await simulation.sleep(simulation.random.below(1_000));
      const store = new SimulatedStore(cluster);
      const skew = simulation.random.below(maxSkewMilliseconds);
      const peers = this.ids.filter((id) => id !== nodeId);
      const { tasks } = createNode(this.#wrapStore(store), {
        nodeId,
        tasks: { ...options, ...this.#options },
        now: () => simulation.now + skew,
        term: () => cluster.term,
        leaderId: () => (cluster.hasQuorum ? (this.ids[cluster.term % this.ids.length] ?? null) : null),
        otherNodes: () =>
          peers.map((id) => ({
            nodeId: id,
            isMember: true,
            isReachable: this.#running.has(id),
            apiUrl: undefined,
            region: undefined,
            formatVersion: tasks.formatVersion?.(),
          })),
      });
      const { promise: crashed, resolve } = Promise.withResolvers<undefined>();
      const crash = (): void => {
        store.crash();
        resolve(undefined);
      };
      await tasks.start().then(() => this.#running.set(nodeId, { tasks, crashed, crash }), crash);
    }
  }

  /**
   * Sends a request to any node. That node forwards it to the owner, or fails to and serves it itself.
   * @throws if the node fails with an internal error
   */
  async send<Value>(request: (tasks: TasksWorkload) => Promise<Value>): Promise<Response<Value>> {
    const { simulation, data } = this.#cluster;
    await simulation.sleep(simulation.random.below(20));
    const first = this.#running.get(simulation.random.pick(this.ids));
    const owner = this.#running.get(first?.tasks.ownership.remote?.nodeId ?? "");
    const node = owner === undefined || simulation.chance(this.#misroutedShare) ? first : owner;
    if (node === undefined) return { outcome: "unknown" };
    const from = data.revision;
    const responding = request(node.tasks).then(
      (value): Response<Value> => ({ outcome: "ok", value, interval: { from, to: data.revision } }),
      (error: unknown): Response<Value> => {
        const problem = toProblem(error);
        if (problem.statusCode === 500) throw error;
        if (problem.members["outcome"] === "unknown") return { outcome: "unknown" };
        return { outcome: "rejected", problem, interval: { from, to: data.revision } };
      },
    );
    return (await Promise.race([responding, node.crashed])) ?? { outcome: "unknown" };
  }
}
