/** A body above `api.body_limit` never reaches its handler. Unless that is recorded, the task runs again with a false cause. */
import { once } from "node:events";
import { errorCodes, type FastifyReply, type FastifyRequest } from "fastify";
import { isForwarded } from "../request-forwarder.ts";
import { resolveRequestedTypes } from "./allowed-types.ts";
import type { TaskComponents } from "./index.ts";
import { taskParams } from "./route-common.ts";
import type { TaskError } from "./task.ts";

type ErrorHook = (request: FastifyRequest, reply: FastifyReply, error: Error) => Promise<void>;

/** Returns the route's `onError` hook. */
export function recordOversizedReport(
  { service, reader, ownership, forwarder }: TaskComponents,
  reason: TaskError["reason"],
  subject: string,
): ErrorHook {
  return async (request, _reply, error) => {
    if (!(error instanceof errorCodes.FST_ERR_CTP_BODY_TOO_LARGE)) return;
    try {
      const sent = await peekToken(request);
      const ownerUrl = isForwarded(request) ? undefined : ownership.remote?.apiUrl;
      if (forwarder !== undefined && ownerUrl !== undefined) {
        // The owner may have an earlier release, which records only what it rejects itself.
        const start = sent === undefined ? "{" : `{"fencing_token":${sent},`;
        const body = Buffer.from(start.padEnd(request.routeOptions.bodyLimit + 1));
        await (await forwarder.send(request, ownerUrl, body, AbortSignal.timeout(5_000))).body.dump();
        return;
      }
      const { task, claim } = await reader.get(taskParams.parse(request.params).id);
      resolveRequestedTypes(request, [task.type]);
      // After an earlier claim, a report without a token may be from a stale worker.
      const token = sent ?? (task.endedClaim === null ? claim?.token : undefined);
      const message = `the worker's ${subject} exceeded api.body_limit`;
      if (token !== undefined) await service.recordRejectedReport(task.id, token, { reason, message });
    } catch (cause) {
      // The response is 413 in any case.
      request.log.debug({ err: cause }, "an oversized report was not recorded");
    }
  };
}

/** Returns the token if it is the body's first field. Fastify has not read a body whose Content-Length is too large. */
async function peekToken({ raw, headers }: FastifyRequest): Promise<number | undefined> {
  if (headers["content-length"] === undefined) return undefined;
  if (raw.readableLength === 0) await once(raw, "readable", { signal: AbortSignal.timeout(2_000) });
  const start = (raw.read() as Buffer | null)?.subarray(0, 200).toString() ?? "";
  const token = /^\s*\{\s*"fencing_token"\s*:\s*(\d+)\s*,/.exec(start)?.[1];
  return token === undefined ? undefined : Number(token);
}
