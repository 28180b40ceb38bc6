/** Counts and times requests, by the pattern of their route. */
import { nodeMetrics } from "@quorumkit/schema";
import type { HistogramOf, HistogramSeries, LabelOf, Metrics } from "./metrics.ts";

interface Series {
  readonly labels: Readonly<Record<"method" | "route" | "status", string>>;
  readonly status: number;
  readonly duration: HistogramSeries;
  /** Since the last scrape: counting in prom-client builds the name of the series each time. */
  requests: number;
}

export class RequestMeter {
  readonly #duration: HistogramOf<LabelOf<typeof nodeMetrics.requestDuration>>;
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

  /** Requests being answered now. */
  get inFlight(): number {
    return this.#inFlight;
  }

  started(): void {
    this.#inFlight += 1;
  }

  /** Ends the measurement of a request: answered, gone, or turned into a stream that is not waited for. */
  left(): void {
    this.#inFlight -= 1;
  }

  /**
   * @param route the pattern of the route, never the path of the request
   * @param milliseconds undefined for streams, whose length says nothing about the node
   */
  answered(method: string, route: string, status: number, milliseconds: number | undefined): void {
    const known = this.#series.get(route) ?? [];
    let series = known.find((one) => one.status === status && one.labels.method === method);
    if (series === undefined) {
      const labels = { method, route, status: String(status) };
      series = { labels, status, duration: this.#duration.labels(labels), requests: 0 };
      this.#series.set(route, [...known, series]);
    }
    series.requests += 1;
    if (milliseconds !== undefined) series.duration.observe(milliseconds / 1000);
  }
}
