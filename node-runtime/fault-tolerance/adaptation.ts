/** Config adaptation: periodically tunes the adaptable options, in memory only. */
import { formatDuration, type NodeConfig, nodeConfigSchema, parseDuration, rangeOf, schemaAt } from "@quorumkit/schema";
import type { Logger } from "pino";
import type { Overrides } from "./switch.ts";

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
  readonly read: (config: ToleranceConfig) => string;
  readonly write: (config: ToleranceConfig, value: string) => ToleranceConfig;
  /** The largest value that constraints with other options allow, in milliseconds. */
  readonly longest: (config: ToleranceConfig) => number;
  /** A change to any of these fault_tolerance options discards the tuned value. */
  readonly related: readonly string[];
}

type ToleranceConfig = NodeConfig["faultTolerance"];

/** Tuned values stay within this factor of the configured value. */
const maxFactor = 2;

export const adaptableOptions: Readonly<Record<AdaptableName, AdaptableOption>> = {
  health_check_interval: {
    path: ["faultTolerance", "healthCheckInterval"],
    whenUnstable: "shorter",
    read: (config) => config.healthCheckInterval,
    write: (config, healthCheckInterval) => ({ ...config, healthCheckInterval }),
    longest: () => Infinity,
    related: ["health_check_interval"],
  },
  prediction_interval: {
    path: ["faultTolerance", "predictiveDetection", "predictionInterval"],
    whenUnstable: "shorter",
    read: (config) => config.predictiveDetection.predictionInterval,
    write: (config, predictionInterval) => ({
      ...config,
      predictiveDetection: { ...config.predictiveDetection, predictionInterval },
    }),
    longest: (config) => parseDuration(config.selfHealing.healingInterval),
    related: ["predictive_detection.prediction_interval", "self_healing.healing_interval"],
  },
  monitoring_interval: {
    path: ["faultTolerance", "selfHealing", "monitoringInterval"],
    whenUnstable: "shorter",
    read: (config) => config.selfHealing.monitoringInterval,
    write: (config, monitoringInterval) => ({ ...config, selfHealing: { ...config.selfHealing, monitoringInterval } }),
    longest: (config) => parseDuration(config.selfHealing.healingInterval) / 3,
    related: ["self_healing.monitoring_interval", "self_healing.healing_interval"],
  },
  // Retries against struggling peers become less frequent.
  retry_delay: {
    path: ["faultTolerance", "retryDelay"],
    whenUnstable: "longer",
    read: (config) => config.retryDelay,
    write: (config, retryDelay) => ({ ...config, retryDelay }),
    longest: () => Infinity,
    related: ["retry_delay"],
  },
};

/** The range that an option may be tuned in, in milliseconds. Tuning starts from `configured`. */
interface AdaptationBounds {
  readonly configured: number;
  readonly shortest: number;
  readonly longest: number;
}

function adaptationBounds(config: Pick<NodeConfig, "faultTolerance">, name: AdaptableName): AdaptationBounds {
  const { path, read, longest } = adaptableOptions[name];
  const configured = parseDuration(read(config.faultTolerance));
  const schema = schemaAt(nodeConfigSchema, path);
  const range = schema === undefined ? undefined : rangeOf(schema);
  const max = range?.max === undefined ? Infinity : parseDuration(range.max);
  const min = range?.min === undefined ? 0 : parseDuration(range.min);
  return {
    configured,
    shortest: Math.max(min, configured / maxFactor),
    // If the configured value already violates a constraint, it is never increased.
    longest: Math.max(configured, Math.min(max, longest(config.faultTolerance), configured * maxFactor)),
  };
}

/** Formats a duration within the bounds, rounded to milliseconds, or to tenths of a second from 1 s. */
function formatWithinBounds(milliseconds: number, { shortest, longest }: AdaptationBounds): string {
  const rounded = milliseconds >= 1_000 ? Math.round(milliseconds / 100) * 100 : Math.round(milliseconds);
  return formatDuration(Math.min(Math.floor(longest), Math.max(Math.ceil(shortest), rounded)));
}

export function withAdapted(config: NodeConfig, values: ReadonlyMap<AdaptableName, string>): NodeConfig {
  let { faultTolerance } = config;
  for (const [name, value] of values) faultTolerance = adaptableOptions[name].write(faultTolerance, value);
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
  return adaptableNames.flatMap((name) => {
    const { read, whenUnstable } = adaptableOptions[name];
    const bounds = adaptationBounds(config, name);
    const before = adapted.get(name) ?? read(config.faultTolerance);
    const shorter = (whenUnstable === "shorter") === (state === "unstable");
    const now = parseDuration(before);
    const after = formatWithinBounds(shorter ? now / stepFactor : now * stepFactor, bounds);
    // Compare parsed values, because 60s and 1m are the same duration.
    return parseDuration(after) === now ? [] : [{ name, before, after, reason }];
  });
}

interface AdapterOptions {
  readonly overrides: Overrides;
  /** Returns the config without tuned values. */
  readonly configured: () => NodeConfig;
  /** Returns the stability data since the previous call. */
  readonly facts: () => StabilityFacts;
  /** Called after the effective values have changed. */
  readonly onChange: () => void;
  readonly onAdapted: (adaptation: Adaptation) => void;
  readonly log: Pick<Logger, "info">;
}

/** An option as the API returns it, with durations as strings. */
interface AdaptedOption {
  readonly option: AdaptableName;
  readonly configured: string;
  readonly effective: string;
  readonly shortest: string;
  readonly longest: string;
  readonly reason: string | null;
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

  round(): void {
    const { overrides, configured, facts, onChange, onAdapted, log } = this.#options;
    this.#stability = evaluateStability(facts());
    const adaptations = planAdaptations(configured(), overrides.adapted, this.#stability);
    if (adaptations.length === 0) return;
    for (const { name, after, reason } of adaptations) {
      overrides.adapt(name, after);
      this.#reasons.set(name, reason);
    }
    onChange();
    for (const adaptation of adaptations) {
      const { name, before, after, reason } = adaptation;
      log.info({ option: name, before, after, reason }, "config adapted");
      onAdapted(adaptation);
    }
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

  list(): readonly AdaptedOption[] {
    const { overrides, configured } = this.#options;
    const config = configured();
    return adaptableNames.map((option) => {
      const value = adaptableOptions[option].read(config.faultTolerance);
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
