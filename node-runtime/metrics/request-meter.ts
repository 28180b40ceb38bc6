/** Counts and times requests by route pattern. */
import { nodeMetrics } from "@quorumkit/schema";
import type { CounterSeries, TypedCounter, TypedHistogram, HistogramSeries, LabelOf, Metrics } from "./metrics.ts";

interface Series {
  readonly method: string;
  readonly status: number;
  readonly duration: HistogramSeries;
  readonly requests: CounterSeries;
}

export class RequestMeter {
  readonly #requests: TypedCounter<LabelOf<typeof nodeMetrics.requests>>;
  readonly #duration: TypedHistogram<LabelOf<typeof nodeMetrics.requestDuration>>;
  /** By route. */
  readonly #series = new Map<string, Series[]>();
  #inFlight = 0;

  constructor(metrics: Metrics) {
    this.#requests = metrics.counter(nodeMetrics.requests);
    this.#duration = metrics.histogram(nodeMetrics.requestDuration);
    metrics.gauge(nodeMetrics.requestsInFlight, (gauge) => {
      gauge.set(this.#inFlight);
    });
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  recordStart(): void {
    this.#inFlight += 1;
  }

  /** A request is no longer in flight: it has completed, was aborted, or has become a stream that is not awaited. */
  recordEnd(): void {
    this.#inFlight -= 1;
  }

  /**
   * @param route the route pattern, never the request path
   * @param milliseconds undefined for streams, whose duration does not reflect the node's latency
   */
  recordResponse(method: string, route: string, status: number, milliseconds: number | undefined): void {
    const known = this.#series.get(route) ?? [];
    let series = known.find((candidate) => candidate.status === status && candidate.method === method);
    if (series === undefined) {
      const labels = { method, route, status: String(status) };
      series = { method, status, duration: this.#duration.labels(labels), requests: this.#requests.labels(labels) };
      this.#series.set(route, [...known, series]);
    }
    series.requests.inc();
    if (milliseconds !== undefined) series.duration.observe(milliseconds / 1000);
  }
}
