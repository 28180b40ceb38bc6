/** `ollama stop`: a request without a prompt and with `keep_alive: 0` is for every backend that has the model in memory. */
import { ApiProblem } from "../../../http/problem.ts";
import { modelKey } from "../model-name.ts";
import { ask, type WholeAnswer } from "../proxy/attempt.ts";
import type { ModelRequest } from "../proxy/request.ts";
import type { Backend, Fleet } from "../types.ts";
import type { Fields } from "./body.ts";
import type { ApiParts } from "./index.ts";

export function asksToUnload({ keep_alive: keepAlive, prompt, messages }: Fields): boolean {
  if (keepAlive !== 0 && !(typeof keepAlive === "string" && /^0[a-z]*$/.test(keepAlive))) return false;
  return (prompt ?? "") === "" && (!Array.isArray(messages) || messages.length === 0);
}

export function loadedOn(fleet: Fleet, model: string): Backend[] {
  return fleet
    .holders(model)
    .filter(({ models }) => models.some(({ name, loaded }) => loaded !== null && modelKey(name) === model));
}

/** @returns what one of them answered @throws ApiProblem where any didn't do it */
export async function unload(
  { client, fleet }: ApiParts,
  backends: readonly Backend[],
  { path, body, model }: ModelRequest,
  requestId: string,
): Promise<WholeAnswer> {
  const outgoing = {
    method: "POST",
    path,
    contentType: "application/json",
    accept: undefined,
    body,
    requestId,
    model,
  } as const;
  const answers = await Promise.all(backends.map((backend) => ask(client, backend, outgoing).catch(() => undefined)));
  await Promise.all(backends.filter(({ local }) => local).map(({ name }) => fleet.refresh(name)));
  const failed = backends.filter((_, index) => answers[index]?.status !== 200).map(({ id }) => id);
  const [answer] = answers;
  if (answer !== undefined && failed.length === 0) return answer;
  throw new ApiProblem("backend-failed", `the model is still loaded on ${failed.join(", ")}; ask again`);
}
