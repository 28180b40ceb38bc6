/**
 * Request timeouts. One sweep per second over the in-flight requests is almost free on the hot path. A timer per request
 * would cost several microseconds and keep its references alive.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { InFlightList, type InFlightEntry } from "../common/in-flight.ts";
import { Loop } from "../common/loop.ts";
import { onTerminate, terminateRequest } from "./access/open-requests.ts";
import { ApiProblem } from "./problem.ts";

const sweepIntervalMs = 1_000;

interface TimedRequest {
  readonly reply: FastifyReply;
  /** The arrival time, from `performance.now()`. */
  readonly begin: number;
}

export class Deadlines {
  readonly #limit: number;
  readonly #inFlight = new InFlightList<TimedRequest>();

  /** @param limitMilliseconds time from request headers to response; may be exceeded by up to a second */
  constructor(app: FastifyInstance, limitMilliseconds: number) {
    this.#limit = limitMilliseconds;
    const loop = Loop.every(Math.min(sweepIntervalMs, limitMilliseconds), () => {
      this.#sweep();
    });
    app.addHook("onClose", (_app, done) => {
      void loop.close();
      done();
    });
  }

  /** @returns the entry to pass to {@link end} */
  begin(reply: FastifyReply): InFlightEntry<TimedRequest> {
    return this.#inFlight.add({ reply, begin: performance.now() });
  }

  end(entry: InFlightEntry<TimedRequest>): void {
    this.#inFlight.remove(entry);
  }

  #sweep(): void {
    const latest = performance.now() - this.#limit;
    for (let entry = this.#inFlight.oldest; entry !== undefined; entry = this.#inFlight.oldest) {
      const { reply, begin } = entry.item;
      if (begin > latest) return;
      this.#inFlight.remove(entry);
      if (reply.sent || reply.raw.headersSent) continue;
      const detail = `the request exceeded api.request_timeout (${this.#limit} ms); a write may or may not have been applied`;
      const problem = new ApiProblem("deadline-exceeded", detail);
      void reply.send(problem);
      terminateRequest(reply, problem);
    }
  }
}

/**
 * Replaces the request's `signal`. Fastify's own (5.12) follows the `close` event of the incoming message, which fires once
 * the body is read. A long-polling POST would therefore be aborted immediately.
 */
export function provideClientSignal(request: FastifyRequest, reply: FastifyReply): void {
  (request as RequestWithSignal)[clientSignal] = { reply, signal: undefined };
  Object.defineProperty(request, "signal", signalProperty);
}

const clientSignal = Symbol("clientSignal");

type RequestWithSignal = FastifyRequest & { [clientSignal]: { reply: FastifyReply; signal: AbortSignal | undefined } };

/** V8 allocates accessors in the old generation, so a getter for each request would keep the request alive until a full GC. */
const signalProperty = {
  get(this: RequestWithSignal): AbortSignal {
    const state = this[clientSignal];
    return (state.signal ??= createClientSignal(state.reply));
  },
};

/** Aborts if the connection closes before the response ends, or with the error if the request is terminated. */
export function createClientSignal(reply: FastifyReply): AbortSignal {
  const { raw } = reply;
  const controller = new AbortController();
  onTerminate(reply, (rejection) => {
    controller.abort(rejection);
  });
  const abortIfUnfinished = (): void => {
    if (!raw.writableFinished) controller.abort();
  };
  if (raw.closed) abortIfUnfinished();
  else raw.once("close", abortIfUnfinished);
  return controller.signal;
}
