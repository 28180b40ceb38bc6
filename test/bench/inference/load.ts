/** Input and output of the load generator. */

export interface LoadRequest {
  /** Ports on 127.0.0.1, used round-robin. */
  ports: number[];
  stream: boolean;
  seconds: number;
  /** Unmeasured warm-up seconds before the run. */
  warm: number;
  /** `open`: a fixed request rate, regardless of responses. `closed`: a fixed number of clients, one request each at a time. */
  loop: { kind: "open"; rate: number } | { kind: "closed"; clients: number };
}

/** In milliseconds. */
export interface Quantiles {
  p50: number;
  p99: number;
  longest: number;
}

export interface LoadResult {
  sent: number;
  /** Complete responses with status 200. */
  answered: number;
  /** By status. */
  refused: Record<string, number>;
  /** The connection broke before a response arrived. */
  broken: number;
  /** Streams that ended with an error record instead of the normal end marker. */
  endedWithError: number;
  /** Responses that were truncated without an error. */
  cut: number;
  /** Still pending when the generator gave up. */
  unfinished: number;
  perSecond: number;
  /** Measured from the scheduled send time, so waiting for a connection counts. */
  latency: Quantiles;
  /** The same, to the first token. Streams only. */
  firstToken: Quantiles;
  /** From the model server's write to the client's read, per token. Streams only. */
  chunk: Quantiles;
  /** How far behind schedule requests were sent: the generator's own share of the latency. */
  late: Quantiles;
}
