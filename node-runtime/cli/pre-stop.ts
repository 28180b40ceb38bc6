/** `pre-stop`: runs before a node is stopped, for example as its container's preStop hook. */
import { setTimeout as delay } from "node:timers/promises";
import { memberListSchema } from "@quorumkit/schema/internal/node-api/cluster.ts";
import { decideStop, type MemberView, quorumSize } from "@quorumkit/schema/internal/stop-rule.ts";
import {
  engineOfNode,
  minStopDelaySeconds,
  type NodeConfig,
  parseDuration,
  stopPhasesSeconds,
} from "@quorumkit/schema";
import { checkConfig } from "../config/load.ts";
import { readValidOptions } from "../config/valid-options.ts";
import { getErrorDetail, NodeApiClient, type NodeApiRequest, type NodeResponse } from "../cluster/node-api-client.ts";
import { requestLocalNode } from "../cluster/local-node-client.ts";
import { compareNatural, CommandError, type Output } from "../common/command-output.ts";

/** A Raft member, as listed by the node's API. */
export interface ListedMember extends Pick<MemberView, "lagging" | "redundancy"> {
  /** Null for a member that has not started. */
  nodeId: string | null;
  voter: boolean;
  /** `ready` means that the member is up, is reachable and reports ready. */
  status: string;
  /** The member has also announced that it will stop. */
  stopping: boolean;
}

export interface PreStopView {
  nodeId: string;
  /** Null if the node knows no leader. */
  leader: string | null;
  members: readonly ListedMember[];
}

export type PreStopStep =
  /** The node may stop. */
  | { kind: "done"; reason: string }
  | { kind: "wait"; reason: string }
  /** The node is the leader and should transfer leadership to `to`. */
  | { kind: "transfer"; to: string };

/**
 * Decides whether a node can stop now. A voter waits until the cluster can do without it, and
 * transfers leadership to the ready voter with the lowest ID.
 */
export function decidePreStop({ nodeId, leader, members }: PreStopView): PreStopStep {
  const voters = members.filter(({ voter }) => voter);
  if (!voters.some((voter) => voter.nodeId === nodeId)) {
    return { kind: "done", reason: `${nodeId} is not a voter: the quorum does not depend on it` };
  }
  const others = voters.filter((voter) => voter.nodeId !== nodeId);
  if (others.length === 0)
    return { kind: "done", reason: `${nodeId} is the only voter: there is no other member to wait for` };
  const ready = others.flatMap((other) => (other.status === "ready" && other.nodeId !== null ? [other.nodeId] : []));
  const views = members.map((member): MemberView => ({
    ...member,
    id: member.nodeId ?? "a member that has not started",
    state: member.status === "ready" ? "ready" : "unready",
  }));
  const decision = decideStop(views, [nodeId], "unavoidable");
  if (!decision.allowed) {
    const up = others.filter(({ status }) => status === "ready" || status === "not-ready");
    if (up.length + 1 < quorumSize(voters.length)) {
      return { kind: "done", reason: "the quorum is already lost: waiting would not help" };
    }
    if (up.every(({ stopping }) => stopping)) {
      return { kind: "done", reason: "all running voters are about to stop: the whole cluster is shutting down" };
    }
    return { kind: "wait", reason: decision.reason };
  }
  const [lowest] = ready.sort(compareNatural);
  if (leader === null) return { kind: "wait", reason: "no leader is known" };
  if (leader === nodeId && lowest !== undefined) return { kind: "transfer", to: lowest };
  return { kind: "done", reason: `${leader} is the leader, and ${ready.join(", ")} can continue without ${nodeId}` };
}

export interface PreStopOptions {
  config: readonly string[];
  /** Milliseconds. */
  timeout: number;
  /** The pod's grace period, in milliseconds. Overrides the timeout. */
  gracePeriod?: number;
}

/** If the node responds more slowly than this, the hook stops delaying its shutdown. */
const requestTimeoutMilliseconds = 3_000;
const transferMilliseconds = 15_000;
const pauseMilliseconds = 500;
/** The node's stop announcement expires after 30 s. */
const announceMilliseconds = 10_000;
/** Longer than an election. A node that has been unready this long is not keeping a quorum alive. */
const unreadyMilliseconds = 15_000;

/**
 * Waits until the node can stop safely, and transfers its leadership.
 * @throws ConfigError; CommandError on timeout, with the condition that was not met
 */
export async function preStopCommand(
  { config: files, timeout, gracePeriod }: PreStopOptions,
  output: Output,
): Promise<void> {
  const source = { file: files, environment: process.env };
  if (gracePeriod === undefined) return waitUntilSafeToStop((await checkConfig(source)).config, timeout, output);
  // Kubernetes stops the pod at once if its hook fails.
  const { config, ignored } = await readValidOptions(source);
  if (ignored.length > 0) output.out(`ignoring invalid options: ${ignored.join(", ")}`);
  // Services keep routing requests here until the termination has propagated to every Kubernetes node.
  const propagated = delay(minStopDelaySeconds * 1_000);
  return waitUntilSafeToStop(config, computeHookTimeout(gracePeriod, config), output).finally(() => propagated);
}

/** Returns the part of the grace period that the node's own shutdown does not need, in milliseconds. */
export function computeHookTimeout(gracePeriod: number, { api }: Pick<NodeConfig, "api">): number {
  const stop = parseDuration(api.drainTimeout) + stopPhasesSeconds * 1_000;
  return Math.max(gracePeriod - stop, minStopDelaySeconds * 1_000);
}

