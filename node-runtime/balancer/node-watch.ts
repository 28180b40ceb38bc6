/** Checks each node periodically and independently of the others. */
import { parseDuration } from "@quorumkit/schema";
import type { Logger } from "pino";
import { Loop } from "../common/loop.ts";
import type { BalancedNode, BalancerConfig } from "./config.ts";
import { decide, type Decision, type NodeState, type Observation, observe, unknownNode } from "./decide.ts";
import { NodeChecker, type NodeTls } from "./node-check.ts";

interface WatchOptions {
  config: BalancerConfig;
  tls: NodeTls;
  log: Logger;
  /** Called after each check. */
  onCheck: (node: string, outcome: Observation["outcome"]) => void;
  /** Called after each check that changes {@link NodeMonitor.routing}. */
  onChange: () => void;
  /** The monitor that this one replaces. Remaining nodes keep their state, so one late response does not mark them down. */
  after?: NodeWatch | undefined;
}

export class NodeWatch {
  readonly #options: WatchOptions;
  readonly #checker: NodeChecker;
  readonly #states = new Map<string, NodeState>();
  #loops: Loop[] = [];
  #decision: Decision = { ready: [], leader: null };

  constructor(options: WatchOptions) {
    this.#options = options;
    for (const node of options.config.nodes) {
      const state = options.after?.stateOf(node);
      if (state !== undefined) this.#states.set(node.id, state);
    }
    this.#decision = decide(options.config.nodes, this.#states);
    this.#checker = new NodeChecker(parseDuration(options.config.healthCheck.timeout), options.tls);
  }

  /** The routing derived from the latest checks. */
  get decision(): Decision {
    return this.#decision;
  }

  /** Returns undefined if the node is not monitored or its address has changed. */
  stateOf(node: BalancedNode): NodeState | undefined {
    const followed = this.#options.config.nodes.find(({ id }) => id === node.id);
    const same = followed?.host === node.host && followed.port === node.port && followed.secure === node.secure;
    return same ? this.#states.get(node.id) : undefined;
  }

  /** Checks every node once and then at every interval. */
  async start(): Promise<void> {
    const { nodes, healthCheck } = this.#options.config;
    const interval = parseDuration(healthCheck.interval);
    await Promise.all(nodes.map((node) => this.#check(node)));
    this.#loops = nodes.map(
      (node) =>
        new Loop({
          round: async () => {
            const begin = performance.now();
            await this.#check(node);
            return interval - (performance.now() - begin);
          },
          onError: (error) => {
            this.#options.log.error({ backend: node.id, err: error }, "a health check failed in itself");
          },
        }),
    );
  }

  /** Checks all nodes immediately, for example after a failed request. */
  wake(): void {
    for (const loop of this.#loops) loop.wake();
  }

  async close(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.close()));
    this.#checker.close();
  }

  async #check(node: BalancedNode): Promise<void> {
    const { config, log, onCheck, onChange } = this.#options;
    const observation = await this.#checker.check(node);
    onCheck(node.id, observation.outcome);
    const before = this.#states.get(node.id) ?? unknownNode;
    const after = observe(before, observation, config.healthCheck);
    this.#states.set(node.id, after);
    if (after.up !== before.up || !before.asked) {
      if (after.up) log.info({ backend: node.id }, "the node gets requests");
      else log.warn({ backend: node.id, reason: after.reason }, "the node gets no requests");
    }
    const decision = decide(config.nodes, this.#states);
    const previous = this.#decision;
    this.#decision = decision;
    if (decision.leader !== previous.leader) log.info({ leader: decision.leader }, "writes go to another node");
    if (!sameDecision(decision, previous)) onChange();
  }
}

function sameDecision(a: Decision, b: Decision): boolean {
  const textOf = ({ ready, leader }: Decision) =>
    JSON.stringify([leader, ready.map(({ id, address }) => [id, address])]);
  return textOf(a) === textOf(b);
}
