/** The API of Ollama 0.9.6 (server/routes.go), and under `/v1` the subset of OpenAI's API that Ollama supports. */
import type { FastifyInstance } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";
import { sendJson } from "../../../http/send-json.ts";
import { type ModelFilter, getModelFilter, visibleModels } from "../access.ts";
import { modelKey } from "../model-name.ts";
import { responseHeaders } from "../proxy/response.ts";
import { ollamaStyle, openAiStyle } from "../proxy/style.ts";
import type { Fleet, ModelCopy } from "../types.ts";
import { blobRoutes } from "./blobs.ts";
import { acceptRawBodies } from "./body.ts";
import type { InferenceApiDeps } from "./index.ts";
import { ModelChanges } from "./model-changes.ts";
import { modelHandler, ollamaModelRoutes, openAiModelRoutes } from "./model-requests.ts";
import { registerApiHooks, handleOtherMethods, routeOptions, unknownModel } from "./route-options.ts";
import { inferenceProblem } from "../problems.ts";

// Model lists cover the entire cluster, in the formats of both APIs.

type Catalog = Pick<Fleet, "models" | "served">;

/** Lists the served build of each model, most recently modified first, as Ollama does. */
function listTags(fleet: Catalog, mayUse: ModelFilter): Record<string, unknown>[] {
  return visibleModels(fleet, mayUse)
    .sort(
      (left, right) => Date.parse(right.modifiedAt) - Date.parse(left.modifiedAt) || (left.name < right.name ? -1 : 1),
    )
    .map(({ name, modifiedAt, sizeBytes, digest, details }) => ({
      name,
      model: name,
      modified_at: modifiedAt,
      size: sizeBytes,
      digest,
      details,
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
    }));
}

