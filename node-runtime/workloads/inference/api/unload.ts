/** `ollama stop` sends `keep_alive: 0` without a prompt. Such a request goes to every backend that has the model loaded. */
import { modelKey } from "../model-name.ts";
import type { BufferedResponse } from "../proxy/attempt.ts";
import type { ModelRequest } from "../proxy/request.ts";
import type { Backend, Fleet } from "../types.ts";
import { type BackendCallDeps, tryCallBackend } from "./backend-calls.ts";
import type { Fields } from "./body.ts";
import { inferenceProblem } from "../problems.ts";

export function isUnloadRequest({ keep_alive: keepAlive, prompt, messages }: Fields): boolean {
  if (keepAlive !== 0 && !(typeof keepAlive === "string" && /^0[a-z]*$/.test(keepAlive))) return false;
  return (prompt ?? "") === "" && (!Array.isArray(messages) || messages.length === 0);
}

export function findLoadedBackends(fleet: Fleet, model: string): Backend[] {
  return fleet
    .holders(model)
    .filter(({ models }) => models.some(({ name, loaded }) => loaded !== null && modelKey(name) === model));
}

/**
 * @returns the response of one of the backends
 * @throws ApiProblem if any backend failed to unload the model
 */
export async function unload(
  deps: BackendCallDeps,
  backends: readonly Backend[],
  { path, bodyFor }: ModelRequest,
  requestId: string,
): Promise<BufferedResponse> {
  // The model is left empty because nothing is run, so even a full backend accepts the request.
  const outgoing = { path, contentType: "application/json", accept: undefined, requestId, model: "" };
  const responses = await Promise.all(
    backends.map(async (backend) => {
      // The backend's node sees the effect immediately if it forwards the request.
      const response = await tryCallBackend(
        deps,
        backend,
        { method: "POST", ...outgoing, body: bodyFor(backend) },
        { throughNode: true },
      );
      if (backend.local) await deps.fleet.refresh(backend.name);
      return response;
    }),
  );
  const failed = backends.filter((_backend, index) => responses[index]?.status !== 200).map(({ id }) => id);
  const [response] = responses;
  if (response !== undefined && failed.length === 0) return response;
  throw inferenceProblem("backend-failed", `the model is still loaded on ${failed.join(", ")}; try again`);
}
