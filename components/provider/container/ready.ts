/** `quorumkit:host:NodeReady`: waits until a containerized node is ready, and detects when it no longer is. */
import { parseDuration } from "@quorumkit/schema";
import { z } from "zod";
import type { Difference, Handler, Properties } from "../core/handler.ts";
import { durationInput, kindOf } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import { askReady, type ReadyAnswer } from "../node/ready.ts";
import { containerLogs, containerState, removed, startContainer } from "./docker.ts";

/**
 * How long the other members must be stalled before the cluster counts as not serving: briefly if they are down or waiting
 * themselves, and longer than an election if they have served before.
 */
const patience = { waiting: 1_000, serving: 6_000 };

/**
 * Watches the other members while a node waits for them. If any of them is ready, the cluster is serving, and the node must
 * become ready too because the next node is replaced after it. The node counts as started only if none is ready: either it
 * bootstraps the cluster with members created later, or the cluster is down and they will restore it.
 */
export class Standstill {
  readonly #members: number;
  readonly #now: () => number;
  #since: number | undefined;
  #servedBefore = false;

  /** `members` is the number of other members. */
  constructor(members: number, now: () => number) {
    this.#members = members;
    this.#now = now;
  }

  /** Takes the other members' responses (undefined for each that does not respond), or undefined if the node is not waiting. */
  isReached(others: readonly (ReadyAnswer | undefined)[] | undefined): boolean {
    if (others === undefined || this.#members === 0 || others.some((answer) => answer?.ready === true)) {
      this.#since = undefined;
      this.#servedBefore = false;
      return false;
    }
    this.#servedBefore ||= others.some((answer) => answer !== undefined && !answer.waitingForMembers);
    if (this.#since === undefined) {
      this.#since = this.#now();
      return false;
    }
    return this.#now() - this.#since >= (this.#servedBefore ? patience.serving : patience.waiting);
  }
}

const shape = z.object({
  /** The container name, which identifies the resource. */
  container: z.string(),
  /** The container ID. A new container must become ready again. */
  containerId: z.string(),
  dockerHost: z.string(),
  address: z.url(),
  nodeId: z.string(),
  /** Checksum of the config that the node must run. */
  configChecksum: z.string(),
  /** The API addresses of the other members; empty for a single node. */
  members: z.array(z.url()).default([]),
  startTimeout: durationInput.default("60s"),
});

type Inputs = z.output<typeof shape>;

/** The addresses of the other members do not affect a node that is ready. */
const compared = Object.keys(shape.shape).filter((name) => name !== "members");

const { standard, byState, inputsOf, changesOf } = kindOf(shape, ["container"], compared);

export const nodeReady: Handler = {
  ...standard,
  byState,
  outputs: ["status"],

  async diff(_context, _id, old, news): Promise<Difference> {
    const inputs = inputsOf(news);
    const changes = changesOf(old, inputs);
    const answer = await askReady(inputs.address, 2_000);
    if (changes.length > 0 || isWanted(inputs, answer)) return { changes, notes: [] };
    const reason = describeAnswer(inputs, answer);
    return {
      changes: [{ path: "status", kind: "update", input: false }],
      notes: [`the node is not ready (${reason}): it will be started if it is stopped, and waited for`],
    };
  },

  async create({ signal }, news) {
    const inputs = inputsOf(news);
    return { id: inputs.container, state: await waitFor(inputs, signal) };
  },

  async read(_context, _id, old) {
    const parsed = shape.safeParse(old);
    if (!parsed.success) return undefined;
    if ((await containerState(parsed.data)) === undefined) return undefined;
    const answer = await askReady(parsed.data.address, 10_000);
    return {
      inputs: parsed.data,
      state: { ...parsed.data, status: isWanted(parsed.data, answer) ? "ready" : "unready" },
    };
  },

  update({ signal }, _id, _old, news) {
    return waitFor(inputsOf(news), signal);
  },
};

async function waitFor(inputs: Inputs, signal: AbortSignal): Promise<Properties> {
  const state = await containerState(inputs);
  if (state === undefined) throw removed(inputs);
  if (state === "stopped") await startContainer(inputs);
  const limit = parseDuration(inputs.startTimeout);
  const standstill = new Standstill(inputs.members.length, Date.now);
  let waits = false;
  const { done, seen: answer } = await poll(
    async () => {
      const own = await askReady(inputs.address, 2_000, signal);
      const mayWait = isPlanned(inputs, own) && own.waitingForMembers;
      const others = mayWait
        ? await Promise.all(inputs.members.map((address) => askReady(address, 3_000, signal)))
        : undefined;
      waits = standstill.isReached(others);
      return own;
    },
    (current) => waits || isWanted(inputs, current),
    limit,
    signal,
  );
  if (done) return { ...inputs, status: answer?.ready === true ? "ready" : "waiting" };
  throw new Error(
    `node ${inputs.nodeId} in container ${inputs.container} was not ready within ${limit / 1000} s ` +
      `(start_timeout of the target): ${describeAnswer(inputs, answer)}\nThe last it said:\n${await containerLogs(inputs, 20)}`,
  );
}

/** Returns whether the response is from the expected node with the planned config. */
function isPlanned(inputs: Inputs, answer: ReadyAnswer | undefined): answer is ReadyAnswer {
  return answer?.nodeId === inputs.nodeId && answer.checksum === inputs.configChecksum;
}

function isWanted(inputs: Inputs, answer: ReadyAnswer | undefined): boolean {
  return isPlanned(inputs, answer) && answer.ready;
}

function describeAnswer(inputs: Inputs, answer: ReadyAnswer | undefined): string {
  if (answer === undefined) return `${inputs.address} does not answer`;
  if (answer.nodeId !== inputs.nodeId) return `${inputs.address} is node ${answer.nodeId}`;
  return answer.ready ? "it runs another config" : answer.reasons.join("; ");
}
