/** `pre-stop`: what runs before a node is stopped, for example as the preStop hook of its container. */
import { setTimeout as delay } from "node:timers/promises";
import { engineOfNode, leastStopSeconds, type NodeConfig, parseDuration, stopPhasesSeconds } from "@quorumkit/schema";
import { z } from "zod";
import { majorityOf } from "../cluster/membership/quorum.ts";
import { checkConfig } from "../config/load.ts";
import { detailOf, NodeAsker, type Question } from "../cluster/ask.ts";
import { askSelf, type NodeAnswer } from "../command/node-client.ts";
import { byNumber, CommandError, exitCode, type Output } from "../command/output.ts";

/** A member of the consensus, as the node's API lists it. */
export interface ListedMember {
  /** Null for a member that has not started. */
  nodeId: string | null;
  voter: boolean;
  /** `ready`: it is up, can be reached and says that it is ready. */
  status: string;
  /** It has been told that it will be stopped, too. */
  stopping: boolean;
}

export interface PreStopView {
  nodeId: string;
  /** Null where the node knows of none. */
  leader: string | null;
  members: readonly ListedMember[];
}

export type PreStopStep =
  /** The node may stop. */
  | { kind: "done"; reason: string }
  | { kind: "wait"; reason: string }
  /** The node leads, and this one is to lead in its place. */
  | { kind: "transfer"; to: string };

/**
 * Whether the cluster can spare a node now: holds a voter until enough others are ready to decide without it, and hands
 * its leadership to the lowest of them.
 */
export function decidePreStop({ nodeId, leader, members }: PreStopView): PreStopStep {
  const voters = members.filter(({ voter }) => voter);
  if (!voters.some((voter) => voter.nodeId === nodeId)) {
    return { kind: "done", reason: `${nodeId} has no vote: nothing hangs on it` };
  }
  const others = voters.filter((voter) => voter.nodeId !== nodeId);
  if (others.length === 0) return { kind: "done", reason: `${nodeId} is the only voter: nobody could take over` };
  const ready = others.flatMap((other) => (other.status === "ready" && other.nodeId !== null ? [other.nodeId] : []));
  // Of two voters none can be spared; when the other one is ready there is nothing more to wait for.
  const needed = Math.min(majorityOf(voters.length), others.length);
  if (ready.length < needed) {
    const up = others.filter(({ status }) => status === "ready" || status === "not-ready");
    if (up.length + 1 < majorityOf(voters.length)) {
      return { kind: "done", reason: "there is no majority any more that could be held together" };
    }
    if (up.every(({ stopping }) => stopping)) {
      return { kind: "done", reason: "every voter that is up is about to be stopped: the cluster as a whole goes" };
    }
    const missing = others
      .filter(({ status }) => status !== "ready")
      .map((other) => `${other.nodeId ?? "a member that has not started"} is ${other.status}`);
    const count = `${ready.length} of the ${others.length} other voters are ready, and ${needed} have to be`;
    return { kind: "wait", reason: `${count}: ${missing.sort(byNumber).join(", ")}` };
  }
  const [lowest] = ready.sort(byNumber);
  if (leader === null) return { kind: "wait", reason: "no leader is known" };
  if (leader === nodeId && lowest !== undefined) return { kind: "transfer", to: lowest };
  return { kind: "done", reason: `${leader} leads, and ${ready.join(", ")} go on without ${nodeId}` };
}

/** What the command line says. */
export interface PreStopOptions {
  config: readonly string[];
  /** Milliseconds. */
  timeout: number;
  /** Of the pod, in milliseconds. It decides in place of the timeout. */
  gracePeriod?: number;
}

/** A node that takes longer for an answer can't be held any more. */
const answerMilliseconds = 3_000;
/** Until a transfer has arrived. */
const transferMilliseconds = 15_000;
const pauseMilliseconds = 500;
/** The node forgets after 30 s that it is about to be stopped. */
const announceMilliseconds = 10_000;
/** Longer than an election: a node that has not been ready for so long holds no majority together. */
const unreadyMilliseconds = 15_000;

const membersAnswer = z.object({
  leader: z.string().nullable(),
  members: z.array(
    z.object({ node_id: z.string().nullable(), voter: z.boolean(), status: z.string(), stopping: z.boolean() }),
  ),
});

/**
 * Waits until the cluster can spare the node of this config, and hands its leadership over.
 * @throws ConfigError; CommandError when the time is over, with what it waited for
 */
export async function preStopCommand(
  { config: files, timeout, gracePeriod }: PreStopOptions,
  output: Output,
): Promise<void> {
  const { config } = await checkConfig({ file: files, environment: process.env });
  if (gracePeriod === undefined) return untilSpared(config, timeout, output);
  // Services send requests here until every machine has heard of the stop.
  const heard = delay(leastStopSeconds * 1_000);
  return untilSpared(config, timeoutWithin(gracePeriod, config), output).finally(() => heard);
}

/** What a grace period has room for beside the stop of the node itself, in milliseconds. */
export function timeoutWithin(gracePeriod: number, { api }: Pick<NodeConfig, "api">): number {
  const stop = parseDuration(api.drainTimeout) + stopPhasesSeconds * 1_000;
  return Math.max(gracePeriod - stop, leastStopSeconds * 1_000);
}

