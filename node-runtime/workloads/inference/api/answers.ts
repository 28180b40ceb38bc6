/** Backend calls with buffered responses, which the gateway reads or combines itself. */
import { ask, AskError, type WholeAnswer } from "../proxy/attempt.ts";
import { type BackendRequest, question } from "../proxy/backend-client.ts";
import type { Backend, BackendId } from "../types.ts";
import type { ApiParts } from "./index.ts";

export type AskingParts = Pick<ApiParts, "client" | "fleet" | "log">;

/** @returns undefined if the backend did not respond or returned a 5xx; the cause is logged */
export async function answerOf(
  { client, log }: AskingParts,
  backend: Backend,
  outgoing: BackendRequest,
  throughNode = false,
): Promise<WholeAnswer | undefined> {
  let cause: string;
  try {
    const answer = await ask(client, backend, outgoing, { throughNode });
    if (answer.status < 500) return answer;
    cause = `answered ${answer.status}: ${answer.body.toString().slice(0, 500)}`;
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    cause = error.message;
  }
  log.warn({ backend: backend.id, request: outgoing.requestId, cause }, "a request to a model server failed");
  return undefined;
}

/** Applies a change to each backend through its node, so that the node sees the change immediately. */
export function changeAll(
  parts: AskingParts,
  backends: readonly Backend[],
  outgoing: BackendRequest,
): Promise<{ id: BackendId; answer: WholeAnswer | undefined }[]> {
  return Promise.all(
    backends.map(async (backend) => {
      const answer = await answerOf(parts, backend, outgoing, true);
      if (backend.local) await parts.fleet.refresh(backend.name);
      return { id: backend.id, answer };
    }),
  );
}

/** @returns undefined if the backend gave no usable response */
export async function hasBlob(
  parts: AskingParts,
  backend: Backend,
  digest: string,
  requestId: string,
): Promise<boolean | undefined> {
  const answer = await answerOf(parts, backend, question("HEAD", `/api/blobs/${digest}`, requestId));
  return answer === undefined ? undefined : answer.status === 200;
}
