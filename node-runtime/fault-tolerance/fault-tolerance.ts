/** The node's fault tolerance subsystem. Every part can be reconfigured, enabled or disabled at runtime. */
import { setTimeout as delay } from "node:timers/promises";
import { parseDuration, quotaOf, type Change } from "@quorumkit/schema";
import type { Logger } from "pino";
import { DisruptionBudget } from "../cluster/disruption-budget.ts";
import { Retrier } from "../common/retrier.ts";
import { slow } from "./reconciler/plan/peers.ts";
import { adaptableOptions, ConfigAdapter, type StabilityFacts } from "./adaptation.ts";
import { Detection, detectionSettings } from "./detection/detection.ts";
import { getHeartbeats } from "./detection/suspicions.ts";
import { UsageMeter } from "./detection/usage.ts";
import { RemediationActions } from "./reconciler/actions/remediation-actions.ts";
import { SelfHealing } from "./reconciler/self-healing.ts";
import { FactsReader, isLoopSlow } from "./reconciler/state/health-facts.ts";
import type { HealingResult } from "./reconciler/types.ts";
import { CheckpointFile } from "./learning.ts";
import { pointInterval } from "./performance.ts";
import { DetectionReporter, createEventEmitter, faultToleranceMetrics, type EmitEvent } from "./reports.ts";
import { PeriodicTask } from "./periodic-task.ts";
import { faultToleranceSettings, type FaultToleranceSettings } from "./settings.ts";
import { Overrides } from "./switch.ts";
import type { FaultToleranceSources } from "./types.ts";
import { PassiveMonitors } from "./monitors.ts";

/** One window of a member's event loop monitor, and one heartbeat of its presence record. */
const peerReportMilliseconds = 9_000;

type TaskName = "healing" | "learning" | "redundancy" | "tracking" | "adaptation" | "checkpoint";

export class FaultTolerance {
  readonly retrier: Retrier;
  readonly overrides = new Overrides();
  readonly monitors: PassiveMonitors;
  readonly adapter: ConfigAdapter;
  readonly budget: DisruptionBudget;
  readonly healing: SelfHealing;
  readonly #sources: FaultToleranceSources;
  readonly #log: Logger;
  readonly #emit: EmitEvent;
  readonly #metrics: ReturnType<typeof faultToleranceMetrics>;
  readonly #reports: DetectionReporter;
  readonly #checkpoint: CheckpointFile;
  readonly #tasks: Readonly<Record<TaskName, PeriodicTask>>;
  readonly #detection: Detection;
  #settings: FaultToleranceSettings;
  /** Counted since the last adaptation round. */
  #attempts = 0;
  #nodeFailures = 0;
  #slowUntil = 0;
  #unsubscribe: (() => void) | undefined;

