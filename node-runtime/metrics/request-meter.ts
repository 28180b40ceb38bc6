/** Counts and times requests by route pattern. */
import { nodeMetrics } from "@quorumkit/schema";
import type { TypedHistogram, HistogramSeries, LabelOf, Metrics } from "./metrics.ts";

interface Series {
  readonly labels: Readonly<Record<"method" | "route" | "status", string>>;
  readonly status: number;
  readonly duration: HistogramSeries;
  /** Requests since the last scrape. Counted here because prom-client rebuilds the series name on every increment. */
  requests: number;
}

export class RequestMeter {
  readonly #duration: TypedHistogram<LabelOf<typeof nodeMetrics.requestDuration>>;
  /** By route. */
  readonly #series = new Map<string, Series[]>();
  #inFlight = 0;

  constructor(metrics: Metrics) {
    metrics.counter(nodeMetrics.requests, (counter) => {
      for (const series of [...this.#series.values()].flat()) {
        counter.inc(series.labels, series.requests);
        series.requests = 0;
      }
    });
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
    let series = known.find((candidate) => candidate.status === status && candidate.labels.method === method);
    if (series === undefined) {
      const labels = { method, route, status: String(status) };
      series = { labels, status, duration: this.#duration.labels(labels), requests: 0 };
      this.#series.set(route, [...known, series]);
    }
    series.requests += 1;
    if (milliseconds !== undefined) series.duration.observe(milliseconds / 1000);
  }
}
