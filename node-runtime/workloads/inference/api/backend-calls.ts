/** Backend calls with buffered responses, which the gateway reads or combines itself. */
import { callBackend, BackendRequestError, type BufferedResponse } from "../proxy/attempt.ts";
import { type BackendRequest, bodilessRequest } from "../proxy/backend-client.ts";
import type { Backend, BackendId } from "../types.ts";
import type { InferenceApiDeps } from "./index.ts";

export type BackendCallDeps = Pick<InferenceApiDeps, "client" | "fleet" | "log">;

/** @returns undefined if the backend did not respond or returned a 5xx; the cause is logged */
export async function tryCallBackend(
  { client, log }: BackendCallDeps,
  backend: Backend,
  outgoing: BackendRequest,
  throughNode = false,
): Promise<BufferedResponse | undefined> {
  let cause: string;
  try {
    const response = await callBackend(client, backend, outgoing, { throughNode });
    if (response.status < 500) return response;
    cause = `responded with ${response.status}: ${response.body.toString().slice(0, 500)}`;
  } catch (error) {
    if (!(error instanceof BackendRequestError)) throw error;
    cause = error.message;
  }
  log.warn({ backend: backend.id, request: outgoing.requestId, cause }, "a request to a model server failed");
  return undefined;
}

export interface ChangeOutcome {
  id: BackendId;
  /** Undefined if the backend failed. */
  answer: BufferedResponse | undefined;
}

/** Applies a change to a backend through its node, so that the node sees the change immediately. */
export async function applyTo(
  deps: BackendCallDeps,
  backend: Backend,
  outgoing: BackendRequest,
): Promise<ChangeOutcome> {
  const response = await tryCallBackend(deps, backend, outgoing, true);
  if (backend.local) await deps.fleet.refresh(backend.name);
  return { id: backend.id, answer: response };
}

export function applyToAll(
  deps: BackendCallDeps,
  backends: readonly Backend[],
  outgoing: BackendRequest,
): Promise<ChangeOutcome[]> {
  return Promise.all(backends.map((backend) => applyTo(deps, backend, outgoing)));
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