async function waitUntilSafeToStop(config: NodeConfig, timeout: number, output: Output): Promise<void> {
  const deadline = performance.now() + timeout;
  if (engineOfNode(config) !== "etcd" || config.node.role !== "member" || config.consensus.mode !== "managed") {
    output.out(`${config.node.id} is not a member of a managed etcd cluster: nothing to wait for`);
    return;
  }
  const client = await NodeApiClient.forNode(config);
  const node = new LocalNodeClient(config, client, deadline);
  let lastMessage = "";
  const log = (text: string): void => {
    if (text !== lastMessage) output.out(text);
    lastMessage = text;
  };
  try {
    if (await delayStop(node, deadline, log)) return;
  } finally {
    client.close();
  }
  throw new CommandError(
    `${config.node.id} was not safe to stop within ${timeout / 1000} s; last status: ${lastMessage}`,
  );
}

/** @returns true if the node may stop, false on timeout */
async function delayStop(node: LocalNodeClient, deadline: number, log: (text: string) => void): Promise<boolean> {
  const skipReason = await node.getUnreadyReason();
  if (skipReason !== undefined) {
    log(`not waiting: ${skipReason}`);
    return true;
  }
  let announced = -Infinity;
  let lastReady = performance.now();
  while (performance.now() < deadline) {
    if (performance.now() - announced > announceMilliseconds) {
      announced = performance.now();
      await node.announce();
    }
    const step = await node.nextStep();
    if (step === undefined) return false;
    if (step.kind === "done") {
      log(step.reason);
      return true;
    }
    if (step.kind === "wait") {
      log(`waiting: ${step.reason}`);
      const unready = await node.getUnreadyReason();
      if (unready === undefined) lastReady = performance.now();
      else if (performance.now() - lastReady > unreadyMilliseconds) {
        log(`not waiting: ${unready}`);
        return true;
      }
    } else {
      log(`transferring leadership to ${step.to}`);
      const rejection = await node.transferLeadership(step.to);
      if (rejection === undefined) continue;
      log(`waiting: the leadership transfer to ${step.to} failed: ${rejection}`);
    }
    await delay(Math.min(pauseMilliseconds, Math.max(0, deadline - performance.now())));
  }
  return false;
}

class LocalNodeClient {
  readonly #config: NodeConfig;
  readonly #client: NodeApiClient;
  readonly #deadline: number;

  constructor(config: NodeConfig, client: NodeApiClient, deadline: number) {
    this.#config = config;
    this.#client = client;
    this.#deadline = deadline;
  }

  /** Returns undefined if the node is ready. */
  async getUnreadyReason(): Promise<string | undefined> {
    const response = await this.#request({ path: "/api/v1/ready" });
    if (typeof response === "string") return response;
    const { status, body } = response;
    if (status === 200) return undefined;
    const reasons = Array.isArray(body["reasons"]) ? body["reasons"].map(String).join("; ") : `HTTP status ${status}`;
    return `${this.#config.node.id} is not ready: ${reasons}`;
  }

  /** Announces the stop to the other members. The result is visible in their responses. */
  async announce(): Promise<void> {
    await this.#request({ method: "POST", path: "/api/v1/cluster/announce-stop", peers: true });
  }

  /** Returns undefined if the hook's deadline passed before the response, which is not a node failure. */
  async nextStep(): Promise<PreStopStep | undefined> {
    const { id: nodeId } = this.#config.node;
    const response = await this.#request({ path: "/api/v1/cluster/members", peers: true });
    // There is no point in waiting if the node has exited.
    if (typeof response === "string") {
      if (performance.now() >= this.#deadline) return undefined;
      return { kind: "done", reason: `not waiting: ${nodeId} is no longer responding` };
    }
    if (response.status === 503) return { kind: "wait", reason: getErrorDetail(response) };
    const read = memberListSchema.safeParse(response.body);
    if (response.status !== 200 || !read.success) {
      return { kind: "wait", reason: `cannot get the member list from ${nodeId}: ${getErrorDetail(response)}` };
    }
    const members = read.data.members.map((member) => ({ ...member, nodeId: member.node_id }));
    return decidePreStop({ nodeId, leader: read.data.leader, members });
  }

  /** @returns the reason for the failure, or undefined on success */
  async transferLeadership(to: string): Promise<string | undefined> {
    const path = "/api/v1/cluster/transfer-leadership";
    const request = { method: "POST", path, body: { target_node: to }, peers: true } as const;
    const response = await this.#request(request, transferMilliseconds);
    if (typeof response === "string") return "no response";
    return response.status === 200 ? undefined : getErrorDetail(response);
  }

  /** @returns the response, or an error message if there was none */
  async #request(
    request: NodeApiRequest,
    limitMilliseconds = requestTimeoutMilliseconds,
  ): Promise<NodeResponse | string> {
    const left = Math.max(1, Math.ceil(this.#deadline - performance.now()));
    const timeoutMilliseconds = Math.min(limitMilliseconds, left);
    try {
      return await requestLocalNode(this.#client, { ...request, timeoutMilliseconds });
    } catch (error) {
      if (error instanceof CommandError) return error.message;
      throw error;
    }
  }
}
