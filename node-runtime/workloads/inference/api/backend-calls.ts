/** Backend calls with buffered responses, which the gateway reads or combines itself. */
import { callBackend, BackendRequestError, type BufferedResponse } from "../proxy/attempt.ts";
import { type BackendRequest, bodilessRequest } from "../proxy/backend-client.ts";
import { isDenied } from "../proxy/failure.ts";
import type { Backend } from "../types.ts";
import type { InferenceApiDeps } from "./index.ts";

export type BackendCallDeps = Pick<InferenceApiDeps, "client" | "fleet" | "log">;

/** @returns undefined if the backend did not respond, denied access or returned a 5xx; the cause is logged */
export async function tryCallBackend(
  { client, log }: BackendCallDeps,
  backend: Backend,
  outgoing: BackendRequest,
  { throughNode = false, timeoutMilliseconds }: { throughNode?: boolean; timeoutMilliseconds?: number } = {},
): Promise<BufferedResponse | undefined> {
  let cause: string;
  const limit = timeoutMilliseconds === undefined ? {} : { signal: AbortSignal.timeout(timeoutMilliseconds) };
  try {
    const response = await callBackend(client, backend, outgoing, { throughNode, ...limit });
    const { status, body } = response;
    if (status < 500 && !isDenied(status)) return response;
    // The body of a denial may quote the key.
    cause = `responded with ${status}${isDenied(status) ? "" : `: ${body.toString().slice(0, 500)}`}`;
  } catch (error) {
    if (!(error instanceof BackendRequestError) && limit.signal?.aborted !== true) throw error;
    cause = (error as Error).message;
  }
  log.warn({ backend: backend.id, request: outgoing.requestId, cause }, "a request to a model server failed");
  return undefined;
}

/** @returns undefined if the backend gave no usable response */
export async function hasBlob(
  deps: BackendCallDeps,
  backend: Backend,
  digest: string,
  requestId: string,
): Promise<boolean | undefined> {
  const response = await tryCallBackend(deps, backend, bodilessRequest("HEAD", `/api/blobs/${digest}`, requestId));
  return response === undefined ? undefined : response.status === 200;
}
