/**
 * The time limit of requests. One look a second over those that are in flight costs the hot path next to nothing, where
 * a timer for each request costs several microseconds and keeps what it holds alive.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { InFlight, type Place } from "../common/in-flight.ts";
import { onShutOut } from "./access/open-requests.ts";
import { ApiProblem } from "./problem.ts";

const lookMilliseconds = 1_000;

/** A request that is being answered. */
interface Timed {
  readonly reply: FastifyReply;
  /** When it came, as of `performance.now()`. */
  readonly begin: number;
}

export class Deadlines {
  readonly #limit: number;
  readonly #inFlight = new InFlight<Timed>();

  /** @param limitMilliseconds from a request's headers to its answer; exceeded by up to a second */
  constructor(app: FastifyInstance, limitMilliseconds: number) {
    this.#limit = limitMilliseconds;
    const timer = setInterval(
      () => {
        this.#look();
      },
      Math.min(lookMilliseconds, limitMilliseconds),
    );
    timer.unref();
    app.addHook("onClose", (_app, done) => {
      clearInterval(timer);
      done();
    });
  }

  /** @returns what {@link end} wants */
  begin(reply: FastifyReply): Place<Timed> {
    return this.#inFlight.add({ reply, begin: performance.now() });
  }

  end(place: Place<Timed>): void {
    this.#inFlight.remove(place);
  }

  #look(): void {
    const latest = performance.now() - this.#limit;
    for (let place = this.#inFlight.oldest; place !== undefined; place = this.#inFlight.oldest) {
      const { reply, begin } = place.item;
      if (begin > latest) return;
      this.#inFlight.remove(place);
      if (reply.sent) continue;
      const detail = `no answer within api.request_timeout (${this.#limit} ms); whether a change was made is not known`;
      void reply.send(new ApiProblem("deadline-exceeded", detail));
    }
  }
}

/**
 * Gives a request the `signal` that fastify means it to have. Fastify's own (5.12) follows the `close` of the incoming
 * message, which comes as soon as a body has been read; so a POST that waits would be told at once that nobody does.
 */
export function provideClientSignal(request: FastifyRequest, reply: FastifyReply): void {
  let signal: AbortSignal | undefined;
  Object.defineProperty(request, "signal", {
    get: () => {
      signal ??= signalOf(reply);
      return signal;
    },
  });
}

/** Aborts when the connection ends before the answer has, or with the refusal of a holder who is shut out meanwhile. */
function signalOf(reply: FastifyReply): AbortSignal {
  const { raw } = reply;
  const left = new AbortController();
  onShutOut(reply, (refusal) => {
    left.abort(refusal);
  });
  const look = (): void => {
    if (!raw.writableFinished) left.abort();
  };
  if (raw.closed) look();
  else raw.once("close", look);
  return left.signal;
}

/** Mean delay of the event loop, in milliseconds, above which the node counts as overloaded. */
const maximumDelay = 1_000;

/**
 * Answers 503 while the node can't keep up, so that what it has taken on is finished. Routes with `config.always` are
 * answered in any case.
 * @param delay how late the event loop is, in milliseconds
 */
export function registerPressure(app: FastifyInstance, delay: () => number): void {
  app.addHook("onRequest", (request, _reply, done) => {
    const accepted = delay() <= maximumDelay || request.routeOptions.config.always === true;
    if (accepted) done();
    else done(new ApiProblem("overloaded", "the node can't keep up; try again", { headers: { "retry-after": "2" } }));
  });
}
