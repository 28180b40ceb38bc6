/** The node's fault tolerance subsystem. Every part can be reconfigured, enabled or disabled at runtime. */
import type { Change } from "@quorumkit/schema";
import { DisruptionBudget } from "../cluster/disruption-budget.ts";
import { Retrier } from "../common/retrier.ts";
import { slow, peerReportMilliseconds } from "./reconciler/plan/peers.ts";
import { ConfigAdapter, type StabilityFacts } from "./adaptation.ts";
import { Detection, detectionSettings, getDetectionSources } from "./detection/detection.ts";
import { SelfHealing } from "./reconciler/self-healing.ts";
import { FactsReader, isLoopSlow } from "./reconciler/state/health-facts.ts";
import { CheckpointFile } from "./learning.ts";
import { JobRunner } from "./job-runner.ts";
import { faultToleranceSettings, type FaultToleranceSettings } from "./settings.ts";
import { Overrides } from "./switch.ts";
import type { FaultToleranceSources, FaultToleranceContext } from "./types.ts";
import { PassiveMonitors } from "./monitors.ts";
import { Reporter, registerGauges } from "./reports.ts";
import { listJobs } from "./jobs.ts";
import { runInNode } from "./reconciler/actions/remediation-actions.ts";

export class FaultTolerance {
  readonly overrides = new Overrides();
  readonly monitors: PassiveMonitors;
  readonly detection: Detection;
  readonly retrier: Retrier;
  readonly budget: DisruptionBudget;
  readonly healing: SelfHealing;
  readonly adapter: ConfigAdapter;
  readonly #context: FaultToleranceContext;
  readonly #reporter: Reporter;
  readonly #checkpoint: CheckpointFile;
  readonly #runners: readonly JobRunner[];
  #settings: FaultToleranceSettings;
  /** The cluster's count at the previous adaptation round. */
  #nodeFailures = 0;
  #slowUntil = 0;
  #unsubscribe: (() => void) | undefined;

  /** Nothing runs until `start` is called. */
  constructor(sources: FaultToleranceSources) {
    sources.config.useOverlay(this.overrides);
    this.#settings = faultToleranceSettings(sources.config.current);
    const log = sources.log.child({ part: "fault-tolerance" });
    const context = { ...sources, log, settings: () => this.#settings, elapsed: () => performance.now() };
    this.#context = context;
    this.#checkpoint = new CheckpointFile(context.dataDirectory, context.now);

    this.monitors = new PassiveMonitors(context);
    const reporter = new Reporter(context, this.monitors.tracker);
    this.#reporter = reporter;
    this.detection = new Detection({ ...getDetectionSources(context), reporter });
    this.retrier = new Retrier({ limits: (kind) => this.#settings.retries[kind], onRetry: reporter.retry });
    this.budget = new DisruptionBudget(context);
    this.healing = new SelfHealing({
      ...context,
      reporter,
      budget: this.budget,
      detection: this.detection,
      facts: new FactsReader(context, this.detection),
      execute: (step, signal) => runInNode(context, step, signal),
    });
    this.adapter = new ConfigAdapter({ ...context, reporter, overrides: this.overrides });

    registerGauges(context, this);
    this.#runners = listJobs(this).map((job) => new JobRunner(job, log));
  }

  get settings(): FaultToleranceSettings {
    return this.#settings;
  }

  /** For the presence record. Health checks are too far apart to see every stall of the event loop. */
  reportProblems(): string[] {
    const now = performance.now();
    if (isLoopSlow(this.#context.loop.delay)) this.#slowUntil = now + 3 * peerReportMilliseconds;
    return [...new Set([...this.healing.problems, ...(now < this.#slowUntil ? [slow] : [])])].sort();
  }

  /** Requires an open store. Never rejects: if the checkpoint is unreadable, learning starts from scratch. */
  async start(): Promise<void> {
    const { config, log } = this.#context;
    await this.#restoreCheckpoint().catch((error: unknown) => {
      log.warn({ err: error }, "cannot read the learned fault tolerance state; learning starts from scratch");
    });
    this.#unsubscribe = config.subscribe((_config, changes) => {
      this.#applySettings(changes);
    });
    this.#applySettings([]);
  }

  /** Resolves after all background work has finished. */
  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    await Promise.all([this.healing.stop(), ...this.#runners.map((runner) => runner.close())]);
    if (this.#settings.enabled) {
      await this.saveCheckpoint().catch((error: unknown) => {
        this.#context.log.warn({ err: error }, "cannot save the learned fault tolerance state");
      });
    }
    this.detection.close();
  }

  /** Returns what has happened since the previous call. */
  takeStabilityFacts(): StabilityFacts {
    const failuresBefore = this.#nodeFailures;
    this.#nodeFailures = this.#context.engine()?.cluster?.stats().nodeFailures ?? 0;
    return {
      ...this.#reporter.takeCounts(),
      lowestScore: this.healing.takeLowest(),
      healingThreshold: this.#settings.healing.threshold,
      nodeFailures: this.#nodeFailures - failuresBefore,
      degraded: this.monitors.tracker.degraded,
    };
  }

  async saveCheckpoint(): Promise<void> {
    await this.#checkpoint.save({
      outcomes: Object.fromEntries(this.healing.outcomes.all()),
      performance: this.monitors.tracker.baseline,
      signals: this.detection.baselines(),
    });
  }

  async #restoreCheckpoint(): Promise<void> {
    const saved = await this.#checkpoint.read();
    if (saved === undefined) return;
    this.healing.outcomes.restore(saved.outcomes);
    this.monitors.tracker.restoreBaseline(saved.performance);
    this.detection.restoreBaselines(saved.signals);
  }

  #applySettings(changes: readonly Change[]): void {
    const { config } = this.#context;
    const wasEnabled = this.#settings.enabled;
    this.#settings = faultToleranceSettings(config.current);
    const { features, healing, enabled } = this.#settings;

    const detection = detectionSettings(config.current);
    this.detection.update(detection);
    if (!detection.enabled) {
      // Self-healing needs the signals even if prediction is disabled.
      this.detection.collector.update({ ...detection, enabled: features.self_healing });
      this.#reporter.clearConfidence();
    }

    for (const runner of this.#runners) runner.update(this.#settings, changes);
    if (features.self_healing) this.healing.start();
    else void this.healing.stop();

    // A feature that is off reports nothing.
    if (!features.self_healing || !healing.learning) this.healing.outcomes.clear();
    if (!features.self_healing || !healing.strategies.scaling) this.monitors.clearGateways();
    if (!features.redundancy) this.monitors.clearRedundancy();
    if (!features.performance_tracking) this.monitors.tracker.clear();

    if (wasEnabled !== enabled) this.#reporter.switched(enabled);
    // This comes last, because a changed overlay calls this method again.
    if (!features.config_adaptation && this.adapter.reset()) config.overlayChanged();
  }
}