  /** Nothing runs until `start` is called. */
  constructor(sources: FaultToleranceSources) {
    this.#sources = sources;
    const { nodeId, config, metrics, now, cluster, engine, dataDirectory } = sources;
    const log = sources.log.child({ part: "fault-tolerance" });
    this.#log = log;
    config.useOverlay(this.overrides);
    this.#settings = faultToleranceSettings(config.current);
    const settings = (): FaultToleranceSettings => this.#settings;
    this.#checkpoint = new CheckpointFile(dataDirectory, now);
    this.#emit = createEventEmitter(nodeId, (event) => cluster()?.enqueueEvent(event), now);
    this.#detection = this.#createDetection();
    this.#reports = new DetectionReporter({ metrics, emit: this.#emit, log, view: () => this.#detection.view() });
    this.monitors = new PassiveMonitors(sources, settings, log);
    this.retrier = new Retrier({
      limits: (kind) => this.#settings.retries[kind],
      onRetry: (operation, outcome) => {
        this.#metrics.retries.inc({ operation, outcome });
      },
    });
    this.budget = new DisruptionBudget({ nodeId, now });
    this.healing = this.#createHealing();
    this.adapter = new ConfigAdapter({
      overrides: this.overrides,
      configured: () => config.configured,
      facts: () => this.#takeStabilityFacts(),
      onChange: () => {
        config.overlayChanged();
      },
      onAdapted: ({ name: option, before, after, reason }) => {
        this.#metrics.adaptations.inc({ option });
        this.#emit({ type: "config-adapted", option, before, after, reason });
      },
      log,
    });
    const usage = new UsageMeter(() => engine()?.pid());
    this.#metrics = faultToleranceMetrics(metrics, {
      engineNames: sources.engines.map(({ name }) => name),
      enabled: (feature) => this.#settings.features[feature],
      healthScore: () => this.healing.health?.score ?? null,
      successRate: () => this.monitors.tracker.successRate,
      redundancy: () => this.monitors.redundancy,
      wantedGateways: () => this.monitors.wantedGateways,
      effectiveValue: (name) => parseDuration(adaptableOptions[name].read(config.current.faultTolerance)) / 1_000,
      usage: () => usage.read(),
    });
    this.#tasks = this.#createTasks();
  }

  get settings(): FaultToleranceSettings {
    return this.#settings;
  }

  get detection(): Detection {
    return this.#detection;
  }

  /** For the presence record. Health checks are too far apart to see every stall of the event loop. */
  reportProblems(): string[] {
    const now = performance.now();
    if (isLoopSlow(this.#sources.loop.delay)) this.#slowUntil = now + 3 * peerReportMilliseconds;
    return [...new Set([...this.healing.problems, ...(now < this.#slowUntil ? [slow] : [])])].sort();
  }

  /** Requires an open store. Never rejects: if the checkpoint is unreadable, learning starts from scratch. */
  async start(): Promise<void> {
    const { config } = this.#sources;
    try {
      const saved = await this.#checkpoint.read();
      if (saved !== undefined) {
        this.healing.outcomes.restore(saved.outcomes);
        this.monitors.tracker.restoreBaseline(saved.performance);
        this.#detection.restoreBaselines(saved.signals);
      }
    } catch (error) {
      this.#log.warn({ err: error }, "cannot read the learned fault tolerance state; learning starts from scratch");
    }
    this.#unsubscribe = config.subscribe((_config, changes) => {
      this.#applySettings(changes);
    });
    this.#applySettings([]);
  }

  /** Resolves after all background work has finished. */
  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    const stopping = this.healing.stop();
    await Promise.all(Object.values(this.#tasks).map((round) => round.close()));
    await stopping;
    if (this.#settings.enabled) {
      await this.#save().catch((error: unknown) => {
        this.#log.warn({ err: error }, "cannot save the learned fault tolerance state");
      });
    }
    this.#detection.close();
  }

  #createDetection(): Detection {
    const { nodeId, load, loop, store, dataDirectory, now, engine, config, p2p } = this.#sources;
    const elapsed = (): number => performance.now();
    const latestPoll = () => engine()?.cluster?.latestPoll;
    return new Detection({
      signals: {
        nodeId,
        load,
        loop,
        store,
        dataDirectory,
        now,
        elapsed,
        latestPoll,
        enginePid: () => engine()?.pid(),
        plannedRestarts: () => engine()?.care?.plannedRestarts ?? 0,
        quotaBytes: () => (engine()?.care === undefined ? null : quotaOf(config.current)),
      },
      suspicion: {
        peers: () =>
          (engine()?.cluster?.nodes() ?? []).flatMap(({ nodeId: id, member, presence }) =>
            // Do not suspect nodes that are stopping or have not started yet.
            id === nodeId || presence?.stopping === true || (member?.started !== true && presence === null) ? [] : [id],
          ),
        heartbeats: () => getHeartbeats(latestPoll(), p2p.peersLoad()),
        elapsed,
      },
      onRound: (round, seconds) => {
        this.#reports.reportRound(round, seconds);
      },
      onOutcome: (outcome) => {
        this.#reports.reportOutcome(outcome);
      },
    });
  }

  #createHealing(): SelfHealing {
    const { nodeId, meter, now, store, cluster, engine } = this.#sources;
    const facts = new FactsReader({
      ...this.#sources,
      samples: () => this.#detection.collector.samples(),
      detection: () => this.#detection.view(),
    });
    return new SelfHealing({
      nodeId,
      meter,
      now,
      log: this.#log,
      budget: this.budget,
      facts,
      awaitPeers: async (signal) => {
        await delay(peerReportMilliseconds, undefined, { signal }).catch(() => undefined);
        return facts.readPeers();
      },
      actions: new RemediationActions(this.#sources),
      settings: () => this.#settings,
      elapsed: () => performance.now(),
      pollMembers: () =>
        cluster()?.pollMembers() ?? Promise.reject(new Error("the node has not joined its cluster yet")),
      budgetStore: () => {
        // If the node's own etcd is unresponsive, the budget is acquired through the other members.
        const care = engine()?.care;
        if (care?.probe().state === "silent") return care.openRemoteBudgetStore();
        const opened = store();
        return opened === undefined ? undefined : { store: opened, close: () => undefined };
      },
      onRefused: (reason) => {
        this.#metrics.refused.inc({ reason });
      },
      onResult: (result) => {
        this.#recordHealing(result);
      },
      averted: (signal) => {
        this.#detection.averted(signal);
      },
    });
  }

  #createTasks(): Readonly<Record<TaskName, PeriodicTask>> {
    const createTask = (label: string, round: (signal: AbortSignal) => Promise<void> | void) =>
      new PeriodicTask({
        round,
        onError: (error) => {
          this.#log.warn({ err: error }, `${label} failed and will be retried`);
        },
      });
    return {
      healing: createTask("the node health check", async (signal) => {
        await this.healing.round(signal);
        if (!signal.aborted && this.#settings.healing.strategies.scaling) this.monitors.countGateways();
      }),
      learning: createTask("learning from healing attempts", () => {
        this.healing.outcomes.learn();
      }),
      redundancy: createTask("the redundancy check", () => this.monitors.countCopies()),
      tracking: createTask("performance tracking", () => {
        this.monitors.track();
      }),
      adaptation: createTask("config adaptation", () => {
        this.adapter.round();
      }),
      checkpoint: createTask("saving the learned state", () => this.#save()),
    };
  }

  #applySettings(changes: readonly Change[]): void {
    const { config } = this.#sources;
    const before = this.#settings;
    const settings = faultToleranceSettings(config.current);
    this.#settings = settings;
    const { features, healing, enabled } = settings;
    const intervalIf = (wanted: boolean, interval: number): number | null => (wanted ? interval : null);
    const { learning, strategies } = healing;
    const detectionConfig = detectionSettings(config.current);
    this.#detection.update(detectionConfig);
    // Self-healing needs the signals even if prediction is disabled.
    if (!detectionConfig.enabled) {
      this.#detection.collector.update({ ...detectionConfig, enabled: features.self_healing });
      this.#reports.clear();
    }
    this.#tasks.healing.set(intervalIf(features.self_healing, healing.monitoringInterval));
    this.#tasks.learning.set(intervalIf(features.self_healing && learning, healing.learningInterval));
    this.#tasks.redundancy.set(intervalIf(features.redundancy, settings.redundancy.updateInterval));
    this.#tasks.tracking.set(intervalIf(features.performance_tracking, pointInterval(settings.trackingWindow)));
    this.#tasks.adaptation.set(intervalIf(features.config_adaptation, settings.adaptationInterval));
    this.#tasks.checkpoint.set(intervalIf(enabled, settings.checkpointInterval));
    if (!features.self_healing || !learning) this.healing.outcomes.clear();
    if (features.self_healing) this.healing.start();
    else void this.healing.stop();
    if (!features.self_healing || !strategies.scaling) this.monitors.clearGateways();
    if (!features.redundancy) this.monitors.clearRedundancy();
    else if (changes.length > 0) this.#tasks.redundancy.wake();
    if (!features.performance_tracking) this.monitors.tracker.clear();
    if (before.enabled !== enabled) {
      this.#log.warn({ enabled }, `fault tolerance was switched ${enabled ? "on" : "off"}`);
      this.#emit({ type: "fault-tolerance-switched", enabled });
    }
    if (!features.config_adaptation && this.adapter.reset()) config.overlayChanged();
  }

  #recordHealing(result: HealingResult): void {
    const { action, target, strategy, outcome, reason, detail, milliseconds } = result;
    this.#attempts += 1;
    this.#metrics.latency.observe({ target }, milliseconds / 1_000);
    if (this.#settings.features.performance_tracking) this.monitors.recordHealing(result);
    const fields = { action, target, strategy, because: reason, took_ms: milliseconds };
    if (outcome === "succeeded") this.#log.info(fields, `Healing attempt completed: ${detail}`);
    else this.#log.warn(fields, `Healing attempt failed: ${detail}`);
    this.#emit({ type: "healing", target, strategy, outcome, reason, took_ms: Math.round(milliseconds) });
  }

  #takeStabilityFacts(): StabilityFacts {
    const failures = this.#sources.engine()?.cluster?.stats().nodeFailures ?? 0;
    const facts = {
      lowestScore: this.healing.takeLowest(),
      healingThreshold: this.#settings.healing.threshold,
      healingAttempts: this.#attempts,
      nodeFailures: failures - this.#nodeFailures,
      predictions: this.#reports.takeRaised(),
      degraded: this.monitors.tracker.degraded,
    };
    this.#attempts = 0;
    this.#nodeFailures = failures;
    return facts;
  }

  async #save(): Promise<void> {
    await this.#checkpoint.save({
      outcomes: Object.fromEntries(this.healing.outcomes.all()),
      performance: this.monitors.tracker.baseline,
      signals: this.#detection.baselines(),
    });
  }
}
