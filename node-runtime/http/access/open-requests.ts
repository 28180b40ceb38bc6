/**
 * Requests that stay open for long, and end when their holder may no longer have them: after a change of the guard, or when
 * a credential or what it rests on comes to its end.
 */
import { isDeepStrictEqual } from "node:util";
import type { FastifyReply, FastifyRequest } from "fastify";
import { InFlight } from "../../common/in-flight.ts";
import { ApiProblem } from "../problem.ts";
import type { Guard } from "./guard.ts";
import { limitsOf } from "./holder-limits.ts";
import type { Holder } from "./keyring.ts";

const lookMilliseconds = 1_000;

/** Nothing says when a token is withdrawn elsewhere, so each open request is looked at this often. */
const checkMilliseconds = 10_000;

/** An event of an answer that is to end; it comes with the refusal. */
const shutOut = Symbol("shut out");

interface OpenRequest {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  /** When it is looked at again; milliseconds since the epoch. */
  checkAt: number;
  /** Its route has been told to end it, and has until then to do so. */
  told: boolean;
}

/** Called when a request must end: its access was revoked, or the node is shutting down. The route has a second to end it. */
export function onShutOut({ raw }: Pick<FastifyReply, "raw">, listener: (refusal: ApiProblem) => void): void {
  raw.once(shutOut, listener);
}

/** Tells a route that its open request has to end. */
export function shutOutWith({ raw }: Pick<FastifyReply, "raw">, refusal: ApiProblem): void {
  raw.emit(shutOut, refusal);
}

export class OpenRequests {
  readonly #guard: Guard;
  readonly #now: () => number;
  readonly #open = new InFlight<OpenRequest>();
  readonly #timer: NodeJS.Timeout;
  readonly #unsubscribe: () => void;

  constructor(guard: Guard, now: () => number) {
    this.#guard = guard;
    this.#now = now;
    this.#unsubscribe = guard.subscribe(() => {
      for (const open of this.#open.items) if (!open.told) this.#check(open);
    });
    this.#timer = setInterval(() => {
      this.#look();
    }, lookMilliseconds);
    this.#timer.unref();
  }

  /** @param expiresAt when the credential ends, where that is known; milliseconds since the epoch */
  follow(request: FastifyRequest, reply: FastifyReply, expiresAt: number | undefined): void {
    const checkAt = Math.min(expiresAt ?? Number.POSITIVE_INFINITY, this.#now() + checkMilliseconds);
    const place = this.#open.add({ request, reply, checkAt, told: false });
    reply.raw.once("close", () => {
      this.#open.remove(place);
    });
  }

  close(): void {
    this.#unsubscribe();
    clearInterval(this.#timer);
  }

  #look(): void {
    const now = this.#now();
    for (const open of this.#open.items) {
      if (open.checkAt > now) continue;
      if (open.told) open.reply.raw.destroy();
      else this.#check(open);
    }
  }

  #check(open: OpenRequest): void {
    const next = this.#now() + checkMilliseconds;
    open.checkAt = next;
    const stay = (holder: Holder | undefined): void => {
      open.checkAt = Math.min(next, holder?.expiresAt ?? next);
      // The route looked at them when it began.
      if (holder === undefined || isDeepStrictEqual(limitsOf(holder), open.request.holderLimits)) return;
      end(new ApiProblem("forbidden", `what ${holder.name} may ask for has changed; ask again`));
    };
    const end = (error: unknown): void => {
      // What can't be asked now has refused nothing.
      if (open.told || !(error instanceof ApiProblem) || error.statusCode >= 500) return;
      open.told = true;
      open.checkAt = this.#now() + lookMilliseconds;
      shutOutWith(open.reply, error);
    };
    try {
      const { access = "public", permission } = open.request.routeOptions.config;
      const holder = this.#guard.check(open.request, access, permission);
      if (holder instanceof Promise) holder.then(stay, end);
      else stay(holder);
    } catch (error) {
      end(error);
    }
  }
}
