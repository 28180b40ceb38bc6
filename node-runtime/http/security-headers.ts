/** Browser security headers. */
import type { FastifyInstance } from "fastify";
import helmet from "helmet";

/** The status page may use only this node's scripts, styles and API. */
const contentPolicy = {
  useDefaults: false,
  directives: {
    defaultSrc: ["'none'"],
    scriptSrc: ["'self'"],
    styleSrc: ["'self'"],
    imgSrc: ["'self'", "data:"],
    connectSrc: ["'self'"],
    baseUri: ["'none'"],
    formAction: ["'self'"],
    frameAncestors: ["'none'"],
  },
};

/** Applies to routes that are added afterwards. Fastify's helmet plugin would rebuild the headers for each request. */
export function registerSecurityHeaders(app: FastifyInstance, tls: boolean): void {
  const setHeaders = helmet({ contentSecurityPolicy: contentPolicy, strictTransportSecurity: tls });
  app.addHook("onRequest", (request, reply, done) => {
    if (request.routeOptions.config.bare !== true) setHeaders(request.raw, reply.raw, () => undefined);
    done();
  });
}
