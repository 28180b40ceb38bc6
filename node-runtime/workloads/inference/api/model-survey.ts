/** Asks the backends which copies of a model they have now, because the fleet's view can be a health check old. */
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { parseTags } from "../fleet/health-checks.ts";
import { modelKey } from "../model-name.ts";
import { bodilessRequest } from "../proxy/backend-client.ts";
import type { Backend, ModelCopy } from "../types.ts";
import { type BackendCallDeps, tryCallBackend } from "./backend-calls.ts";

export interface Inventory {
  backend: Backend;
  /** If false, `models` are the last known ones. */
  reached: boolean;
  /** Includes superseded copies. */
  models: readonly ModelCopy[];
}

const timeoutMilliseconds = 5_000;

export function survey(deps: BackendCallDeps, backends: readonly Backend[], requestId: string): Promise<Inventory[]> {
  return Promise.all(
    backends.map(async (backend) => {
      const request = bodilessRequest("GET", "/api/tags", requestId);
      const response = backend.healthy
        ? await tryCallBackend(deps, backend, request, { timeoutMilliseconds })
        : undefined;
      const models = response?.status === 200 ? parseTags(parseJson(response.body.toString())) : undefined;
      if (models !== undefined) return { backend, reached: true, models };
      if (backend.local && backend.healthy) void deps.fleet.refresh(backend.name);
      return { backend, reached: false, models: [...backend.models, ...(backend.superseded ?? [])] };
    }),
  );
}

export function findCopies({ models }: Pick<Inventory, "models">, model: string): ModelCopy[] {
  const key = modelKey(model);
  return models.filter(({ name }) => modelKey(name) === key);
}
