/** One type floods the queue and its history, and is cancelled in bulk. Nothing may change for the quiet types. */
import assert from "node:assert/strict";
import { jsonNull } from "../../../../common/json-text.ts";
import { parseSubmission } from "../../submission.ts";
import { isFinal } from "../../task.ts";
import type { TaskHistory } from "./history.ts";
import { checkUnique } from "./invariants.ts";
import { drainMilliseconds, faultMilliseconds, runScenario, type World, type WrapStore } from "./world.ts";

const maxQueued = 200;
const maxFinished = 60;

/** With the schedule's task, this fits into what the flood must leave. */
const quietTasks = 7;

const tasks = {
  max_queued: maxQueued,
  retention: { max_finished_tasks: maxFinished },
  schedules: [{ type: "report", name: "often", cron: "*/4 * * * * *", overlap: "skip" }],
};

/** @throws if an invariant is violated, with the seed */
export function simulateNeighbors(seed: number, wrapStore?: WrapStore): Promise<TaskHistory> {
  return runScenario({ name: "simulateNeighbors", seed, wrapStore, tasks }, (world) => new Neighbors(world).run());
}

class Neighbors {
  readonly #world: World;
  #quietSubmissions = 0;
  /** The flood's tasks that an acknowledged bulk operation must cancel. */
  readonly #doomed = new Set<string>();
  /** The flood's acknowledged tasks. */
  readonly #flood: string[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  async run(): Promise<void> {
    const world = this.#world;
    const { simulation, history } = world;
    const end = simulation.now + faultMilliseconds;
    await world.runFaults(end, [
      [400, () => this.#submitFlood()],
      [6_000, () => this.#cancelFlood()],
      [3_000, () => this.#submitQuiet()],
      [1_500, () => this.#work()],
    ]);
    // Even an operation whose response was lost has been stored by now, or never will be.
    await simulation.sleep(3_000);
    await this.#checkLastCancellation(end);

    const deleted = new Set(history.deleted);
    const kept = history.latest.filter(({ task }) => !deleted.has(task.id));
    for (const id of deleted) assert.equal(history.of(id)[0]?.task.type, "flood", `quiet task ${id} has been deleted`);
    for (const id of this.#doomed)
      assert.ok(
        deleted.has(id) || history.of(id).at(-1)?.task.status === "cancelled",
        `a bulk operation has missed task ${id}`,
      );
    const finished = kept.filter(({ task }) => isFinal(task.status)).length;
    assert.ok(
      finished <= maxFinished && (deleted.size === 0 || finished === maxFinished),
      `retention has kept ${finished} tasks`,
    );
    assert.ok(
      kept.some(({ task }) => task.type === "report"),
      "the quiet schedule has not fired",
    );
    checkUnique(history, ({ labels }) => labels["schedule"]);
    const { value: usage } = await world.require(({ engine }) => engine.run((queue) => queue.usage.get("flood")));
    const pending = kept.filter(({ task }) => task.type === "flood" && task.status === "pending");
    assert.equal(usage.queued, pending.length, "the owner's count of a type is wrong");
  }

  /** An operation ends, and leaves alone a task that was submitted after its start. */
  async #checkLastCancellation(faultsEnded: number): Promise<void> {
    const world = this.#world;
    const { simulation, history } = world;
    while (!(await this.#cancelFlood()));
    const { value: later } = await world.require(({ service }) => service.submit({ type: "flood" }, "producer"));
    while ((await world.require(({ bulk }) => bulk.list())).value.some(({ state }) => state === "running")) {
      assert.ok(simulation.now < faultsEnded + drainMilliseconds, "a bulk operation never ends");
      await simulation.sleep(500);
    }
    await simulation.sleep(3_000);
    assert.equal(
      history.of(later.state.task.id).at(-1)?.task.status,
      "pending",
      "a bulk operation has changed a later task",
    );
  }

  async #submitFlood(): Promise<void> {
    const { simulation, nodes } = this.#world;
    const bodies = Array.from({ length: simulation.random.pick([1, 5, 20]) }, (_, index) => ({
      type: "flood",
      ...(index % 2 === 1 && { order_key: "key" }),
    }));
    const response = await nodes.send(({ submitter, settings, now }) =>
      submitter.submitAll(
        bodies.map((body) => parseSubmission(body, settings(), now())),
        "producer",
      ),
    );
    if (response.outcome === "ok") this.#flood.push(...response.value.map(({ state }) => state.task.id));
  }

  /** @returns whether the operation was acknowledged */
  async #cancelFlood(): Promise<boolean> {
    const earlier = [...this.#flood];
    const response = await this.#world.nodes.send(({ bulk }) =>
      bulk.start({ action: "cancel", actor: "operator", types: ["flood"] }),
    );
    if (response.outcome === "ok") for (const id of earlier) this.#doomed.add(id);
    return response.outcome === "ok";
  }

  async #submitQuiet(): Promise<void> {
    if ((this.#quietSubmissions += 1) > quietTasks) return;
    const response = await this.#world.nodes.send(({ service }) => service.submit({ type: "quiet" }, "producer"));
    if (response.outcome === "rejected")
      assert.notEqual(response.problem.code, "queue-full", "a quiet task is rejected");
  }

  async #work(): Promise<void> {
    const { nodes } = this.#world;
    const request = { workerId: "worker", types: ["quiet", "report"], limit: 1, wait: 0 };
    const response = await nodes.send(({ dispatcher }) => dispatcher.claim(request));
    for (const { task, claim } of response.outcome === "ok" ? response.value : [])
      await nodes.send(({ service }) => service.complete(task.id, claim?.token ?? 0, jsonNull));
  }
}
