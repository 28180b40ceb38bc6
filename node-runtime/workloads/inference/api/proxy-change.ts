/** Streams a backend's response to a model change. The response ends once this node has seen the change. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { responseHeaders } from "../proxy/response.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import { interruptedMessage, finalProblem } from "../proxy/failure.ts";
import { Passthrough } from "../proxy/passthrough.ts";
import { ollamaStyle } from "../proxy/style.ts";
import type { Backend, Fleet } from "../types.ts";
import type { InferenceApiDeps } from "./index.ts";

interface ProxiedChange {
  backend: Backend;
  outgoing: BackendRequest;
  request: FastifyRequest;
  reply: FastifyReply;
  /** Tagged name of the resulting model. */
  made?: string | undefined;
}

/** How long to wait for another node to announce the new model. Without a quorum it cannot. */
const announcementTimeoutMilliseconds = 2_000;

export function proxyChange(deps: InferenceApiDeps, { backend, outgoing, request, reply, made }: ProxiedChange): void {
  const { client, fleet, log } = deps;
  // Otherwise it is a blob upload, which changes no model and has an empty response.
  const hasProgress = Buffer.isBuffer(outgoing.body);
  const passthrough = new Passthrough({
    ...{ client, backend, reply, passErrors: false, throughNode: hasProgress },
    headers: (contentType) =>
      responseHeaders(request.id, contentType, { backend, queueMilliseconds: 0, gatewayMilliseconds: 0 }),
    beforeEnd: async (status, tail) => {
      if (!hasProgress || status !== 200) return "";
      if (backend.local) await fleet.refresh(backend.name);
      const last = tail.trimEnd().split("\n").at(-1) ?? "";
      if (!last.startsWith('{"status":"success"'))
        return last.startsWith('{"error":') ? "" : errorRecordAfter(tail, interruptedMessage);
      if (made !== undefined) await confirmModel(deps, made, request);
      return "";
    },
    onFailure: (failure) => {
      const { cause } = failure;
      log.warn({ backend: backend.id, request: request.id, cause }, "a request to a model server failed");
      if (!reply.sent) reply.send(finalProblem(failure, backend, 1));
    },
    onInterrupted: (raw, tail, message) => raw.end(errorRecordAfter(tail, message)),
  });
  passthrough.start(outgoing);
}

function errorRecordAfter(tail: string, message: string): string {
  return (tail === "" || tail.endsWith("\n") ? "" : "\n") + ollamaStyle.errorRecord(message);
}

/** Clears the tombstone of a new model. The model exists even if this fails; only its replication is affected. */
export async function confirmModel(deps: InferenceApiDeps, model: string, request: FastifyRequest): Promise<void> {
  try {
    await deps.clearTombstone(model);
  } catch (error) {
    deps.log.warn(
      { err: error, model, request: request.id },
      "cannot remove the tombstone of a deleted model that was added again",
    );
  }
  await waitUntilListed(deps.fleet, model);
}

/** `ollama run` requests a model immediately after pulling it. */
async function waitUntilListed(fleet: Fleet, model: string): Promise<void> {
  if (fleet.holders(model).length > 0) return;
  const { promise, resolve } = Promise.withResolvers<undefined>();
  const timer = setTimeout(resolve, announcementTimeoutMilliseconds, undefined);
  const unsubscribe = fleet.onChange(() => {
    if (fleet.holders(model).length > 0) resolve(undefined);
  });
  await promise;
  clearTimeout(timer);
  unsubscribe();
}
