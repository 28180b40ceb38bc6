/** Sends the requests that change tasks to the owner. If it cannot be reached, this node serves them. */
import { setTimeout as delay } from "node:timers/promises";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { isForwarded, type RequestForwarder } from "../../request-forwarder.ts";
import { isOutdated, type Ownership } from "./ownership.ts";

/** This node cannot serve while one of an earlier release does, so a request waits for that one to return or to leave. */
const upgradeRetries = { count: 20, milliseconds: 250 };

/** Must be called before the first route is added. */
export function forwardToOwner(app: FastifyInstance, ownership: Ownership, forwarder: RequestForwarder): void {
  ownership.on("change", () => {
    forwarder.abandon();
  });
  const forward = async (request: FastifyRequest, reply: FastifyReply): Promise<boolean> => {
    for (let retries = 0; ownership.remote !== undefined; retries += 1) {
      const owner = ownership.remote;
      if (await forwarder.forward(request, reply, owner, isLongPoll(request))) return true;
      if (!isOutdated(owner) || retries === upgradeRetries.count || reply.raw.closed) break;
      await delay(upgradeRetries.milliseconds);
    }
    return false;
  };
  app.addHook("onRoute", (route) => {
    if (route.method !== "GET" && route.method !== "HEAD") route.config = { ...route.config, forwarded: true };
  });
  app.addHook("preHandler", (request, reply, done) => {
    const isLocal =
      ownership.remote === undefined || request.routeOptions.config.forwarded !== true || isForwarded(request);
    if (isLocal) {
      done();
      return;
    }
    forward(request, reply).then((isServed) => {
      if (!isServed) done();
    }, done);
  });
  // Forwarded long polls must not delay a draining node.
  app.addHook("preClose", (done) => {
    forwarder.abandon();
    done();
  });
}

/**
 * A long poll must outlast a change of the owner, because a Celery worker exits if one fails. It has almost always been idle.
 * If not, its lost claim expires, as it does if the client repeats the request.
 */
function isLongPoll({ routeOptions: { config }, body }: FastifyRequest): boolean {
  return (
    config.waits === true && (config.sigV4 === true || ((body as { wait_seconds?: number }).wait_seconds ?? 0) > 0)
  );
}
