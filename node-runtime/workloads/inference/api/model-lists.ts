/** The routes that list the models of the entire cluster. */
import type { FastifyInstance, FastifyRequest } from "fastify";
import { sendJson } from "../../../http/send-json.ts";
import { type ModelFilter, getModelFilter, visibleModels } from "../access.ts";
import { listUsableModels } from "../aliases.ts";
import { modelKey, withoutLocalSuffix, withTag } from "../model-name.ts";
import { inferenceProblem } from "../problems.ts";
import { ollamaStyle, openAiStyle } from "../proxy/style.ts";
import type { Fleet, ModelCopy } from "../types.ts";
import type { InferenceApiDeps } from "./index.ts";
import { findCopies } from "./model-survey.ts";
import { handleOtherMethods, retryIfUnknown, routeOptions, unknownModel } from "./route-options.ts";

type Catalog = Pick<InferenceApiDeps, "fleet" | "settings">;

/** `target` is the model that an alias stands for. */
type ListedModel = ModelCopy & { target?: string };

/**
 * Returns the served build of each model and alias, most recently modified first, as Ollama does.
 * @param ollamaOnly omit the models that no Ollama has
 */
function listModels({ fleet, settings }: Catalog, mayUse: ModelFilter, ollamaOnly: boolean): ListedModel[] {
  const { aliases } = settings();
  const models: ListedModel[] = visibleModels(fleet, mayUse).filter(
    ({ name }) =>
      !aliases.has(modelKey(name)) && (!ollamaOnly || fleet.holders(name).some(({ api }) => api === "ollama")),
  );
  for (const alias of aliases.values()) {
    const [model] = listUsableModels(alias, { mayUse, ollamaOnly, oneBuild: false }, fleet);
    const copy = model === undefined ? undefined : fleet.served(model);
    if (copy !== undefined)
      models.push({ ...copy, target: copy.name, name: ollamaOnly ? withTag(alias.name) : alias.name });
  }
  return models.sort(
    (left, right) => Date.parse(right.modifiedAt) - Date.parse(left.modifiedAt) || (left.name < right.name ? -1 : 1),
  );
}

function listTags(catalog: Catalog, mayUse: ModelFilter): Record<string, unknown>[] {
  return listModels(catalog, mayUse, true).map(({ name, modifiedAt, sizeBytes, digest, details, extra }) => ({
    name,
    model: name,
    modified_at: modifiedAt,
    size: sizeBytes,
    digest,
    details,
    ...extra,
  }));
}

/** Lists each model that is loaded on any backend, using the copy that expires last. */
function listLoaded(fleet: Pick<Fleet, "list">, mayUse: ModelFilter): Record<string, unknown>[] {
  const entries = new Map<string, { copy: ModelCopy; loaded: NonNullable<ModelCopy["loaded"]> }>();
  for (const copy of fleet.list().flatMap(({ models }) => models)) {
    const { loaded } = copy;
    if (loaded === null || !mayUse(copy.name)) continue;
    const known = entries.get(modelKey(copy.name));
    if (known === undefined || Date.parse(known.loaded.expiresAt) < Date.parse(loaded.expiresAt)) {
      entries.set(modelKey(copy.name), { copy, loaded });
    }
  }
  return [...entries.values()]
    .sort((left, right) => Date.parse(right.loaded.expiresAt) - Date.parse(left.loaded.expiresAt))
    .map(({ copy: { name, digest, details }, loaded }) => ({
      name,
      model: name,
      size: loaded.sizeBytes,
      digest,
      details,
      expires_at: loaded.expiresAt,
      size_vram: loaded.sizeVramBytes,
      ...loaded.extra,
    }));
}

/** Lists the models in OpenAI's format, as Ollama does. */
function listOpenAi(catalog: Catalog, mayUse: ModelFilter): Record<string, unknown>[] {
  return listModels(catalog, mayUse, false).map(({ name, modifiedAt, target = name }) => ({
    id: name,
    object: "model",
    created: Math.floor(Date.parse(modifiedAt) / 1000) || 0,
    owned_by: getOwner(name),
    ...getServerFields(catalog.fleet, target),
  }));
}

