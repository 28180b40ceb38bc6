/** Checks each node periodically and independently of the others. */
import { isDeepStrictEqual } from "node:util";
import { parseDuration } from "@quorumkit/schema";
import type { Logger } from "pino";
import { withTimeout } from "../common/phases.ts";
import { Loop } from "../common/loop.ts";
import type { BalancedNode, BalancerConfig } from "./config.ts";
import {
  computeRouting,
  type Routing,
  type NodeState,
  type CheckResult,
  applyCheck,
  applySlowCheck,
  isMostlySlow,
  initialNodeState,
} from "./routing.ts";
import { NodeChecker, timedOut, type NodeTls } from "./node-check.ts";

interface NodeMonitorOptions {
  config: BalancerConfig;
  tls: NodeTls;
  log: Logger;
  onCheck: (node: string, outcome: CheckResult["outcome"]) => void;
  /** Called after each check that changes {@link NodeMonitor.routing}. */
  onChange: () => void;
  /** The monitor that this one replaces. Remaining nodes keep their state, so one late response does not mark them down. */
  after?: NodeMonitor | undefined;
}

/** How much longer than health_check.timeout a node may take, and still count as slow instead of gone. */
const slowCheckMilliseconds = 4_000;

const overloadMilliseconds = 10_000;

export class NodeMonitor {
  readonly #options: NodeMonitorOptions;
  readonly #checker: NodeChecker;
  readonly #states = new Map<string, NodeState>();
  /** The nodes with a pending slow check. */
  readonly #slowChecks = new Set<string>();
  #isFailingOpen = false;
  #overloadedUntil = 0;
  #loops: Loop[] = [];
  #routing: Routing = { ready: [], leader: null };

  constructor(options: NodeMonitorOptions) {
    this.#options = options;
    for (const node of options.config.nodes) {
      const state = options.after?.getState(node);
      if (state !== undefined) this.#states.set(node.id, state);
    }
    this.#routing = computeRouting(options.config.nodes, this.#states);
    this.#checker = new NodeChecker(parseDuration(options.config.healthCheck.timeout), options.tls);
  }

  get routing(): Routing {
    return this.#routing;
  }

  passesCheck(id: string): boolean {
    return this.#states.get(id)?.up === true;
  }

  /** Returns undefined if the node is not monitored or its address has changed. */
  getState(node: BalancedNode): NodeState | undefined {
    const monitored = this.#options.config.nodes.find(({ id }) => id === node.id);
    const same = monitored?.host === node.host && monitored.port === node.port && monitored.secure === node.secure;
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
            const start = performance.now();
            await this.#check(node);
            return interval - (performance.now() - start);
          },
          onError: (error) => {
            this.#options.log.error({ backend: node.id, err: error }, "internal error in a health check");
          },
        }),
    );
  }

  /** Keeps slow nodes in the rotation for a while. Without them, the others would become slow in turn. */
  noteOverload(): void {
    this.#overloadedUntil = performance.now() + overloadMilliseconds;
  }

  /** Checks all nodes immediately, for example after a failed request. */
  wake(): void {
    for (const loop of this.#loops) loop.wake();
  }

  async close(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.close()));
    this.#slowChecks.clear();
    this.#checker.close();
  }

  async #check(node: BalancedNode): Promise<void> {
    const { config, log, onCheck } = this.#options;
    const result = await this.#request(node);
    onCheck(node.id, result.outcome);
    const before = this.#states.get(node.id) ?? initialNodeState;
    const after = applyCheck(before, result, config.healthCheck);
    this.#states.set(node.id, after);
    if (after.up !== before.up || !before.checked) {
      if (after.up) log.info({ backend: node.id }, "node added to the rotation");
      else log.warn({ backend: node.id, reason: after.reason }, "node removed from the rotation");
    }
    this.#updateRouting();
  }

  /**
   * One request to each node may outlast the timeout. Its response shows that the node is slow instead of gone, and its
   * connection stays open, which matters because an overloaded node is slowest to accept new ones.
   */
  async #request(node: BalancedNode): Promise<CheckResult> {
    if (this.#slowChecks.has(node.id)) return this.#checker.check(node);
    this.#slowChecks.add(node.id);
    const timeout = parseDuration(this.#options.config.healthCheck.timeout);
    const pending = this.#checker.check(node, timeout + slowCheckMilliseconds);
    try {
      const result = await withTimeout(pending, timeout);
      this.#slowChecks.delete(node.id);
      return result;
    } catch {
      void pending.then((result) => {
        if (!this.#slowChecks.delete(node.id)) return;
        this.#states.set(node.id, applySlowCheck(this.#states.get(node.id) ?? initialNodeState, result));
        this.#updateRouting();
      });
      return timedOut(timeout);
    }
  }

  #updateRouting(): void {
    const { config, log, onChange } = this.#options;
    if (isMostlySlow([...this.#states.values()])) this.noteOverload();
    const routing = computeRouting(config.nodes, this.#states, performance.now() < this.#overloadedUntil);
    const previous = this.#routing;
    this.#routing = routing;
    if (routing.leader !== previous.leader) log.info({ leader: routing.leader }, "leader changed; rerouting writes");
    const failing = routing.ready.filter(({ id }) => !this.passesCheck(id)).map(({ id }) => id);
    if (failing.length > 0 && !this.#isFailingOpen) {
      log.warn(
        { backends: failing },
        "routing to nodes that fail their health check, because too few others can take the load",
      );
    }
    this.#isFailingOpen = failing.length > 0;
    if (!isDeepStrictEqual(routing, previous)) onChange();
  }
}