async function untilSpared(config: NodeConfig, timeout: number, output: Output): Promise<void> {
  const end = performance.now() + timeout;
  if (engineOfNode(config) !== "etcd" || config.node.role !== "member" || config.consensus.mode !== "managed") {
    output.out(`${config.node.id} has no vote in a cluster of its own: nothing to wait for`);
    return;
  }
  const asker = await NodeAsker.ofNode(config);
  const node = new OwnNode(config, asker, end);
  let said = "";
  const tell = (text: string): void => {
    if (text !== said) output.out(text);
    said = text;
  };
  const spared = await hold(node, end, tell).finally(() => asker.close());
  if (spared) return;
  throw new CommandError(
    `${config.node.id} could not be spared within ${timeout / 1000} s; it ${said.replace(/^waits: /, "waited: ")}`,
    exitCode.failure,
  );
}

/** @returns whether the node may stop; false where the time is over */
async function hold(node: OwnNode, end: number, tell: (text: string) => void): Promise<boolean> {
  const held = await node.unready();
  if (held !== undefined) {
    tell(`nothing to hold: ${held}`);
    return true;
  }
  let announced = -Infinity;
  let lastReady = performance.now();
  while (performance.now() < end) {
    if (performance.now() - announced > announceMilliseconds) {
      announced = performance.now();
      await node.announce();
    }
    const step = await node.nextStep();
    if (step === undefined) return false;
    if (step.kind === "done") {
      tell(step.reason);
      return true;
    }
    if (step.kind === "wait") {
      tell(`waits: ${step.reason}`);
      const unready = await node.unready();
      if (unready === undefined) lastReady = performance.now();
      else if (performance.now() - lastReady > unreadyMilliseconds) {
        tell(`nothing to hold: ${unready}`);
        return true;
      }
    } else {
      tell(`hands the leadership to ${step.to}`);
      const refused = await node.handOver(step.to);
      if (refused === undefined) continue;
      tell(`waits: the leadership was not handed to ${step.to}: ${refused}`);
    }
    await delay(Math.min(pauseMilliseconds, Math.max(0, end - performance.now())));
  }
  return false;
}

/** The node that is about to stop. */
class OwnNode {
  readonly #config: NodeConfig;
  readonly #asker: NodeAsker;
  readonly #end: number;

  constructor(config: NodeConfig, asker: NodeAsker, end: number) {
    this.#config = config;
    this.#asker = asker;
    this.#end = end;
  }

  /** Why there is nothing to hold; undefined for a node that is ready. */
  async unready(): Promise<string | undefined> {
    const answer = await this.#ask({ path: "/api/v1/ready" });
    if (typeof answer === "string") return answer;
    const { status, body } = answer;
    if (status === 200) return undefined;
    const reasons = Array.isArray(body["reasons"]) ? body["reasons"].map(String).join("; ") : `it answers ${status}`;
    return `${this.#config.node.id} is not ready: ${reasons}`;
  }

  /** Tells the others. What comes of it shows in their answers. */
  async announce(): Promise<void> {
    await this.#ask({ method: "POST", path: "/api/v1/cluster/announce-stop", peers: true });
  }

  /** Undefined where the time of the hook was over before there was an answer: that says nothing of the node. */
  async nextStep(): Promise<PreStopStep | undefined> {
    const { id: nodeId } = this.#config.node;
    const answer = await this.#ask({ path: "/api/v1/cluster/members", peers: true });
    // A node that has ended meanwhile can't be held; one that refuses the question can't be asked again either.
    if (typeof answer === "string") {
      if (performance.now() >= this.#end) return undefined;
      return { kind: "done", reason: `nothing to hold: ${nodeId} does not answer any more` };
    }
    if (answer.status === 503) return { kind: "wait", reason: detailOf(answer) };
    const read = membersAnswer.safeParse(answer.body);
    if (answer.status !== 200 || !read.success) {
      return { kind: "done", reason: `${nodeId} does not say who the members are: ${detailOf(answer)}` };
    }
    const members = read.data.members.map(({ node_id: nodeId, ...rest }) => ({ nodeId, ...rest }));
    return decidePreStop({ nodeId, leader: read.data.leader, members });
  }

  /** @returns why it was not done; undefined where it was */
  async handOver(to: string): Promise<string | undefined> {
    const path = "/api/v1/cluster/transfer-leadership";
    const question = { method: "POST", path, body: { target_node: to }, peers: true } as const;
    const answer = await this.#ask(question, transferMilliseconds);
    if (typeof answer === "string") return "there was no answer";
    return answer.status === 200 ? undefined : detailOf(answer);
  }

  /** @returns why there was no answer, where there was none */
  async #ask(question: Question, limitMilliseconds = answerMilliseconds): Promise<NodeAnswer | string> {
    const left = Math.max(1, Math.ceil(this.#end - performance.now()));
    const timeoutMilliseconds = Math.min(limitMilliseconds, left);
    try {
      return await askSelf(this.#asker, { ...question, timeoutMilliseconds });
    } catch (error) {
      if (error instanceof CommandError) return error.message;
      throw error;
    }
  }
}
