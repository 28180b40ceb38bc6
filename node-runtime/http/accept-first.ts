/**
 * Node.js accepts one connection per iteration of its event loop. Under overload an iteration takes a second, so new
 * connections, those of probes included, would wait for minutes. While connections are arriving, this holds back new
 * requests, which keeps the iterations short until the kernel's queue is empty.
 */
import type { FastifyInstance } from "fastify";

/** A flood of connections must not starve the requests. */
const maxAccepts = 256;

export function acceptConnectionsFirst(app: FastifyInstance): void {
  const held: (() => void)[] = [];
  let accepted = 0;
  const releaseWhenQuiet = (before: number): void => {
    if (accepted > before && accepted < maxAccepts) {
      setImmediate(releaseWhenQuiet, accepted);
      return;
    }
    accepted = 0;
    for (const resume of held.splice(0)) resume();
  };
  app.server.on("connection", () => {
    if ((accepted += 1) === 1) setImmediate(releaseWhenQuiet, 0);
  });
  app.addHook("onRequest", (request, reply, done) => {
    if (accepted === 0 || request.routeOptions.config.always === true) {
      done();
      return;
    }
    held.push(() => {
      // A client that has given up needs no response.
      if (!reply.raw.closed) done();
    });
  });
}
