/** Config adaptation: periodically tunes the adaptable options, in memory only. */
import { valueAt } from "@quorumkit/schema/internal/kit/problems.ts";
import { formatDuration, type NodeConfig, nodeConfigSchema, parseDuration, rangeOf, schemaAt } from "@quorumkit/schema";
import type { Logger } from "pino";
import type { LiveConfig } from "../config/live-config.ts";
import type { Overrides } from "./switch.ts";
import type { Reporter } from "./reports.ts";

/** Options that may be tuned, within their ranges and their constraints with other options. */
export const adaptableNames = [
  "health_check_interval",
  "prediction_interval",
  "monitoring_interval",
  "retry_delay",
] as const;
export type AdaptableName = (typeof adaptableNames)[number];

interface AdaptableOption {
  /** Path in the schema. */
  readonly path: readonly [section: string, ...names: string[]];
  /** Direction of tuning if the node is unstable. If it is calm, the direction is reversed. */
  readonly whenUnstable: "shorter" | "longer";
  /** The largest value that constraints with other options allow, in milliseconds. */
  readonly longest?: (config: NodeConfig["faultTolerance"]) => number;
  /** A change to any of these fault_tolerance options discards the tuned value. */
  readonly related: readonly string[];
}

/** Tuned values stay within this factor of the configured value. */
const maxFactor = 2;

export const adaptableOptions: Readonly<Record<AdaptableName, AdaptableOption>> = {
  health_check_interval: {
    path: ["faultTolerance", "healthCheckInterval"],
    whenUnstable: "shorter",
    related: ["health_check_interval"],
  },
  prediction_interval: {
    path: ["faultTolerance", "predictiveDetection", "predictionInterval"],
    whenUnstable: "shorter",
    longest: (config) => parseDuration(config.selfHealing.healingInterval),
    related: ["predictive_detection.prediction_interval", "self_healing.healing_interval"],
  },
  monitoring_interval: {
    path: ["faultTolerance", "selfHealing", "monitoringInterval"],
    whenUnstable: "shorter",
    longest: (config) => parseDuration(config.selfHealing.healingInterval) / 3,
    related: ["self_healing.monitoring_interval", "self_healing.healing_interval"],
  },
  // Retries against struggling peers become less frequent.
  retry_delay: {
    path: ["faultTolerance", "retryDelay"],
    whenUnstable: "longer",
    related: ["retry_delay"],
  },
};

/** Returns the option's duration string. */
export function readOption(config: Pick<NodeConfig, "faultTolerance">, name: AdaptableName): string {
  return String(valueAt(config, adaptableOptions[name].path));
}

/** The range that an option may be tuned in, in milliseconds. Tuning starts from `configured`. */
interface AdaptationBounds {
  readonly configured: number;
  readonly shortest: number;
  readonly longest: number;
}

function adaptationBounds(config: Pick<NodeConfig, "faultTolerance">, name: AdaptableName): AdaptationBounds {
  const { path, longest } = adaptableOptions[name];
  const configured = parseDuration(readOption(config, name));
  const schema = schemaAt(nodeConfigSchema, path);
  const range = schema === undefined ? undefined : rangeOf(schema);
  const max = range?.max === undefined ? Infinity : parseDuration(range.max);
  const min = range?.min === undefined ? 0 : parseDuration(range.min);
  return {
    configured,
    shortest: Math.max(min, configured / maxFactor),
    // If the configured value already violates a constraint, it is never increased.
    longest: Math.max(configured, Math.min(max, longest?.(config.faultTolerance) ?? Infinity, configured * maxFactor)),
  };
}

/** Formats a duration within the bounds, rounded to milliseconds, or to tenths of a second from 1 s. */
function formatWithinBounds(milliseconds: number, { shortest, longest }: AdaptationBounds): string {
  const rounded = milliseconds >= 1_000 ? Math.round(milliseconds / 100) * 100 : Math.round(milliseconds);
  return formatDuration(Math.min(Math.floor(longest), Math.max(Math.ceil(shortest), rounded)));
}

export function withAdapted(config: NodeConfig, values: ReadonlyMap<AdaptableName, string>): NodeConfig {
  const value = (name: AdaptableName): string => values.get(name) ?? readOption(config, name);
  const { predictiveDetection, selfHealing } = config.faultTolerance;
  const faultTolerance = {
    ...config.faultTolerance,
    healthCheckInterval: value("health_check_interval"),
    predictiveDetection: { ...predictiveDetection, predictionInterval: value("prediction_interval") },
    selfHealing: { ...selfHealing, monitoringInterval: value("monitoring_interval") },
    retryDelay: value("retry_delay"),
  };
  return { ...config, faultTolerance };
}

/** The node's stability since the previous round. */
interface Stability {
  readonly state: "calm" | "unstable" | "unknown";
  /** A short explanation with numbers. */
  readonly reason: string;
}

