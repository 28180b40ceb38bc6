/** `quorumkit:host:NodeReady`: waits until a containerized node is ready, and detects when it no longer is. */
import { parseDuration } from "@quorumkit/schema";
import * as z from "zod";
import { nodeReadyInputs } from "../../resources/host/inputs/nodes.ts";
import { listOwnRotations, waitForOwnRotations } from "../backup/password-rotation.ts";
import type { Context, Properties } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { explainUnready, fetchReadiness, followStartup, type ReadyResponse, runsConfig } from "../node/ready.ts";
import { containerLogs, containerState, createContainerRemovedError, startContainer } from "./docker-cli.ts";
import { createReadinessHandler, waitNote } from "./readiness.ts";

/**
 * How long the other members must be stalled before the cluster counts as not serving: briefly if they are down or waiting
 * themselves, and longer than an election if they have served before.
 */
const stallTimeoutsMs = { waiting: 1_000, serving: 6_000 };

/**
 * Watches the other members while a node waits for them. If any of them is ready, the cluster is serving, and the node must
 * become ready too because the next node is replaced after it. The node counts as started only if none is ready: either it
 * bootstraps the cluster with members created later, or the cluster is down and they will restore it.
 */
export class StallDetector {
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
  isStalled(others: readonly (ReadyResponse | undefined)[] | undefined): boolean {
    if (others === undefined || this.#members === 0 || others.some((response) => response?.ready === true)) {
      this.#since = undefined;
      this.#servedBefore = false;
      return false;
    }
    this.#servedBefore ||= others.some((response) => response !== undefined && !response.waitingForMembers);
    if (this.#since === undefined) {
      this.#since = this.#now();
      return false;
    }
    return this.#now() - this.#since >= (this.#servedBefore ? stallTimeoutsMs.serving : stallTimeoutsMs.waiting);
  }
}

type Inputs = z.output<typeof nodeReadyInputs>;

export const nodeReady = createReadinessHandler(nodeReadyInputs, {
  // These do not affect a node that is ready.
  isCompared: (name) => name !== "members" && name !== "mayWait",
  create: waitUntilReady,

  async update(context, inputs) {
    const state = await waitUntilReady(context, inputs);
    await waitForOwnRotations(context, () => fetchReadiness(inputs.address, 2_000), inputs.startTimeout);
    return state;
  },

  async listProblems({ urn }, inputs) {
    const response = await fetchReadiness(inputs.address, 2_000);
    if (isReadyAsPlanned(inputs, response)) return listOwnRotations(urn, response);
    return [`the node is not ready (${describeResponse(inputs, response)}): ${waitNote}`];
  },

  async readStatus(inputs) {
    if ((await containerState(inputs)) === undefined) return undefined;
    return isReadyAsPlanned(inputs, await fetchReadiness(inputs.address, 10_000)) ? "ready" : "unready";
  },
});

async function waitUntilReady({ log, signal }: Context, inputs: Inputs): Promise<Properties> {
  const state = await containerState(inputs);
  if (state === undefined) throw createContainerRemovedError(inputs);
  if (state === "stopped") await startContainer(inputs);
  const timeoutMs = parseDuration(inputs.startTimeout);
  const stallDetector = new StallDetector(inputs.members.length, Date.now);
  let isStalled = false;
  let others: (ReadyResponse | undefined)[] = [];
  const measure = followStartup((line) => void log("info", line));
  const { done, seen: response } = await poll(
    async () => {
      const own = await fetchReadiness(inputs.address, 2_000, signal);
      const isWaiting = runsConfig(own, inputs.nodeId, inputs.configChecksum) && own.waitingForMembers;
      // The node may be waiting for the work of another member.
      const addresses = own?.ready === false ? inputs.members : [];
      others = await Promise.all(addresses.map((address) => fetchReadiness(address, 3_000, signal)));
      isStalled = (isWaiting && inputs.mayWait) || stallDetector.isStalled(isWaiting ? others : undefined);
      return own;
    },
    (current) => isStalled || isReadyAsPlanned(inputs, current),
    timeoutMs,
    signal,
    (own) => measure([own, ...others]),
  );
  if (done) return { ...inputs, status: response?.ready === true ? "ready" : "waiting" };
  throw new Error(
    `node ${inputs.nodeId} in container ${inputs.container} was not ready within ${timeoutMs / 1000} s of its last progress ` +
      `(the target's start_timeout): ${describeResponse(inputs, response)}\nLast log lines:\n${await containerLogs(inputs, 20)}`,
  );
}

function isReadyAsPlanned(inputs: Inputs, response: ReadyResponse | undefined): boolean {
  return runsConfig(response, inputs.nodeId, inputs.configChecksum) && response.ready;
}

function describeResponse(inputs: Inputs, response: ReadyResponse | undefined): string {
  return explainUnready(response, inputs.nodeId, inputs.address) ?? "it is running a different config";
}
