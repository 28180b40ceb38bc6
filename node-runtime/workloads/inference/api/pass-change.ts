/** Streams a backend's response to a model change. The response ends once this node has seen the change. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { answerHeaders } from "../proxy/answer.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import { cutMessage, finalProblem } from "../proxy/failure.ts";
import { Passage } from "../proxy/passage.ts";
import { ollamaStyle } from "../proxy/style.ts";
import type { Backend, Fleet } from "../types.ts";
import type { ApiParts } from "./index.ts";

interface PassedChange {
  backend: Backend;
  outgoing: BackendRequest;
  request: FastifyRequest;
  reply: FastifyReply;
  /** Tagged name of the resulting model. */
  made?: string | undefined;
}

/** How long to wait for another node to announce the new model. Without a quorum it cannot. */
const announcementMilliseconds = 2_000;

export function passChange(parts: ApiParts, { backend, outgoing, request, reply, made }: PassedChange): void {
  const { client, fleet, log } = parts;
  // Otherwise it is a blob upload, which changes no model and has an empty response.
  const hasProgress = Buffer.isBuffer(outgoing.body);
  const passage = new Passage({
    ...{ client, backend, reply, passErrors: false, throughNode: hasProgress },
    headers: (contentType) =>
      answerHeaders(request.id, contentType, { backend, queueMilliseconds: 0, gatewayMilliseconds: 0 }),
    beforeEnd: async (status, tail) => {
      if (!hasProgress || status !== 200) return "";
      if (backend.local) await fleet.refresh(backend.name);
      const last = tail.trimEnd().split("\n").at(-1) ?? "";
      if (!last.startsWith('{"status":"success"'))
        return last.startsWith('{"error":') ? "" : cutAfter(tail, cutMessage);
      if (made !== undefined) await remember(parts, made, request);
      return "";
    },
    onFailure: (failure) => {
      const { cause } = failure;
      log.warn({ backend: backend.id, request: request.id, cause }, "a request to a model server failed");
      if (!reply.sent) reply.send(finalProblem(failure, backend, 1));
    },
    onCut: (raw, tail, message) => raw.end(cutAfter(tail, message)),
  });
  passage.start(outgoing);
}

function cutAfter(tail: string, message: string): string {
  return (tail === "" || tail.endsWith("\n") ? "" : "\n") + ollamaStyle.cutRecord(message);
}

/** Clears the tombstone of a new model. The model exists even if this fails; only its replication is affected. */
export async function remember(parts: ApiParts, model: string, request: FastifyRequest): Promise<void> {
  try {
    await parts.remember(model);
  } catch (error) {
    parts.log.warn({ err: error, model, request: request.id }, "it can't be written down that a model is wanted again");
  }
  await untilListed(parts.fleet, model);
}

/** `ollama run` requests a model immediately after pulling it. */
async function untilListed(fleet: Fleet, model: string): Promise<void> {
  if (fleet.holders(model).length > 0) return;
  const { promise, resolve } = Promise.withResolvers<undefined>();
  const timer = setTimeout(resolve, announcementMilliseconds, undefined);
  const unsubscribe = fleet.onChange(() => {
    if (fleet.holders(model).length > 0) resolve(undefined);
  });
  await promise;
  clearTimeout(timer);
  unsubscribe();
}
