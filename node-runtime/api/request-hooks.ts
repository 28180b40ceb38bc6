/** Hooks that run first for each request: they set the request ID header, record metrics, and admit or reject it. */
import { parseDuration } from "@quorumkit/schema";
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from "fastify";
import { allowSignedRequests, isSigned } from "../cluster/peer-auth/peer-authenticator.ts";
import { getRouteAccess, type Guard } from "../http/access/guard.ts";
import { getPrincipalLimits } from "../http/access/principal-limits.ts";
import type { Principal } from "../http/access/keyring.ts";
import { OpenRequests } from "../http/access/open-requests.ts";
import { type Quota, quotaExceeded, type Quotas } from "../http/access/quotas.ts";
import { ActiveRequests } from "../http/active-requests.ts";
import { ConnectionLimiter } from "../http/connection-limiter.ts";
import { Deadlines, provideClientSignal } from "../http/deadlines.ts";
import { ApiProblem, type ProblemCode } from "../http/problem.ts";
import { requestIdHeader } from "../http/request.ts";
import type { AppDeps } from "./deps.ts";

/** Admits a request: applies the rate limit of its address, authenticates it and charges its quota. */
class RequestAdmission {
  readonly #guard: Guard;
  readonly #quotas: Quotas;
  readonly #now: () => number;
  readonly #open: OpenRequests;

  constructor({ guard, quotas, now }: { guard: Guard; quotas: Quotas; now: () => number }, open: OpenRequests) {
    this.#open = open;
    this.#guard = guard;
    this.#quotas = quotas;
    this.#now = now;
  }

  /**
   * Returns undefined if the request is admitted immediately, so the hot path allocates no promise. @throws ApiProblem (or
   * rejects with it) if the request is denied; store errors if the quota cannot be counted
   */
  admit(request: FastifyRequest, reply: FastifyReply): Promise<void> | undefined {
    const { config } = request.routeOptions;
    this.#guard.requireAllowedHost(request);
    if (config.always !== true) this.#guard.limitAddress(request);
    // The peer authenticator verifies the signature once the body has arrived, before the route runs.
    if (config.peers === true && isSigned(request)) return undefined;
    // A path without a route needs no authorization.
    const principal = this.#guard.admit(request, config.access ?? "public", config.permission);
    return principal instanceof Promise
      ? principal.then((found) => this.#enter(found, request, reply))
      : this.#enter(principal, request, reply);
  }

  #enter(principal: Principal | undefined, request: FastifyRequest, reply: FastifyReply): Promise<void> | undefined {
    const { config } = request.routeOptions;
    if (config.stream === true || config.endsWithHolder === true) {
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

/** Adds the hook that every request passes through. This is the hot path: avoid promises and allocations. */
export function registerRequestHooks(app: FastifyInstance, deps: AppDeps): void {
  const { meter, load, state } = deps;
  const deadlines = new Deadlines(app, parseDuration(deps.config.current.api.requestTimeout));
  const connections = new ConnectionLimiter(deps.config.current.network.maxConcurrentConnections);
  const open = new OpenRequests(deps.guard, deps.now);
  const admission = new RequestAdmission(deps, open);
  const active = new ActiveRequests();
  app.decorate("activeRequests", active);
  app.decorateRequest("holder", null);
  app.decorateRequest("credential", null);
  app.decorateRequest("refusal", null);
  app.decorateRequest("audited", false);
  app.decorateRequest("deletion", null);
  app.decorateRequest("holderLimits", null);
  app.addHook("onClose", (_app, done) => {
    open.close();
    done();
  });
  app.addHook("onRoute", (route) => {
    prepareRoute(route, deps);
  });
  app.addHook("onError", (request, _reply, error, done) => {
    if (error instanceof ApiProblem && isCallerRejection(error)) request.refusal = error.code;
    done();
  });
  app.addHook("onRequest", (request, reply, done) => {
    void reply.header(requestIdHeader, request.id);
    const { config, url } = request.routeOptions;
    const stream = config.stream === true;
    const untimed = config.untimed === true;
    if (!stream) meter.recordStart();
    const deadline = stream || untimed ? undefined : deadlines.begin(reply);
    const entry = active.add(reply);
    reply.raw.on("close", () => {
      active.remove(entry);
      if (!stream) meter.recordEnd();
      if (deadline !== undefined) deadlines.end(deadline);
      // Unknown paths share one series, to bound the label cardinality.
      const route = url ?? "(unknown)";
      const { statusCode } = reply.raw;
      const elapsed = stream || untimed ? undefined : reply.elapsedTime;
      meter.recordResponse(request.method, route, statusCode, elapsed);
      if (config.saysNo !== true) load.recordResponse(statusCode, config.waits === true ? undefined : elapsed);
      deps.audit.recordResponse(request, route, config, statusCode);
    });
    let admitted: Promise<void> | undefined;
    try {
      connections.admit(request, reply);
      if (config.always !== true && !state.serving && url !== undefined) throw notServingProblem(deps);
      admitted = admission.admit(request, reply);
    } catch (error) {
      done(error as Error);
      return;
    }
    if (admitted === undefined) {
      done();
      return;
    }
    admitted.then(() => {
      done();
    }, done);
  });
}

/** Resolves the access requirements of a route once, at registration. */
function prepareRoute(route: RouteOptions, deps: AppDeps): void {
  const access = getRouteAccess(route.url, route.config?.access);
  const { waits, untimed } = route.config ?? {};
  // A model response in progress may finish. A request that only waits for an event ends with its credential.
  route.config = { ...route.config, access, endsWithHolder: waits === true && untimed !== true };
  if ([route.method].flat().includes("POST") && untimed !== true) {
    route.onRequest = [
      (request, reply, done) => {
        provideClientSignal(request, reply);
        done();
      },
      ...(route.onRequest === undefined ? [] : [route.onRequest].flat()),
    ];
  }
  if (route.config.peers === true) allowSignedRequests(route, deps.formation.gate);
}

/** Whether the caller was rejected rather than the request: bad or missing credentials, limits, or a foreign node. */
function isCallerRejection({ code, statusCode }: ApiProblem): boolean {
  return statusCode === 401 || statusCode === 403 || statusCode === 429 || foreignNodeCodes.has(code);
}

const foreignNodeCodes: ReadonlySet<string> = new Set<ProblemCode>(["clock-skew", "foreign-data", "node-id-taken"]);

function notServingProblem({ state }: AppDeps): ApiProblem {
  return new ApiProblem("not-ready", `the node is ${state.phase}: ${state.reasons.join("; ")}`, {
    headers: { "retry-after": "1" },
    members: { outcome: "not-applied" },
  });
}
