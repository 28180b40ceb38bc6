/** A sample cluster for tests, and its series in promtool notation. */
import { jobs, nodeJobs, readClusterSpec, type SystemName } from "@quorumkit/schema";
import { type AlertInput, alertInputOf, createRuleContext, type RuleContext } from "../input.ts";
import { select } from "../promql.ts";

/** A series without its values: `up{cluster="orders",job="coordinator",instance="orders-1"}`. */
export type Series = string;

/** Series values in promtool notation: `0+1x10` starts at 0 and increases by 1 ten times. */
export type SeriesValues = Readonly<Record<Series, string>>;

/** A cluster named `orders` with all supporting services. */
export interface Sample {
  input: AlertInput;
  context: RuleContext;
  metrics: RuleContext["metrics"];
  /** The `job` label of its nodes. */
  job: string;
  /** A series of a node, by default of `orders-1`. */
  node: (metric: string, labels?: Readonly<Record<string, string>>) => Series;
  /** A series of a supporting service. */
  service: (job: keyof typeof jobs, metric: string, labels?: Readonly<Record<string, string>>) => Series;
}

/** Returns the alert input for a default spec, with overrides in file (snake_case) format. */
export function sampleInput(system: SystemName, wire: Readonly<Record<string, unknown>> = {}): AlertInput {
  const { value, errors } = readClusterSpec({ name: "orders", system, members: 3, ...wire });
  if (value === undefined) throw new Error(errors.map(({ message }) => message).join("\n"));
  return alertInputOf(value);
}

export function regionInput(mode: NonNullable<AlertInput["regions"]>["mode"]): AlertInput {
  return { ...sampleInput("coordinator"), regions: { mode, here: "west" } };
}

export function growingVolumesInput(): AlertInput {
  const storage = { growth_threshold: 70, scaling_factor: 1.5, min: "20Gi", max: "200Gi" };
  const autoscaling = { vertical: { mode: "recommend", storage } };
  return sampleInput("coordinator", { target: { kind: "kubernetes" }, autoscaling });
}

export function createSample(input: AlertInput): Sample {
  const context = createRuleContext(input);
  const job = nodeJobs[input.system];
  return {
    input,
    context,
    metrics: context.metrics,
    job,
    node: (metric, labels) => select(metric, { cluster: "orders", instance: "orders-1", job, ...labels }),
    service: (name, metric, labels) =>
      select(metric, { cluster: "orders", instance: jobs[name], job: jobs[name], ...labels }),
  };
}

/**
 * Returns a histogram with 60 observations per sample interval, all in one bucket.
 * @param of returns the series for a suffix (`_bucket`, `_count`) and extra labels
 */
export function histogram(
  of: (suffix: string, labels: Readonly<Record<string, string>>) => Series,
  { above, upTo, times }: { above: number; upTo: number; times: number },
): SeriesValues {
  const increasing = `0+60x${times}`;
  return {
    [of("_bucket", { le: String(above) })]: `0x${times}`,
    [of("_bucket", { le: String(upTo) })]: increasing,
    [of("_bucket", { le: "+Inf" })]: increasing,
    [of("_count", {})]: increasing,
  };
}
