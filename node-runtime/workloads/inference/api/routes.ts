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

/** Also sets the hooks and the body parser of the scope. */
function addModelRoutes(app: FastifyInstance, apiStyle: ApiStyle, deps: InferenceApiDeps): void {
  const api = apiStyle.name;
  registerApiHooks(app, apiStyle, deps);
  acceptRawBodies(app, () => deps.settings().limits.maxBodyBytes, deps.sweeper);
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
  addModelRoutes(app, anthropicStyle, deps);
}

export async function ollamaRoutes(app: FastifyInstance, deps: InferenceApiDeps): Promise<void> {
  addModelRoutes(app, ollamaStyle, deps);
  ollamaListRoutes(app, deps);
  changeRoutes(app, deps);
  registerOmittedRoutes(app);
  await app.register((scope, _options, done) => {
    blobRoutes(scope, deps);
    done();
  });
}

const progressNote = "Progress is streamed. Only the registries in inference.pulls.registries are allowed.";

/** `model` is not marked as required, because older clients send `name` instead. */
function withProgress(table: FieldTable): FastifySchema {
  return { body: describeBody(table, []), response: { 200: describeResponse(ndjson) } };
}

const changeOperations = [
  {
    name: "pull",
    summary: "Pull a model",
    description: `Pulls the model to every model server that has it, or else to one, from which it is replicated. ${progressNote}`,
    documented: withProgress(fieldTables.pull),
  },
  { name: "push", summary: "Push a model", description: progressNote, documented: withProgress(fieldTables.pull) },
  {
    name: "create",
    summary: "Create a model",
    description: `Creates the model from an existing model or from uploaded blobs. ${progressNote}`,
    documented: withProgress(fieldTables.create),
  },
  {
    name: "copy",
    summary: "Copy a model",
    description: "Copies the model on every model server that has it.",
    documented: {
      body: describeBody(fieldTables.copy, ["source", "destination"]),
      response: { 200: emptyResponse("Copied") },
    },
  },
  {
    name: "delete",
    summary: "Delete a model",
    description: "Deletes the model from every model server that has it.",
    documented: { body: describeBody(fieldTables.delete, []), response: { 200: emptyResponse("Deleted") } },
  },
] as const;

function changeRoutes(app: FastifyInstance, deps: InferenceApiDeps): void {
  const changes = new ModelChanges(deps);
  app.post(
    "/api/show",
    routeOptions(ollamaStyle, "data:read", {
      summary: "Describe a model",
      documented: { body: describeBody(fieldTables.show, []) },
    }),
    async (request, reply) => {
      const { backend, response } = await retryIfUnknown(deps, () => changes.show(request));
      const origin = { backend, queueMilliseconds: 0, gatewayMilliseconds: 0 };
      const headers = responseHeaders(request.id, response.contentType, origin);
      for (let index = 0; index < headers.length; index += 2) {
        void reply.header(headers[index] ?? "", headers[index + 1]);
      }
      return reply.code(response.status).send(response.body);
    },
  );
  handleOtherMethods(app, "/api/show", ["POST"]);
  for (const { name, ...description } of changeOperations) {
    const method = name === "delete" ? "delete" : "post";
    const options = routeOptions(ollamaStyle, "cluster:models", { ...description, untimed: true });
    app[method](`/api/${name}`, options, (request, reply) => {
      changes[name](request, reply);
    });
    handleOtherMethods(app, `/api/${name}`, [method.toUpperCase()]);
  }
}

const base = "/v1";

/** Adds the routes. Unknown paths under `/v1` also get an error in OpenAI's format. */
export async function openAiRoutes(parent: FastifyInstance, deps: InferenceApiDeps): Promise<void> {
  await parent.register(
    (app, _options, done) => {
      addModelRoutes(app, openAiStyle, deps);
      app.setNotFoundHandler((request) => {
        throw new ApiProblem("not-found", `there is no route ${request.url.split("?")[0] ?? base}`);
      });
      openAiListRoutes(app, deps);
      done();
    },
    { prefix: base },
  );
}
