/**
 * Ends long-lived requests if their principal loses access: after a guard update, or when the credential or something it
 * depends on expires.
 */
import { isDeepStrictEqual } from "node:util";
import type { FastifyReply, FastifyRequest } from "fastify";
import { InFlightList } from "../../common/in-flight.ts";
import { Loop } from "../../common/loop.ts";
import { ApiProblem } from "../problem.ts";
import type { Guard } from "./guard.ts";
import { getPrincipalLimits } from "./principal-limits.ts";
import type { Principal } from "./keyring.ts";

const sweepIntervalMs = 1_000;

/** Token revocation at the issuer is not signaled, so each open request is rechecked at this interval. */
const recheckIntervalMs = 10_000;

/** Emitted on a response that must end. Its argument is the problem. */
const terminateEvent = Symbol("terminate");

interface OpenRequest {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  /** The time of the next check, in milliseconds since the epoch. */
  checkAt: number;
  /** The route was notified to end the request, and has until `checkAt` to do so. */
  notified: boolean;
}

/** Called when a request must end: its access was revoked, it timed out, or the node is stopping. The route has a second for it. */
export function onTerminate({ raw }: Pick<FastifyReply, "raw">, listener: (problem: ApiProblem) => void): void {
  raw.once(terminateEvent, listener);
}

export function terminateRequest({ raw }: Pick<FastifyReply, "raw">, problem: ApiProblem): void {
  raw.emit(terminateEvent, problem);
}

export class OpenRequests {
  readonly #guard: Guard;
  readonly #now: () => number;
  readonly #open = new InFlightList<OpenRequest>();
  readonly #loop: Loop;
  readonly #unsubscribe: () => void;

  constructor(guard: Guard, now: () => number) {
    this.#guard = guard;
    this.#now = now;
    this.#unsubscribe = guard.subscribe(() => {
      for (const open of this.#open.items) if (!open.notified) this.#check(open);
    });
    this.#loop = Loop.every(sweepIntervalMs, () => {
      this.#sweep();
    });
  }

  /** @param expiresAt when the credential expires, if known, in milliseconds since the epoch */
  track(request: FastifyRequest, reply: FastifyReply, expiresAt: number | undefined): void {
    const checkAt = Math.min(expiresAt ?? Number.POSITIVE_INFINITY, this.#now() + recheckIntervalMs);
    const entry = this.#open.add({ request, reply, checkAt, notified: false });
    reply.raw.once("close", () => {
      this.#open.remove(entry);
    });
  }

  close(): void {
    this.#unsubscribe();
    void this.#loop.close();
  }

  #sweep(): void {
    const now = this.#now();
    for (const open of this.#open.items) {
      if (open.checkAt > now) continue;
      if (open.notified) open.reply.raw.destroy();
      else this.#check(open);
    }
  }

  #check(open: OpenRequest): void {
    const next = this.#now() + recheckIntervalMs;
    open.checkAt = next;
    const keepOpen = (principal: Principal | undefined): void => {
      open.checkAt = Math.min(next, principal?.expiresAt ?? next);
      // The route checked the limits only when the request started.
      if (principal === undefined || isDeepStrictEqual(getPrincipalLimits(principal), open.request.holderLimits))
        return;
      end(new ApiProblem("forbidden", `the access limits of ${principal.name} have changed; retry the request`));
    };
    const end = (error: unknown): void => {
      // An unavailable provider does not count as a denial.
      if (open.notified || !(error instanceof ApiProblem) || error.statusCode >= 500) return;
      open.notified = true;
      open.checkAt = this.#now() + sweepIntervalMs;
      terminateRequest(open.reply, error);
    };
    try {
      const { access = "public", permission } = open.request.routeOptions.config;
      const principal = this.#guard.check(open.request, access, permission);
      if (principal instanceof Promise) principal.then(keepOpen, end);
      else keepOpen(principal);
    } catch (error) {
      end(error);
    }
  }
}
