/** Request bodies that a route reads while they arrive. */
import type { IncomingMessage } from "node:http";
import type { FastifyInstance } from "fastify";
import { allowSlowBody } from "./error-handlers.ts";

/** Leaves the bodies of this scope's requests unread, whatever their type. */
export function acceptStreams(scope: FastifyInstance): void {
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser("*", (_request, _payload, done) => {
    done(null);
  });
}

/** The rest of a rejected body is read for this long, because a reset could make the client miss the response. */
const lingerMilliseconds = 10_000;

/** @param interrupted returns the error for a connection that closed or was idle before the body was complete */
export async function* readStreamedBody(
  raw: IncomingMessage,
  idleMilliseconds: number,
  interrupted: (cause: unknown) => Error,
): AsyncGenerator<Buffer, void> {
  allowSlowBody(raw);
  let isWaiting = true;
  const idle = setTimeout(() => {
    if (isWaiting) raw.destroy();
  }, idleMilliseconds);
  try {
    for await (const chunk of raw.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      isWaiting = false;
      yield chunk;
      isWaiting = true;
      idle.refresh();
    }
  } catch (cause) {
    throw interrupted(cause);
  } finally {
    clearTimeout(idle);
    if (!raw.readableEnded) {
      raw.resume();
      setTimeout(() => raw.complete || raw.destroy(), lingerMilliseconds).unref();
    }
  }
}
