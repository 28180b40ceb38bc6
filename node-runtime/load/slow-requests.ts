/** Recent slow requests: route, duration and status, without keys or bodies. */
import { parseDuration } from "@quorumkit/schema";
import type { FastifyInstance } from "fastify";
import { RingBuffer } from "../common/series.ts";
import type { LiveConfig } from "../config/live-config.ts";

interface SlowRequest {
  readonly at: Date;
  readonly method: string;
  /** The route pattern, never the path. */
  readonly route: string;
  readonly status: number;
  readonly milliseconds: number;
  /** Set if its trace is exported. */
  readonly traceId?: string | undefined;
}

const maxRetained = 200;

export class SlowRequestLog {
  readonly #ring = new RingBuffer<SlowRequest>(maxRetained);
  /** A change applies to requests that finish after it. */
  thresholdMilliseconds: number;

  constructor(thresholdMilliseconds: number) {
    this.thresholdMilliseconds = thresholdMilliseconds;
  }

  record(request: SlowRequest): void {
    if (request.milliseconds >= this.thresholdMilliseconds) this.#ring.push(request);
  }

  /** Newest first. */
  latest(limit: number): SlowRequest[] {
    return this.#ring.items().reverse().slice(0, limit);
  }
}

export function createSlowRequestLog(live: LiveConfig): SlowRequestLog {
  const threshold = (): number => parseDuration(live.current.monitoring.slowRequestTime);
  const slow = new SlowRequestLog(threshold());
  live.subscribe(() => {
    slow.thresholdMilliseconds = threshold();
  });
  return slow;
}

/** Measures all routes added to the app afterwards, except streams and long polls. */
export function trackSlowRequests(app: FastifyInstance, slow: SlowRequestLog): void {
  app.addHook("onResponse", (request, reply, done) => {
    const { config, url } = request.routeOptions;
    const milliseconds = reply.elapsedTime;
    const slowEnough = milliseconds >= slow.thresholdMilliseconds;
    if (slowEnough && url !== undefined && config.stream !== true && config.waits !== true) {
      const traceId = request.span?.sampled === true ? request.span.traceId : undefined;
      slow.record({
        at: new Date(),
        method: request.method,
        route: url,
        status: reply.statusCode,
        milliseconds,
        traceId,
      });
    }
    done();
  });
}
