/** Admits a request: applies the rate limits, authenticates it and charges its quota. */
import { setTimeout as delay } from "node:timers/promises";
import type { FastifyReply, FastifyRequest } from "fastify";
import { BucketTable, toRateLimitKey } from "../http/access/rate-limits.ts";
import { isSigned, type PeerAuthenticator } from "../cluster/peer-auth/peer-authenticator.ts";
import type { Guard } from "../http/access/guard.ts";
import { getPrincipalLimits } from "../http/access/principal-limits.ts";
import type { Principal } from "../http/access/keyring.ts";
import { OpenRequests } from "../http/access/open-requests.ts";
import { type Quota, quotaExceeded, type Quotas } from "../http/access/quotas.ts";
import { hasSigV4 } from "../http/access/sigv4.ts";
import { ConnectionLimiter } from "../http/connection-limiter.ts";
import { ApiProblem } from "../http/problem.ts";
import type { AppDeps } from "./deps.ts";

/** containerd waits 30 s for a response. */
const maxDelayMilliseconds = 20_000;

export class RequestAdmission {
  readonly #guard: Guard;
  readonly #peers: PeerAuthenticator;
  readonly #quotas: Quotas;
  readonly #now: () => number;
  readonly #open: OpenRequests;
  readonly #connections: ConnectionLimiter;
  /** Rejected requests to exempt routes, by address. Without it, these routes would allow unlimited guesses. */
  readonly #failures = new BucketTable({ perSecond: 1, burst: 1_000 });
  /** Signed requests that wait for their body, and whether each is exempt from rate limits. */
  readonly #unverified = new WeakMap<FastifyRequest, boolean>();

  constructor(
    { guard, formation, quotas, now }: Pick<AppDeps, "guard" | "formation" | "quotas" | "now">,
    open: OpenRequests,
    connections: ConnectionLimiter,
  ) {
    this.#connections = connections;
    this.#open = open;
    this.#guard = guard;
    this.#peers = formation.authenticator;
    this.#quotas = quotas;
    this.#now = now;
  }

  /**
   * Returns undefined if the request is admitted immediately, so the hot path allocates no promise.
   * @throws ApiProblem (or rejects with it) if the request is denied; store errors if the quota cannot be counted
   */
  admit(request: FastifyRequest, reply: FastifyReply): Promise<void> | undefined {
    this.#guard.requireAllowedHost(request);
    const { rateLimit, forwarded } = request.routeOptions.config;
    // The node that forwarded it has applied the rate limits.
    if (forwarded === true && this.#peers.acceptForwarded(request)) return this.#admit(request, reply, true);
    if (rateLimit === "delayed") return this.#admitWithDelay(request, reply);
    return this.#admit(request, reply, rateLimit === "exempt" && this.#mayBeExempt(request, reply));
  }

  /** Completes {@link admit} for a request with an AWS signature, once its body has arrived. */
  async admitSigned(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const isExempt = this.#unverified.get(request);
    if (isExempt !== undefined) await this.#admitPrincipal(request, reply, isExempt);
  }

  async #admitWithDelay(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const deadline = performance.now() + maxDelayMilliseconds;
    for (let attempt = 0; ; attempt += 1) {
      try {
        await this.#admit(request, reply, false);
        return;
      } catch (error) {
        const isLimited = error instanceof ApiProblem && error.code === "too-many-requests";
        if (!isLimited || reply.raw.closed || performance.now() > deadline) throw error;
      }
      this.#connections.hold(reply);
      await delay(50 + Math.random() * Math.min(1_000, 100 * 2 ** attempt));
    }
  }

  #mayBeExempt({ ip }: FastifyRequest, { raw }: FastifyReply): boolean {
    const failures = this.#failures.getBucket(toRateLimitKey(ip), this.#now());
    raw.once("close", () => {
      if (raw.statusCode >= 400 && raw.statusCode < 429) failures.take(this.#now());
    });
    return failures.wait(this.#now()) === 0;
  }

  #admit(request: FastifyRequest, reply: FastifyReply, isExempt: boolean): Promise<void> | undefined {
    const { config } = request.routeOptions;
    if (config.always !== true && !isExempt) this.#guard.limitAddress(request);
    // The peer authenticator verifies the signature once the body has arrived, before the route runs.
    if (config.peers === true && isSigned(request)) {
      this.#connections.admitLongLived(request, reply);
      return undefined;
    }
    if (!hasSigV4(request)) return this.#admitPrincipal(request, reply, isExempt);
    // The signature covers the body. Until it is verified, the request has no principal.
    this.#guard.requireClientNetwork(request);
    this.#unverified.set(request, isExempt);
    return undefined;
  }

  #admitPrincipal(request: FastifyRequest, reply: FastifyReply, isExempt: boolean): Promise<void> | undefined {
    const { config } = request.routeOptions;
    // A path without a route needs no authorization.
    const principal = this.#guard[isExempt ? "check" : "admit"](request, config.access ?? "public", config.permission);
    return principal instanceof Promise
      ? principal.then((found) => this.#enter(found, request, reply))
      : this.#enter(principal, request, reply);
  }

  #enter(principal: Principal | undefined, request: FastifyRequest, reply: FastifyReply): Promise<void> | undefined {
    const { config } = request.routeOptions;
    this.#connections.admitLongLived(request, reply);
    if (config.stream === true || config.endsOnRevocation === true) {
      this.#open.track(request, reply, principal?.expiresAt);
    }
    if (principal === undefined) return undefined;
    request.holderLimits = getPrincipalLimits(principal);
    const kind = config.quota;
    const limit = kind === undefined ? undefined : principal.quotas[kind];
    return kind === undefined || limit === undefined
      ? undefined
      : this.#chargeQuota({ key: principal.name, kind, limit }, reply);
  }

  #chargeQuota(quota: Quota, reply: FastifyReply): Promise<void> | undefined {
    const at = this.#now();
    const settle = (taken: boolean): void => {
      if (!taken) throw quotaExceeded(quota, this.#quotas.resetsAt(), this.#now());
      reply.raw.once("close", () => {
        if (reply.raw.statusCode >= 400) this.#quotas.refund(quota, at);
      });
    };
    const taken = this.#quotas.take(quota);
    if (taken instanceof Promise) return taken.then(settle);
    settle(taken);
    return undefined;
  }
}
