/** Rejects clients' requests while the node is overloaded, so that accepted requests can finish and admins get through. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { ConnectionLimiter } from "../http/connection-limiter.ts";
import { type ApiProblem, retryLater } from "../http/problem.ts";
import { maximumDelay, OverloadDetector } from "../load/overload.ts";
import type { AppDeps } from "./deps.ts";

/** Must follow the request hooks, which authenticate the caller. */
export function registerLoadShedding(app: FastifyInstance, deps: AppDeps, connections: ConnectionLimiter): void {
  const { guard, loop, pressure } = deps;
  const detector = new OverloadDetector();
  loop.onSample((delay) => {
    detector.recordSample(delay, app.activeRequests.items.filter(isClientWork).length);
  });
  const checkLoad = (): ApiProblem | undefined => {
    const isOverloaded = pressure === undefined ? detector.isOverloaded : pressure() > maximumDelay;
    return isOverloaded ? retryLater("overloaded", "the node is overloaded; try again later", 2) : undefined;
  };
  const admitStatusRequest = async (request: FastifyRequest): Promise<void> => {
    if (request.credential === "join-token") return;
    detector.recordRequest();
    const rejection = connections.admitClient(request) ?? checkLoad();
    if (rejection !== undefined && !(await guard.permits(request, "admin"))) throw rejection;
  };
  app.addHook("onRequest", (request, _reply, done) => {
    const { capacity = "client" } = request.routeOptions.config;
    if (capacity === "client") detector.recordRequest();
    done(capacity === "client" ? checkLoad() : undefined);
  });
  // The signature of another node is verified only just before this hook.
  app.addHook("preHandler", (request, _reply, done) => {
    const { capacity } = request.routeOptions.config;
    if (capacity === "admin") connections.protect(request);
    if (capacity !== "status") {
      done();
      return;
    }
    admitStatusRequest(request).then(() => {
      connections.protect(request);
      done();
    }, done);
  });
}

/** A watch or a long poll that only waits for an event costs no CPU time. */
function isClientWork({ request }: FastifyReply): boolean {
  const { capacity, stream, endsOnRevocation } = request.routeOptions.config;
  return capacity === "client" && stream !== true && endsOnRevocation !== true;
}
