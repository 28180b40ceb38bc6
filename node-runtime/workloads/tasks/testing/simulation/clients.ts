/** Producers, workers and operators. Each checks every response against the true history. */
import assert from "node:assert/strict";
import { jsonNull, type JsonText, toJsonText } from "../../../../common/json-text.ts";
import type { Simulation } from "../../../../common/testing/simulation.ts";
import type { TasksWorkload } from "../../index.ts";
import { type Claim, isFinal } from "../../task.ts";
import type { Interval, TaskHistory, TaskVersion } from "./history.ts";
import type { Response, SimulatedNodes } from "./nodes.ts";

/** All but the first have the limit or the key that their names say. */
const types = ["plain", "concurrency", "rate", "ordered", "unique"] as const;

type Report = "heartbeat" | "complete" | "fail" | "release";

export class Clients {
  /** The IDs of the acknowledged submissions. */
  readonly submitted: string[] = [];
  /** The payloads and results of requests whose responses said that they had no effect. */
  readonly rejected = new Set<JsonText>();
  /** Until when each claim was promised to its worker, by `<task ID> <token>`. */
  readonly promised = new Map<string, number>();
  /** Whether workers stall, fail and abandon their tasks. */
  areReliable = false;
  readonly #simulation: Simulation;
  readonly #nodes: SimulatedNodes;
  readonly #history: TaskHistory;
  /** One type gets most requests, so that the nodes compete for its tasks. */
  readonly #types: readonly string[];
  #serial = 0;

  constructor(simulation: Simulation, nodes: SimulatedNodes, history: TaskHistory) {
    this.#simulation = simulation;
    this.#nodes = nodes;
    this.#history = history;
    this.#types = [...types, ...Array<string>(6).fill(simulation.random.pick(types))];
  }

  async submit(): Promise<void> {
    const { random } = this.#simulation;
    const key = this.#simulation.chance(0.3) ? `key ${random.below(5)}` : undefined;
    const payload = key === undefined ? this.#createUniqueText() : toJsonText(key);
    const type = random.pick(this.#types);
    const keys = { [type === "ordered" ? "order_key" : "unique_key"]: `key ${random.below(2)}` };
    const body =
      key === undefined
        ? {
            type,
            ...(["ordered", "unique"].includes(type) && keys),
            priority: random.below(10),
            delay_seconds: random.pick([0, 0, 1]),
          }
        : { type: "plain", idempotency_key: key };
    const response = await this.#nodes.send(({ service }) => service.submit({ ...body, payload }, "producer"));
    if (response.outcome === "rejected" && key === undefined) this.rejected.add(payload);
    if (response.outcome !== "ok") return;
    const { id } = response.value.state.task;
    if (key === undefined && !response.value.created) {
      this.rejected.add(payload);
      this.#assertWasTrue(id, response.interval, "holds the unique key", ({ task }) => !isFinal(task.status));
      return;
    }
    assert.equal(this.#history.of(id)[0]?.task.payload, payload, `acknowledged task ${id} is lost`);
    this.submitted.push(id);
  }

  /** Reads or cancels a task that was just submitted. */
  async operate(): Promise<void> {
    const id = this.submitted.at(-1 - this.#simulation.random.below(3));
    if (id === undefined) return;
    const isCancel = this.#simulation.chance(0.2);
    const response = await this.#nodes.send(({ reader, service }) =>
      isCancel ? service.cancel(id, undefined, "operator") : reader.get(id),
    );
    assertFound(id, response);
    if (response.outcome !== "ok") return;
    const status = isCancel ? "cancelled" : response.value.task.status;
    this.#assertWasTrue(id, response.interval, `is ${status}`, ({ task }) => task.status === status);
  }

  /** Claims some tasks, and works on them. */
  async work(workerId: string): Promise<void> {
    const { random } = this.#simulation;
    const request = { workerId, types: random.pick([[], [random.pick(this.#types)]]), limit: 1 + random.below(3) };
    const wait = random.pick([0, 500]);
    const response = await this.#nodes.send(({ dispatcher }) => dispatcher.claim({ ...request, wait }));
    if (response.outcome !== "ok") return;
    if (response.value.length === 0 && request.types[0] === "plain") this.#assertNonePending(response.interval);
    const working = response.value.map(({ task: { id }, claim }) => {
      assert.ok(claim !== null);
      assert.ok(!this.promised.has(`${id} ${claim.token}`), `task ${id} has two valid claims with one token`);
      this.#assertWasTrue(
        id,
        response.interval,
        `is claimed by ${workerId}`,
        (version) => version.claim?.token === claim.token && version.claim.workerId === workerId,
      );
      this.#recordPromise(id, claim);
      return this.#runTask(id, claim.token);
    });
    await Promise.all(working);
  }

  async #runTask(id: string, token: number): Promise<void> {
    const { random } = this.#simulation;
    const reports: Report[] = this.areReliable
      ? ["complete"]
      : ["heartbeat", "heartbeat", "complete", "complete", "fail", "release"];
    for (;;) {
      await this.#simulation.sleep(random.below(this.areReliable ? 50 : random.pick([50, 50, 500, 3_500])));
      const report = random.pick(reports);
      const response = await this.#report(id, token, report);
      if (response.outcome === "ok" && report !== "heartbeat") return;
      if (response.outcome === "rejected" && response.problem.code === "fencing-token-stale") return;
    }
  }

  async #report(id: string, token: number, report: Report): Promise<Response<unknown>> {
    const result = this.#createUniqueText();
    const response = await this.#nodes.send(({ service }: TasksWorkload) => {
      if (report === "complete") return service.complete(id, token, result);
      if (report === "fail") return service.fail(id, token, { message: "failed", details: jsonNull, retryable: true });
      return service[report](id, token);
    });
    assertFound(id, response);
    const isHeld = ({ claim }: TaskVersion): boolean => claim?.token === token;
    if (response.outcome === "rejected") {
      this.rejected.add(result);
      if (response.problem.code === "fencing-token-stale")
        this.#assertWasTrue(id, response.interval, `has lost claim ${token}`, (version) => !isHeld(version));
    } else if (response.outcome === "ok" && report === "heartbeat") {
      this.#assertWasTrue(id, response.interval, `still has claim ${token}`, isHeld);
      this.#recordPromise(id, response.value.claim ?? assert.fail());
    } else if (response.outcome === "ok") {
      this.#assertWasTrue(
        id,
        response.interval,
        `accepted ${report} with token ${token}`,
        ({ task: { endedClaim } }) => endedClaim?.token === token && endedClaim.outcome === report,
      );
    }
    return response;
  }

  #assertWasTrue(id: string, interval: Interval, claim: string, isTrue: (version: TaskVersion) => boolean): void {
    assert.ok(this.#history.during(id, interval).some(isTrue), `false response: task ${id} ${claim}`);
  }

  #assertNonePending(interval: Interval): void {
    for (const [id, [first]] of this.#history.byId) {
      if (first?.task.type !== "plain" || first.revision > interval.from) continue;
      this.#assertWasTrue(id, interval, "is not pending", ({ task }) => task.status !== "pending");
    }
  }

  #recordPromise(id: string, { token, expiresAt }: Claim): void {
    this.promised.set(`${id} ${token}`, expiresAt);
  }

  #createUniqueText(): JsonText {
    return toJsonText((this.#serial += 1));
  }
}

function assertFound(id: string, response: Response<unknown>): void {
  if (response.outcome === "rejected")
    assert.notEqual(response.problem.code, "not-found", `false response: task ${id} does not exist`);
}