/** Returns the fields that OpenAI-compatible servers add to a model. The lowest number applies, because it fits all of them. */
function getServerFields(fleet: Pick<Fleet, "holders">, model: string): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  const copies = fleet.holders(model).flatMap((holder) => (holder.api === "openai" ? findCopies(holder, model) : []));
  for (const [name, value] of copies.flatMap(({ extra }) => Object.entries(extra ?? {}))) {
    if (!(name in fields) || Number(value) < Number(fields[name])) fields[name] = value;
  }
  return fields;
}

/** Returns the lowest Ollama version among healthy backends, which clients can rely on; undefined if none is healthy. */
function lowestVersion(fleet: Pick<Fleet, "list">): string | undefined {
  const versions = fleet.list().flatMap(({ healthy, version }) => (healthy && version !== null ? [version] : []));
  return versions.sort((left, right) => left.localeCompare(right, "en", { numeric: true }))[0];
}

/** Returns the namespace, which is `library` for Ollama's own models. */
function getOwner(name: string): string {
  return name.split("/").at(-2) ?? "library";
}

export function ollamaListRoutes(app: FastifyInstance, deps: InferenceApiDeps): void {
  const { fleet } = deps;
  app.get(
    "/api/tags",
    routeOptions(ollamaStyle, "data:read", { summary: "List the models of the cluster" }),
    (request, reply) => sendJson(reply, { models: listTags(deps, getModelFilter(request.holderLimits)) }),
  );
  app.get("/api/ps", routeOptions(ollamaStyle, "data:read", { summary: "List the loaded models" }), (request, reply) =>
    sendJson(reply, { models: listLoaded(fleet, getModelFilter(request.holderLimits)) }),
  );
  const description = "The lowest version among the responding model servers, so all of them support its features.";
  app.get(
    "/api/version",
    routeOptions(ollamaStyle, "data:read", { summary: "Get the Ollama version", description }),
    (_request, reply) => {
      const version = lowestVersion(fleet);
      if (version !== undefined) return sendJson(reply, { version });
      throw inferenceProblem("no-backend", "no model server responds", { headers: { "retry-after": "5" } });
    },
  );
  for (const path of ["/api/tags", "/api/ps", "/api/version"]) handleOtherMethods(app, path, ["GET"]);
}

/** Anthropic's clients use the same paths as OpenAI's, and identify themselves with a header. */
function isAnthropic({ headers }: FastifyRequest): boolean {
  return headers["anthropic-version"] !== undefined;
}

function withAnthropicFields(model: Record<string, unknown>): Record<string, unknown> {
  const createdAt = new Date(Number(model["created"]) * 1000).toISOString();
  return { ...model, type: "model", display_name: model["id"], created_at: createdAt };
}

/** Adds the routes to the scope with the prefix `/v1`. */
export function openAiListRoutes(app: FastifyInstance, deps: InferenceApiDeps): void {
  const description = "If the request has the header `anthropic-version`, the response also has Anthropic's fields.";
  app.get(
    "/models",
    routeOptions(openAiStyle, "data:read", { summary: "List the models of the cluster", description }),
    (request, reply) => {
      const data = listOpenAi(deps, getModelFilter(request.holderLimits));
      if (!isAnthropic(request)) return sendJson(reply, { object: "list", data });
      const page = { has_more: false, first_id: data[0]?.["id"] ?? null, last_id: data.at(-1)?.["id"] ?? null };
      return sendJson(reply, { object: "list", data: data.map(withAnthropicFields), ...page });
    },
  );
  // Model names can contain slashes.
  app.get(
    "/models/*",
    routeOptions(openAiStyle, "data:read", { summary: "Describe a model", description }),
    async (request, reply) => {
      const name = (request.params as { "*": string })["*"];
      const mayUse = getModelFilter(request.holderLimits);
      const found = await retryIfUnknown(deps, () => {
        const model = modelKey(withoutLocalSuffix(name, deps.fleet));
        const listed = listOpenAi(deps, mayUse).find(({ id }) => modelKey(String(id)) === model);
        if (listed === undefined) throw unknownModel({ model, mayUse }, deps.fleet);
        // Ollama repeats the client's spelling.
        return { ...listed, id: name };
      });
      return sendJson(reply, isAnthropic(request) ? withAnthropicFields(found) : found);
    },
  );
  handleOtherMethods(app, "/models", ["GET"]);
  handleOtherMethods(app, "/models/*", ["GET"]);
}