export interface StabilityFacts {
  /** The lowest health score since the previous round; null if there was no measurement. */
  readonly lowestScore: number | null;
  readonly healingThreshold: number;
  readonly healingAttempts: number;
  readonly nodeFailures: number;
  readonly predictions: number;
  readonly degraded: boolean;
}

/** Below this score, the node never counts as calm. */
const calmScore = 0.9;

export function evaluateStability(facts: StabilityFacts): Stability {
  const problems = [
    facts.healingAttempts > 0 ? `${facts.healingAttempts} healing attempts` : "",
    facts.nodeFailures > 0 ? `${facts.nodeFailures} node failures` : "",
    facts.predictions > 0 ? `${facts.predictions} predicted failures` : "",
    facts.degraded ? "performance is degraded" : "",
    facts.lowestScore !== null && facts.lowestScore < facts.healingThreshold
      ? `health fell to ${facts.lowestScore.toFixed(2)}`
      : "",
  ].filter((text) => text !== "");
  if (problems.length > 0) return { state: "unstable", reason: problems.join(", ") };
  if (facts.lowestScore === null) return { state: "unknown", reason: "health was not measured" };
  if (facts.lowestScore < calmScore) {
    return { state: "unknown", reason: `the lowest health score was ${facts.lowestScore.toFixed(2)}` };
  }
  return { state: "calm", reason: `no problems, health at least ${facts.lowestScore.toFixed(2)}` };
}

export interface Adaptation {
  readonly name: AdaptableName;
  /** Duration strings. */
  readonly before: string;
  readonly after: string;
  readonly reason: string;
  /** Whether the change responds to a problem. Otherwise, it relaxes the option of a calm node. */
  readonly isUnstable: boolean;
}

/** Each round changes a value by this factor. */
const stepFactor = 1.25;

/** @param config the config without tuned values */
export function planAdaptations(
  config: Pick<NodeConfig, "faultTolerance">,
  adapted: ReadonlyMap<AdaptableName, string>,
  { state, reason }: Stability,
): Adaptation[] {
  if (state === "unknown") return [];
  const isUnstable = state === "unstable";
  return adaptableNames.flatMap((name) => {
    const { whenUnstable } = adaptableOptions[name];
    const bounds = adaptationBounds(config, name);
    const before = adapted.get(name) ?? readOption(config, name);
    const shorter = (whenUnstable === "shorter") === isUnstable;
    const now = parseDuration(before);
    const after = formatWithinBounds(shorter ? now / stepFactor : now * stepFactor, bounds);
    // Compare parsed values, because 60s and 1m are the same duration.
    return parseDuration(after) === now ? [] : [{ name, before, after, reason, isUnstable }];
  });
}

interface AdapterOptions {
  readonly overrides: Overrides;
  readonly config: Pick<LiveConfig, "configured" | "overlayChanged">;
  readonly reporter: Pick<Reporter, "adapted">;
  readonly log: Pick<Logger, "info">;
}

export class ConfigAdapter {
  readonly #options: AdapterOptions;
  readonly #reasons = new Map<AdaptableName, string>();
  #stability: Stability | null = null;

  constructor(options: AdapterOptions) {
    this.#options = options;
  }

  /** Result of the latest round; null before the first. */
  get stability(): Stability | null {
    return this.#stability;
  }

  round(facts: StabilityFacts): void {
    const { overrides, config, reporter } = this.#options;
    this.#stability = evaluateStability(facts);
    const adaptations = planAdaptations(config.configured, overrides.adapted, this.#stability);
    if (adaptations.length === 0) return;
    for (const { name, after, reason } of adaptations) {
      overrides.adapt(name, after);
      this.#reasons.set(name, reason);
    }
    config.overlayChanged();
    for (const adaptation of adaptations) reporter.adapted(adaptation);
  }

  /**
   * Restores the configured values.
   * @returns whether anything changed
   */
  reset(): boolean {
    const { overrides, log } = this.#options;
    this.#stability = null;
    this.#reasons.clear();
    if (overrides.adapted.size === 0) return false;
    log.info({ options: [...overrides.adapted.keys()] }, "config adaptation is off: the configured values apply again");
    overrides.clearAdapted();
    return true;
  }

  /** Returns the options as the API reports them, with durations as strings. */
  list() {
    const { overrides } = this.#options;
    const config = this.#options.config.configured;
    return adaptableNames.map((option) => {
      const value = readOption(config, option);
      const adapted = overrides.adapted.get(option);
      const { shortest, longest } = adaptationBounds(config, option);
      return {
        option,
        configured: value,
        effective: adapted ?? value,
        shortest: formatDuration(shortest),
        longest: formatDuration(longest),
        reason: adapted === undefined ? null : (this.#reasons.get(option) ?? null),
      };
    });
  }
}
