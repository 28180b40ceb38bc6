/**
 * Counters and histograms for prom-client's registry. Its own validate and hash the labels on every update, even after
 * `labels()`, which took 5% of a gateway's CPU time.
 */

type Labels = Readonly<Record<string, string>>;

interface Sample {
  metricName?: string;
  labels: Readonly<Record<string, string | number>>;
  value: number;
}

interface Family {
  name: string;
  help: string;
  labelNames: readonly string[];
}

interface Series {
  /** A series is exported from its first update on. */
  exported: boolean;
  samples: (name: string, labels: Labels) => Sample[];
}

const noLabels: Labels = {};

abstract class Instrument<Child extends Series> {
  readonly name: string;
  readonly #family: Family;
  readonly #create: () => Child;
  readonly #children = new Map<string, { labels: Labels; series: Child }>();
  abstract readonly type: string;
  /** Called before each scrape. */
  collect: (() => void | Promise<void>) | undefined;

  constructor(family: Family, create: () => Child) {
    this.name = family.name;
    this.#family = family;
    this.#create = create;
    if (family.labelNames.length === 0) this.zero(noLabels);
  }

  labels(labels: Labels): Child {
    let key = "";
    for (const name of this.#family.labelNames) key += `${labels[name]}\0`;
    let child = this.#children.get(key);
    if (child === undefined) {
      child = { labels: { ...labels }, series: this.#create() };
      this.#children.set(key, child);
    }
    return child.series;
  }

  zero(labels: Labels): void {
    this.labels(labels).exported = true;
  }

  /** The registry calls this on each scrape. */
  async get(): Promise<{ name: string; help: string; type: string; values: Sample[] }> {
    await this.collect?.();
    const { name, help } = this.#family;
    const values = [...this.#children.values()].flatMap(({ labels, series }) =>
      series.exported ? series.samples(name, labels) : [],
    );
    return { name, help, type: this.type, values };
  }
}

class Total implements Series {
  exported = false;
  #value = 0;

  inc(value = 1): void {
    if (value < 0 || value === Infinity) throw new RangeError(`cannot increase a counter by ${value}`);
    this.exported = true;
    this.#value += value;
  }

  samples(_name: string, labels: Labels): Sample[] {
    return [{ labels, value: this.#value }];
  }
}

export class Counter extends Instrument<Total> {
  readonly type = "counter";

  constructor(family: Family) {
    super(family, () => new Total());
  }

  inc(labelsOrValue?: Labels | number, value?: number): void {
    if (typeof labelsOrValue === "object") this.labels(labelsOrValue).inc(value);
    else this.labels(noLabels).inc(labelsOrValue);
  }
}

class Buckets implements Series {
  exported = false;
  readonly #bounds: readonly number[];
  /** Not cumulative. */
  readonly #counts: Float64Array;
  #sum = 0;

  /** @param bounds ascending; the last one is Infinity */
  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = new Float64Array(bounds.length);
  }

  observe(value: number): void {
    if (!Number.isFinite(value)) throw new RangeError(`cannot observe ${value}`);
    let index = 0;
    while (value > (this.#bounds[index] ?? Infinity)) index += 1;
    this.exported = true;
    this.#counts[index] = (this.#counts[index] ?? 0) + 1;
    this.#sum += value;
  }

  samples(name: string, labels: Labels): Sample[] {
    let count = 0;
    const buckets = this.#bounds.map((bound, index) => {
      count += this.#counts[index] ?? 0;
      const le = bound === Infinity ? "+Inf" : bound;
      return { metricName: `${name}_bucket`, labels: { le, ...labels }, value: count };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: this.#sum },
      { metricName: `${name}_count`, labels, value: count },
    ];
  }
}

export class Histogram extends Instrument<Buckets> {
  readonly type = "histogram";

  constructor(family: Family, buckets: readonly number[]) {
    const bounds = [...buckets, Infinity];
    super(family, () => new Buckets(bounds));
  }

  observe(labelsOrValue: Labels | number, value = Number.NaN): void {
    if (typeof labelsOrValue === "object") this.labels(labelsOrValue).observe(value);
    else this.labels(noLabels).observe(labelsOrValue);
  }
}
