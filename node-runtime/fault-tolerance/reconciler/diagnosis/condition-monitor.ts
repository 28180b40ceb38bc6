/** Monitors conditions inside the node, by running the diagnosis of `recover` on the leader's latest member poll. */
import type { Logger } from "pino";
import { nodeMetrics } from "@quorumkit/schema";
import type { Cluster } from "../../../cluster/cluster.ts";
import { Loop } from "../../../common/loop.ts";
import type { Metrics } from "../../../metrics/metrics.ts";
import { buildClusterFacts } from "../state/poll-facts.ts";
import { conditionNames, nameFinding } from "./conditions.ts";
import { diagnose, type Finding, type DiagnosisHistory, emptyHistory } from "./diagnosis.ts";

const intervalMilliseconds = 10_000;

interface ConditionMonitorOptions {
  nodeId: string;
  /** Undefined until the node has joined its cluster. */
  cluster: () => Cluster | undefined;
  /** consensus.quota; null on the embedded engine. */
  quotaBytes: () => number | null;
  metrics: Metrics;
  log: Pick<Logger, "warn" | "info">;
  now: () => number;
}

export class ConditionMonitor {
  readonly #options: ConditionMonitorOptions;
  #history: DiagnosisHistory = emptyHistory;
  #findings: readonly Finding[] = [];
  #loop: Loop | undefined;

  constructor(options: ConditionMonitorOptions) {
    this.#options = options;
    options.metrics.gauge(nodeMetrics.recoveryConditions, (gauge) => {
      const found = new Set(this.#findings.map(({ condition }) => condition));
      for (const condition of conditionNames) gauge.set({ condition }, found.has(condition) ? 1 : 0);
    });
  }

  /** The findings of the latest check, most severe first. */
  get findings(): readonly Finding[] {
    return this.#findings;
  }

  start(): void {
    const { log } = this.#options;
    this.#loop = new Loop({
      round: async () => {
        await this.round();
        return intervalMilliseconds;
      },
      onError: (error, consecutiveFailures) => {
        if (consecutiveFailures === 1) log.warn({ err: error }, "cannot check the recovery conditions");
      },
    });
  }

  async close(): Promise<void> {
    await this.#loop?.close();
    this.#findings = [];
  }

  async round(): Promise<void> {
    const { cluster: getCluster, nodeId, now, quotaBytes, log } = this.#options;
    const cluster = getCluster();
    if (cluster === undefined) return;
    const { leader } = cluster.raftStatus();
    // Followers see no more than the leader. Without a leader, every node reports.
    if (leader !== null && leader !== nodeId) {
      this.#history = emptyHistory;
      this.#findings = [];
      return;
    }
    const poll = cluster.engine === "embedded" ? undefined : await cluster.pollMembers();
    const facts = buildClusterFacts({ cluster, call: poll, nodeId, at: now(), quotaBytes: quotaBytes() });
    const { findings, memory } = diagnose(facts, this.#history);
    this.#history = memory;
    const before = new Set(this.#findings.map(nameFinding));
    for (const finding of findings) {
      if (before.has(nameFinding(finding))) continue;
      log.warn({ condition: finding.condition, node: finding.node, evidence: finding.evidence }, nameFinding(finding));
    }
    this.#findings = findings;
  }
}
