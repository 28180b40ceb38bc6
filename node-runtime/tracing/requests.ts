/** Starts a server span for each request of the API. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import { isSigned } from "../cluster/peer-auth/peer-authenticator.ts";
import { runInSpan, type Span, statusAttributes } from "../common/spans.ts";
import type { Tracer } from "./tracer.ts";

/** Must precede all hooks that can reject a request. */
export function traceRequests(app: FastifyInstance, tracer: Tracer, trustsClients: boolean): void {
  app.decorateRequest("span", undefined);
  app.addHook("onRequest", (request, reply, done) => {
    const { config } = request.routeOptions;
    const fromPeer = config.peers === true && isSigned(request);
    // An endless response would add spans to its trace for as long as the client listens.
    const span = config.stream === true ? undefined : startSpan(tracer, request, fromPeer, trustsClients);
    request.span = span;
    if (span !== undefined) {
      reply.raw.once("close", () => {
        const { headersSent, statusCode, writableFinished } = reply.raw;
        // The signature is verified after the span starts. A span that is never ended is not exported.
        if (fromPeer && !trustsClients && request.credential !== "join-token") return;
        span.end({
          ...(headersSent ? statusAttributes(statusCode, 500) : {}),
          ...(writableFinished ? {} : { "error.type": "connection_closed" }),
        });
      });
    }
    runInSpan(span, done);
  });
  // A body parser continues in the context of the connection.
  app.addHook("preValidation", (request, _reply, done) => {
    runInSpan(request.span, done);
  });
}

function startSpan(
  tracer: Tracer,
  request: FastifyRequest,
  fromPeer: boolean,
  trustsClients: boolean,
): Span | undefined {
  const { method, routeOptions } = request;
  const { config, url: route } = routeOptions;
  const name = route === undefined ? method : `${method} ${route}`;
  // The path and the query contain keys and names, so only the route is recorded.
  const attributes = {
    "http.request.method": method,
    "http.route": route,
    "url.scheme": "encrypted" in request.socket ? "https" : "http",
    "quorumkit.request_id": request.id,
  };
  const fromProxy = (): boolean => (request.ips?.length ?? 0) > 1;
  const trusted = trustsClients || fromPeer || fromProxy();
  const continued = trusted ? tracer.continueTrace(name, attributes, request.headers) : undefined;
  // Probes, and the polls of other nodes and regions, would outnumber the requests of clients.
  const isPoll = fromPeer || config.always === true || (config.access === "admin" && config.audited === false);
  return continued ?? (isPoll ? undefined : tracer.startTrace(name, attributes));
}
