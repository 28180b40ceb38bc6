/** The headers that keep a browser from misusing an answer. */
import type { FastifyInstance } from "fastify";
import helmet from "helmet";

/** The status page is one page of this node: its own scripts and styles, its own API, and nothing from elsewhere. */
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

/** For the routes that are added afterwards. Fastify's plug-in for helmet would build the headers anew for each request. */
export function registerSecurityHeaders(app: FastifyInstance, tls: boolean): void {
  const setHeaders = helmet({ contentSecurityPolicy: contentPolicy, strictTransportSecurity: tls });
  app.addHook("onRequest", (request, reply, done) => {
    if (request.routeOptions.config.bare !== true) setHeaders(request.raw, reply.raw, () => undefined);
    done();
  });
}
