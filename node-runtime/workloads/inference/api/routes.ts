/** Registers Ollama's API, and under `/v1` OpenAI's and Anthropic's. Each has its own scope, for its own error format. */
import type { FastifyInstance, FastifySchema } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";
import { responseHeaders } from "../proxy/response.ts";
import { anthropicStyle, type ApiStyle, ollamaStyle, openAiStyle } from "../proxy/style.ts";
import { blobRoutes } from "./blobs.ts";
import { acceptRawBodies } from "./body.ts";
import { describeBody, describeResponse, emptyResponse } from "./documentation.ts";
import { type FieldTable, fieldTables } from "./fields.ts";
import type { InferenceApiDeps } from "./index.ts";
import { ModelChanges } from "./model-changes.ts";
import { ollamaListRoutes, openAiListRoutes } from "./model-lists.ts";
import { modelHandler } from "./model-requests.ts";
import { modelRoutes } from "./model-routes.ts";
import { registerOmittedRoutes } from "./omitted-routes.ts";
import { registerApiHooks, handleOtherMethods, retryIfUnknown, routeOptions } from "./route-options.ts";

const ndjson = "application/x-ndjson";
const apiOwners = { ollama: "Ollama", openai: "OpenAI", anthropic: "Anthropic" } as const;

function addModelRoutes(app: FastifyInstance, api: ApiStyle["name"], deps: InferenceApiDeps): void {
  for (const route of modelRoutes.filter(({ style }) => style.name === api)) {
    const { style, summary, streams } = route;
    const path = route.path.slice(app.prefix.length);
    const streaming = streams ? "Streams unless `stream` is false." : "Streams if `stream` is true.";
    const description =
      `The request and response have ${apiOwners[api]}'s format, as implemented by the model server.` +
      (streams === undefined ? "" : ` ${streaming} An interrupted stream ends with an error record.`);
    const streamType = api === "ollama" ? ndjson : "text/event-stream";
    const documented = {
      body: describeBody(route.table, ["model"]),
      response: { 200: describeResponse(streams === undefined ? undefined : streamType) },
    };
    app.post(
      path,
      routeOptions(style, "data:inference", { summary, description, untimed: true, documented }),
      modelHandler(deps, route),
    );
    handleOtherMethods(app, path, ["POST"]);
  }
}

export function anthropicRoutes(app: FastifyInstance, deps: InferenceApiDeps): void {
  registerApiHooks(app, anthropicStyle, deps);
  acceptRawBodies(app, () => deps.settings().limits.maxBodyBytes, deps.watch);
  addModelRoutes(app, "anthropic", deps);
}

export function ollamaRoutes(deps: InferenceApiDeps) {
  return async (app: FastifyInstance): Promise<void> => {
    registerApiHooks(app, ollamaStyle, deps);
    acceptRawBodies(app, () => deps.settings().limits.maxBodyBytes, deps.watch);
    addModelRoutes(app, "ollama", deps);
    ollamaListRoutes(app, deps);
    changeRoutes(app, deps);
    registerOmittedRoutes(app);
    await app.register((scope, _options, done) => {
      blobRoutes(scope, deps);
      done();
    });
  };
}

function changeRoutes(app: FastifyInstance, deps: InferenceApiDeps): void {
  const changes = new ModelChanges(deps);
  const options = (summary: string, description: string, documented: FastifySchema) =>
    routeOptions(ollamaStyle, "cluster:models", { summary, description, untimed: true, documented });
  // `model` is not marked as required, because older clients send `name` instead.
  const withProgress = (table: FieldTable) => ({
    body: describeBody(table, []),
    response: { 200: describeResponse(ndjson) },
  });
  app.post(
    "/api/show",
    routeOptions(ollamaStyle, "data:read", {
      summary: "Describe a model",
      documented: { body: describeBody(fieldTables.show, []) },
    }),
    async (request, reply) => {
      const { backend, answer: response } = await retryIfUnknown(deps, () => changes.show(request));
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
      `Pulls the model to every model server that has it, or else to one, from which it is replicated. Progress is streamed. ${registries}`,
      withProgress(fieldTables.pull),
    ),
    (request, reply) => {
      changes.pull(request, reply);
    },
  );
  app.post(
    "/api/push",
    options("Push a model", `Progress is streamed. ${registries}`, withProgress(fieldTables.pull)),
    (request, reply) => {
      changes.push(request, reply);
    },
  );
  app.post(
    "/api/create",
    options(
      "Create a model",
      `Creates the model from an existing model or from uploaded blobs. Progress is streamed. ${registries}`,
      withProgress(fieldTables.create),
    ),
    (request, reply) => {
      changes.create(request, reply);
    },
  );
  app.post(
    "/api/copy",
    options("Copy a model", "Copies the model on every model server that has it.", {
      body: describeBody(fieldTables.copy, ["source", "destination"]),
      response: { 200: emptyResponse("Copied") },
    }),
    (request, reply) => {
      changes.copy(request, reply);
    },
  );
  app.delete(
    "/api/delete",
    options("Delete a model", "Deletes the model from every model server that has it.", {
      body: describeBody(fieldTables.delete, []),
      response: { 200: emptyResponse("Deleted") },
    }),
    (request, reply) => {
      changes.delete(request, reply);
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
      acceptRawBodies(app, () => deps.settings().limits.maxBodyBytes, deps.watch);
      addModelRoutes(app, "openai", deps);
      openAiListRoutes(app, deps);
      done();
    },
    { prefix: base },
  );
}
