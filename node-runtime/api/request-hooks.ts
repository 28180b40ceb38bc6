/** Hooks that run first for each request: they set the request ID header, record metrics, and admit or reject it. */
import { parseDuration } from "@quorumkit/schema";
import type { FastifyInstance, RouteOptions } from "fastify";
import { allowSignedRequests } from "../cluster/peer-auth/peer-authenticator.ts";
import { getRouteAccess } from "../http/access/guard.ts";
import { OpenRequests } from "../http/access/open-requests.ts";
import { ActiveRequests } from "../http/active-requests.ts";
import { getRouteCapacity } from "../http/capacity.ts";
import type { ConnectionLimiter } from "../http/connection-limiter.ts";
import { Deadlines, provideClientSignal } from "../http/deadlines.ts";
import { ApiProblem, retryLater, type ProblemCode } from "../http/problem.ts";
import { requestIdHeader } from "../http/request.ts";
import { RequestAdmission } from "./request-admission.ts";
import type { AppDeps } from "./deps.ts";

/** Adds the hook that every request passes through. This is the hot path: avoid promises and allocations. */
export function registerRequestHooks(app: FastifyInstance, deps: AppDeps, connections: ConnectionLimiter): void {
  const { meter, load, state } = deps;
  const deadlines = new Deadlines(app, parseDuration(deps.config.current.api.requestTimeout));
  const open = new OpenRequests(deps.guard, deps.now);
  const admission = new RequestAdmission(deps, open, connections);
  const active = new ActiveRequests();
  app.decorate("activeRequests", active);
  app.decorateRequest("holder", null);
  app.decorateRequest("credential", null);
  app.decorateRequest("rejectionCode", null);
  app.decorateRequest("audited", false);
  app.decorateRequest("deletion", null);
  app.decorateRequest("holderLimits", null);
  app.addHook("onClose", (_app, done) => {
    open.close();
    done();
  });
  app.addHook("onRoute", (route) => {
    prepareRoute(route, deps);
    if (route.config?.sigV4 !== true) return;
    route.preValidation = [
      (request, reply) => admission.admitSigned(request, reply),
      ...[route.preValidation ?? []].flat(),
    ];
  });
  app.addHook("onError", (request, _reply, error, done) => {
    if (error instanceof ApiProblem && isCallerRejection(error)) request.rejectionCode = error.code;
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
      if (config.expects503 !== true) load.recordResponse(statusCode, config.waits === true ? undefined : elapsed);
      deps.audit.recordResponse(request, route, config, statusCode);
    });
    let admitted: Promise<void> | undefined;
    try {
      connections.admit(request, reply);
      if (config.always !== true && !state.serving && url !== undefined) {
        throw retryLater("not-ready", `the node is ${state.phase}: ${state.reasons.join("; ")}`);
      }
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
  const capacity = getRouteCapacity(route.url, { ...route.config, access });
  // A model response in progress may finish. A request that only waits for an event ends with its credential.
  route.config = { ...route.config, access, capacity, endsOnRevocation: waits === true && untimed !== true };
  if ([route.method].flat().includes("POST") && untimed !== true) {
    route.onRequest = [
      (request, reply, done) => {
        provideClientSignal(request, reply);
        done();
      },
      ...(route.onRequest === undefined ? [] : [route.onRequest].flat()),
    ];
  }
  if (route.config.peers === true) allowSignedRequests(route, deps.formation.authenticator);
}

/** Whether the caller was rejected rather than the request: bad or missing credentials, limits, or a foreign node. */
function isCallerRejection({ code, statusCode }: ApiProblem): boolean {
  return statusCode === 401 || statusCode === 403 || statusCode === 429 || foreignNodeCodes.has(code);
}

const foreignNodeCodes: ReadonlySet<string> = new Set<ProblemCode>(["clock-skew", "foreign-data", "node-id-taken"]);