/** Lists the models in OpenAI's format, as Ollama does. */
function listOpenAi(fleet: Catalog, mayUse: ModelFilter): Record<string, unknown>[] {
  return listTags(fleet, mayUse).map(({ name, modified_at: modifiedAt }) => ({
    id: name,
    object: "model",
    created: Math.floor(Date.parse(String(modifiedAt)) / 1000) || 0,
    owned_by: getOwner(String(name)),
  }));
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

export function ollamaRoutes(deps: InferenceApiDeps) {
  return async (app: FastifyInstance): Promise<void> => {
    registerApiHooks(app, ollamaStyle, deps);
    acceptRawBodies(app, () => deps.settings().limits.maxBodyBytes, deps.relay.watch);
    for (const route of ollamaModelRoutes) {
      const { path, summary, streams } = route;
      const description =
        streams === undefined
          ? "The request and response have Ollama's format."
          : 'The request and response have Ollama\'s format. Streams lines of JSON unless `stream` is false. An interrupted stream ends with a line `{"error": …}`.';
      app.post(
        path,
        routeOptions(ollamaStyle, "data:inference", { summary, description, untimed: true }),
        modelHandler(deps, route),
      );
      handleOtherMethods(app, path, ["POST"]);
    }
    listRoutes(app, deps);
    changeRoutes(app, deps);
    await app.register((scope, _options, done) => {
      blobRoutes(scope, deps);
      done();
    });
  };
}

function listRoutes(app: FastifyInstance, deps: InferenceApiDeps): void {
  const { fleet } = deps;
  app.get(
    "/api/tags",
    routeOptions(ollamaStyle, "data:read", { summary: "List the models of the cluster" }),
    (request, reply) => sendJson(reply, { models: listTags(fleet, getModelFilter(request.holderLimits)) }),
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

function changeRoutes(app: FastifyInstance, deps: InferenceApiDeps): void {
  const changes = new ModelChanges(deps);
  const options = (summary: string, description: string) =>
    routeOptions(ollamaStyle, "cluster:models", { summary, description, untimed: true });
  app.post(
    "/api/show",
    routeOptions(ollamaStyle, "data:read", { summary: "Describe a model" }),
    async (request, reply) => {
      const { backend, answer: response } = await changes.show(request);
      const origin = { backend, queueMilliseconds: 0, gatewayMilliseconds: 0 };
      const headers = responseHeaders(request.id, response.contentType, origin);
      for (let index = 0; index < headers.length; index += 2) {
        void reply.header(headers[index] ?? "", headers[index + 1]);
      }
      return reply.code(response.status).send(response.body);
    },
  );
  const registries = "Only the registries in inference.pulls.registries are allowed.";
  app.post(
    "/api/pull",
    options(
      "Pull a model",
      `Pulls the model to one model server, which every node chooses alike, and then replicates it to others. Progress is streamed. ${registries}`,
    ),
    (request, reply) => {
      changes.pull(request, reply);
    },
  );
  app.post("/api/push", options("Push a model", `Progress is streamed. ${registries}`), (request, reply) => {
    changes.push(request, reply);
  });
  app.post(
    "/api/create",
    options(
      "Create a model",
      `Creates the model from an existing model or from uploaded blobs. Progress is streamed. ${registries}`,
    ),
    (request, reply) => {
      changes.create(request, reply).catch((error: unknown) => {
        reply.send(error);
      });
    },
  );
  app.post(
    "/api/copy",
    options("Copy a model", "Copies the model on every model server that has it."),
    async (request, reply) => {
      await changes.copy(request);
      return reply.code(200).send();
    },
  );
  app.delete(
    "/api/delete",
    options("Delete a model", "Deletes the model from every model server that has it."),
    async (request, reply) => {
      await changes.delete(request);
      return reply.code(200).send();
    },
  );
  for (const path of ["/api/show", "/api/pull", "/api/push", "/api/create", "/api/copy"])
    handleOtherMethods(app, path, ["POST"]);
  handleOtherMethods(app, "/api/delete", ["DELETE"]);
}

const base = "/v1";

/** Adds the routes. Unknown paths under `/v1` also get an error in OpenAI's format. */
export async function openAiRoutes(parent: FastifyInstance, deps: InferenceApiDeps): Promise<void> {
  await parent.register(
    (app, _options, done) => {
      registerApiHooks(app, openAiStyle, deps);
      app.setNotFoundHandler((request) => {
        throw new ApiProblem("not-found", `there is no route ${request.url.split("?")[0] ?? base}`);
      });
      acceptRawBodies(app, () => deps.settings().limits.maxBodyBytes, deps.relay.watch);
      for (const route of openAiModelRoutes) {
        const { summary, streams } = route;
        const path = route.path.slice(base.length);
        const description =
          streams === undefined
            ? "The request and response have OpenAI's format, as implemented by Ollama."
            : 'The request and response have OpenAI\'s format, as implemented by Ollama. An interrupted stream ends with `data: {"error": …}` and without `[DONE]`.';
        app.post(
          path,
          routeOptions(openAiStyle, "data:inference", { summary, description, untimed: true }),
          modelHandler(deps, route),
        );
        handleOtherMethods(app, path, ["POST"]);
      }
      app.get(
        "/models",
        routeOptions(openAiStyle, "data:read", { summary: "List the models of the cluster" }),
        (request, reply) =>
          sendJson(reply, { object: "list", data: listOpenAi(deps.fleet, getModelFilter(request.holderLimits)) }),
      );
      // Model names can contain slashes.
      app.get(
        "/models/*",
        routeOptions(openAiStyle, "data:read", { summary: "Describe a model" }),
        (request, reply) => {
          const model = modelKey((request.params as { "*": string })["*"]);
          const mayUse = getModelFilter(request.holderLimits);
          const found = listOpenAi(deps.fleet, mayUse).find(({ id }) => modelKey(String(id)) === model);
          if (found === undefined) throw unknownModel({ model, mayUse }, deps.fleet);
          return sendJson(reply, found);
        },
      );
      handleOtherMethods(app, "/models", ["GET"]);
      handleOtherMethods(app, "/models/*", ["GET"]);
      done();
    },
    { prefix: base },
  );
}
