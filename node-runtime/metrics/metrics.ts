/**
 * Wraps prom-client so that only metrics declared in the registry can be emitted. No other runtime module imports
 * prom-client.
 */
import {
  genAiMetrics,
  type loadBalancerMetrics,
  type MetricDefinition,
  type nodeMetrics,
  type p2pMetrics,
  processMetrics,
  type workloadMetrics,
} from "@quorumkit/schema";
import { collectDefaultMetrics, Gauge, type Metric, Registry } from "prom-client";
import { Counter, Histogram } from "./instruments.ts";

export interface MetricFamily {
  name: string;
  help: string;
}

/** Keeps the families whose names are keys of `wanted`, and replaces their names and help with the mapped values. */
export function selectFamilies(text: string, wanted: ReadonlyMap<string, MetricFamily>): string {
  const kept: string[] = [];
  for (const line of text.split("\n")) {
    const [, comment = "", name = "", rest = ""] =
      /^(# (?:HELP|TYPE) )?([A-Za-z_:][A-Za-z0-9_:]*)(.*)$/.exec(line) ?? [];
    const [family, suffix] = findFamily(name, wanted);
    if (family === undefined) continue;
    const value = comment === "# HELP " ? ` ${family.help}` : rest;
    kept.push(`${comment}${family.name}${suffix}${value}`);
  }
  return kept.length === 0 ? "" : `${kept.join("\n")}\n`;
}

function findFamily(name: string, wanted: ReadonlyMap<string, MetricFamily>): [MetricFamily | undefined, string] {
  const family = wanted.get(name);
  if (family !== undefined) return [family, ""];
  const suffix = /_(?:bucket|sum|count)$/.exec(name)?.[0] ?? "";
  return [wanted.get(name.slice(0, name.length - suffix.length)), suffix];
}

// Types of the instruments. Callers must pass exactly the labels that a metric declares.

type Labels<Label extends string> = Readonly<Record<Label, string>>;

/** An argument list: the labels, if the metric has any, followed by `Rest`. */
type Series<Label extends string, Rest extends unknown[]> = [Label] extends [never]
  ? Rest
  : [labels: Labels<Label>, ...rest: Rest];

export interface CounterSeries {
  /** @param value default 1 */
  inc: (value?: number) => void;
}

export interface HistogramSeries {
  observe: (value: number) => void;
}

export interface TypedCounter<Label extends string> {
  /** Increments by 1 by default. Incrementing by 0 initializes the series. */
  inc: (...values: Series<Label, [value?: number]>) => void;
  labels: (labels: Labels<Label>) => CounterSeries;
}

export interface TypedGauge<Label extends string> {
  set: (...values: Series<Label, [value: number]>) => void;
  /** Removes all series. A gauge without labels becomes 0. */
  reset: () => void;
  remove: (...values: Series<Label, []>) => void;
}

export interface TypedHistogram<Label extends string> {
  observe: (...values: Series<Label, [value: number]>) => void;
  labels: (labels: Labels<Label>) => HistogramSeries;
  /** Initializes the series with zero counts. */
  zero: (labels: Labels<Label>) => void;
}

// Types for the registry's metrics that the runtime can emit.

type Workloads = typeof workloadMetrics;

/** The declarations in a group or a union of groups. */
type Members<Group> = Group extends unknown ? Group[keyof Group] : never;

/** A declaration from the registry. No other metric can be created. */
type RegisteredDefinition =
  | Members<typeof nodeMetrics | typeof p2pMetrics | typeof loadBalancerMetrics | typeof genAiMetrics>
  | { [Name in keyof Workloads]: Members<Workloads[Name]> }[keyof Workloads];

export type DefinitionOf<Type extends MetricDefinition["type"]> = Extract<RegisteredDefinition, { type: Type }>;

/** A metric's label names; `never` if it has no labels. */
export type LabelOf<Definition extends { labels: readonly string[] }> = Definition["labels"][number];

export type Unlabelled<Type extends MetricDefinition["type"]> = Extract<DefinitionOf<Type>, { labels: readonly [] }>;

/** Externally defined metric names, which get no system prefix. */
const unprefixedNames = new Set<string>(Object.values(genAiMetrics).map(({ name }) => name));

type Collect<Instrument> = (instrument: Instrument) => void | Promise<void>;

const processFamilies = new Map(Object.values(processMetrics).map(({ name, help }) => [name, { name, help }]));

/** Creates the instruments for the registry's metrics (each once) and renders them. */
export class Metrics {
  readonly #registry = new Registry();
  readonly #prefix: string;
  /** Process metrics are kept separately, because prom-client provides more than the registry declares. */
  #process: Registry | undefined;

  /** @param prefix the system's prefix, for example `coordinator_`; empty for the load balancer. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** Creates a counter. `collect` updates it on each scrape. */
  counter<Definition extends DefinitionOf<"counter">>(
    definition: Definition,
    collect?: Collect<TypedCounter<LabelOf<Definition>>>,
  ): TypedCounter<LabelOf<Definition>> {
    const counter = this.#register(new Counter(this.#describe(definition)));
    const instrument = counter as TypedCounter<string> as TypedCounter<LabelOf<Definition>>;
    if (collect !== undefined) counter.collect = () => collect(instrument);
    return instrument;
  }

  /** Creates a gauge. `collect` sets it on each scrape. */
  gauge<Definition extends DefinitionOf<"gauge">>(
    definition: Definition,
    collect?: Collect<TypedGauge<LabelOf<Definition>>>,
  ): TypedGauge<LabelOf<Definition>> {
    const gauge = new Gauge({
      ...this.#describe(definition),
      registers: [this.#registry],
      ...(collect === undefined ? {} : { collect: () => collect(instrument) }),
    });
    const instrument = gauge as TypedGauge<string> as TypedGauge<LabelOf<Definition>>;
    return instrument;
  }

  histogram<Definition extends DefinitionOf<"histogram">>(definition: Definition): TypedHistogram<LabelOf<Definition>> {
    const histogram = this.#register(new Histogram(this.#describe(definition), definition.buckets));
    return histogram as TypedHistogram<string> as TypedHistogram<LabelOf<Definition>>;
  }

  /** Enables the process metrics (CPU, memory, files, event loop, garbage collection). */
  collectProcess(): void {
    if (this.#process !== undefined) return;
    this.#process = new Registry();
    collectDefaultMetrics({ register: this.#process });
  }

  /** Renders all metrics in the Prometheus text format. */
  async text(): Promise<string> {
    const [own, process] = await Promise.all([this.#registry.metrics(), this.#process?.metrics() ?? ""]);
    return own + selectFamilies(process, processFamilies);
  }

  /** Renders the given metrics, skipping those that were not created. */
  async renderSelected(definitions: readonly RegisteredDefinition[]): Promise<string> {
    const names = definitions
      .map(({ name }) => this.#getFullName(name))
      .filter((name) => this.#registry.getSingleMetric(name) !== undefined);
    const texts = await Promise.all(names.map((name) => this.#registry.getSingleMetricAsString(name)));
    return texts.map((text) => `${text.trimEnd()}\n`).join("");
  }

  #getFullName(name: string): string {
    return unprefixedNames.has(name) ? name : `${this.#prefix}${name}`;
  }

  #describe({ name, help, labels }: RegisteredDefinition) {
    return { name: this.#getFullName(name), help, labelNames: [...labels] };
  }

  #register<Instrument extends Counter | Histogram>(instrument: Instrument): Instrument {
    // The registry needs only `name` and `get`, but its types accept only its own classes.
    this.#registry.registerMetric(instrument as object as Metric);
    return instrument;
  }
}

/** Shares one in-flight read between concurrent callers, because a scrape collects all gauges at once. */
export function oncePerScrape<Reading>(read: () => Promise<Reading>): () => Promise<Reading> {
  let running: Promise<Reading> | undefined;
  return () => {
    running ??= read().finally(() => {
      running = undefined;
    });
    return running;
  };
}
