/** Monitors conditions inside the node, by running the diagnosis of `recover` on the leader's latest member poll. */
import type { Logger } from "pino";
import { nodeMetrics } from "@quorumkit/schema";
import { logFirstFailure, Loop } from "../../../common/loop.ts";
import type { FaultToleranceSources } from "../../types.ts";
import { buildClusterFacts } from "../state/poll-facts.ts";
import { conditionNames, nameFinding } from "./conditions.ts";
import { diagnose, type Finding, type Diagnosis } from "./diagnosis.ts";

const intervalMilliseconds = 10_000;

interface ConditionMonitorOptions extends Pick<FaultToleranceSources, "nodeId" | "cluster" | "metrics" | "now"> {
  /** consensus.quota; null on the embedded engine. */
  quotaBytes: () => number | null;
  log: Pick<Logger, "warn" | "info">;
}

export class ConditionMonitor {
  readonly #options: ConditionMonitorOptions;
  #diagnosis: Diagnosis | undefined;
  #loop: Loop | undefined;

  constructor(options: ConditionMonitorOptions) {
    this.#options = options;
    options.metrics.gauge(nodeMetrics.recoveryConditions, (gauge) => {
      const found = new Set(this.findings.map(({ condition }) => condition));
      for (const condition of conditionNames) gauge.set({ condition }, found.has(condition) ? 1 : 0);
    });
  }

  /** The findings of the latest check, most severe first. */
  get findings(): readonly Finding[] {
    return this.#diagnosis?.findings ?? [];
  }

  start(): void {
    this.#loop = new Loop({
      round: async () => {
        await this.round();
        return intervalMilliseconds;
      },
      onError: logFirstFailure(this.#options.log, "cannot check the recovery conditions"),
    });
  }

  async close(): Promise<void> {
    await this.#loop?.close();
    this.#diagnosis = undefined;
  }

  async round(): Promise<void> {
    const { cluster: getCluster, nodeId, now, quotaBytes, log } = this.#options;
    const cluster = getCluster();
    if (cluster === undefined) return;
    const { leader } = cluster.raftStatus();
    // Followers see no more than the leader. Without a leader, every node reports.
    if (leader !== null && leader !== nodeId) {
      this.#diagnosis = undefined;
      return;
    }
    const poll = cluster.engine === "embedded" ? undefined : await cluster.pollMembers();
    const facts = buildClusterFacts({ cluster, poll, nodeId, at: now(), quotaBytes: quotaBytes() });
    const before = new Set(this.findings.map(nameFinding));
    this.#diagnosis = diagnose(facts, this.#diagnosis);
    for (const finding of this.findings) {
      if (before.has(nameFinding(finding))) continue;
      log.warn({ condition: finding.condition, node: finding.node, evidence: finding.evidence }, nameFinding(finding));
    }
  }
}
