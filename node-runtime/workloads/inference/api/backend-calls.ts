/** Backend calls with buffered responses, which the gateway reads or combines itself. */
import { callBackend, BackendRequestError, type BufferedResponse } from "../proxy/attempt.ts";
import { type BackendRequest, bodilessRequest } from "../proxy/backend-client.ts";
import type { Backend } from "../types.ts";
import type { InferenceApiDeps } from "./index.ts";

export type BackendCallDeps = Pick<InferenceApiDeps, "client" | "fleet" | "log">;

/** @returns undefined if the backend did not respond or returned a 5xx; the cause is logged */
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
    if (response.status < 500) return response;
    cause = `responded with ${response.status}: ${response.body.toString().slice(0, 500)}`;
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
