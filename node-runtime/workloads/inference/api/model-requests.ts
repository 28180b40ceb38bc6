/** Validates an inference request, applies the limits of its key, and relays it. */
import type { FastifyReply, FastifyRequest } from "fastify";
import {
  getModelFilter,
  resolvePriority,
  requireAllowed,
  requireTextSize,
  textBytes,
  checkTokenQuota,
} from "../access.ts";
import { resolveAlias } from "../aliases.ts";
import { getListedName } from "../fleet/listed-name.ts";
import type { Operation } from "../metrics.ts";
import { modelKey, withoutLocalSuffix } from "../model-name.ts";
import { Relay } from "../proxy/relay.ts";
import { ollamaStyle, openAiStyle, responsesStyle } from "../proxy/style.ts";
import type { ModelRequest } from "../proxy/request.ts";
import type { Backend } from "../types.ts";
import { type Fields, parseBody, requireBody } from "./body.ts";
import { checkFields, invalidField, formatLoadOptions, modelNamePattern } from "./fields.ts";
import { type ParsedForm, parseForm } from "./form.ts";
import type { InferenceApiDeps } from "./index.ts";
import { setMembers } from "./json-edit.ts";
import type { ModelRoute } from "./model-routes.ts";
import {
  adaptLimit,
  countChoices,
  getLimitField,
  getOutputLimit,
  limitOutput,
  mapCompletionLimit,
} from "./output-limit.ts";
import { isUnloadRequest, findLoadedBackends, unload } from "./unload.ts";

const operationsWithForms: ReadonlySet<Operation> = new Set(["transcribe", "image"]);
const operationsWithoutOutput: ReadonlySet<Operation> = new Set(["embed", "score", "tokenize"]);
const noChanges: Fields = {};

/** Returns the route handler. The handler returns no promise: the response is written as the backend sends it. */
export function modelHandler(deps: InferenceApiDeps, route: ModelRoute) {
  const acceptsForms = operationsWithForms.has(route.operation);
  return (request: FastifyRequest, reply: FastifyReply): void => {
    const type = request.headers["content-type"] ?? "";
    if (acceptsForms && /^multipart\//i.test(type)) {
      parseForm(requireBody(request.body).bytes, type)
        .then((form) => {
          handle(deps, route, request, reply, form);
        })
        .catch((error: unknown) => reply.send(error));
    } else {
      handle(deps, route, request, reply);
    }
  };
}

function handle(
  deps: InferenceApiDeps,
  route: ModelRoute,
  request: FastifyRequest,
  reply: FastifyReply,
  form?: ParsedForm,
): void {
  const modelRequest = parseRequest(deps, route, request, form);
  if (deps.fleet.served(modelRequest.model) !== undefined) {
    relay(deps, modelRequest, request, reply);
    return;
  }
  // The model may have been added directly on a backend since the last health check.
  deps
    .refreshModels()
    .then(() => {
      relay(deps, parseRequest(deps, route, request, form), request, reply);
    })
    .catch((error: unknown) => reply.send(error));
}

function relay(deps: InferenceApiDeps, modelRequest: ModelRequest, request: FastifyRequest, reply: FastifyReply): void {
  const loaded = modelRequest.unloads ? findLoadedBackends(deps.fleet, modelRequest.model) : undefined;
  if (loaded !== undefined && loaded.length > 0) {
    unload(deps, loaded, modelRequest, request.id).then(
      ({ contentType, body }) => void reply.type(contentType).send(body),
      (error: unknown) => void reply.send(error),
    );
    return;
  }
  const settle = (rejection: Error | undefined): void => {
    if (rejection === undefined) new Relay(deps, modelRequest, request, reply).start();
    else reply.send(rejection);
  };
  const { quota } = modelRequest;
  const rejection = quota === undefined ? undefined : checkTokenQuota(deps.quotas, quota, deps.now);
  if (rejection instanceof Promise) rejection.then(settle, (error: unknown) => reply.send(error));
  else settle(rejection);
}

/** @throws ApiProblem if the request is invalid or its key does not permit it */
function parseRequest(
  deps: InferenceApiDeps,
  route: ModelRoute,
  request: FastifyRequest,
  form?: ParsedForm,
): ModelRequest {
  const { limits, affinity, aliases } = deps.settings();
  const { style, operation, limitField } = route;
  const body = requireBody(request.body);
  const { bytes, receivedAt } = body;
  const { fields } = form ?? parseBody(request.body);
  checkFields(fields, route.table);
  const name = requireModel(fields);
  const plainName = withoutLocalSuffix(name, deps.fleet);
  const key = modelKey(plainName);
  const { holderLimits } = request;
  const mayUse = getModelFilter(holderLimits);
  const alias = aliases.get(key);
  if (alias === undefined) requireAllowed(key, mayUse);
  const aliasModels =
    alias &&
    resolveAlias(alias, { mayUse, oneBuild: operation === "embed", ollamaOnly: style === ollamaStyle }, deps.fleet);
  requireTextSize(bytes, fields, limits);
  if (style === responsesStyle && fields["background"] === true) {
    throw invalidField("background", "is not supported, because the gateway can neither meter nor return the result");
  }
  const stream = route.streams !== undefined && (fields["stream"] ?? route.streams) === true;
  const streamOptions = fields["stream_options"] as Fields | null | undefined;
  // OpenAI's streams include token counts only on request.
  const lacksUsage = stream && style === openAiStyle && streamOptions?.["include_usage"] !== true;
  const hidesUsage = (backend: Backend): boolean => lacksUsage && backend.streamUsage !== false;
  const isLimited = limitField !== undefined && limits.maxOutputTokens !== null;
  const limited = isLimited ? limitOutput(fields, limitField, limits.maxOutputTokens) : noChanges;
  const mapped = limitField === "max_tokens" && !isLimited ? mapCompletionLimit(fields) : undefined;
  const getLimits = (backend: Backend): Fields => {
    if (isLimited) return adaptLimit(limited, fields, backend, route.path === "/v1/chat/completions");
    // OpenAI's own API rejects `max_tokens` next to `max_completion_tokens`.
    return (getLimitField(backend) === "max_tokens" ? mapped : undefined) ?? noChanges;
  };
  // Those of the latest attempt.
  let sentLimits = limited;
  return {
    style,
    operation,
    path: route.path,
    model: aliasModels === undefined ? key : modelKey(aliasModels[0]),
    aliasModels,
    loadOptions: style === ollamaStyle ? formatLoadOptions(fields) : "",
    // Ollama responds to a debug request with one record that does not end a stream.
    stream: stream && fields["_debug_render_only"] !== true,
    priority: resolvePriority(request.headers["x-priority"], holderLimits),
    prefix: affinity.prefix ? route.prefix?.(fields) : undefined,
    contentType: form?.contentType ?? "application/json",
    bodyFor: (backend, aliasModel = aliasModels?.[0]) => {
      const model = getListedName(backend, aliasModel ?? (backend.api === "ollama" ? name : plainName));
      if (form !== undefined) return form.encode(model);
      sentLimits = getLimits(backend);
      const changes = hidesUsage(backend)
        ? { ...sentLimits, stream_options: { ...streamOptions, include_usage: true } }
        : sentLimits;
      if (model !== name) return setMembers(bytes, { ...changes, model });
      return changes === noChanges ? bytes : setMembers(bytes, changes);
    },
    recycleBody: () => {
      body.recycle();
    },
    hidesUsage,
    unloads: style === ollamaStyle && operation !== "embed" && isUnloadRequest(fields),
    base64: style === openAiStyle && operation === "embed" && fields["encoding_format"] === "base64",
    promptBytes: () => getPromptBytes(fields),
    outputLimit: () => {
      if (limitField !== undefined) return getOutputLimit({ ...fields, ...sentLimits }, limitField);
      return operationsWithoutOutput.has(operation) ? 0 : Infinity;
    },
    choices: limitField === undefined || style === ollamaStyle ? 1 : countChoices(fields),
    receivedAt,
    quota: holderLimits?.tokens,
    mayUse,
  };
}

/** Counts unknown fields too, because a backend may add them to the prompt. A token in `context` counts as four bytes. */
function getPromptBytes(fields: Fields): number {
  const { context } = fields;
  return textBytes({ ...fields, model: null }) + (Array.isArray(context) ? 4 * context.length : 0);
}

/**
 * Returns the model name as the client wrote it.
 * @throws ApiProblem if it is missing
 */
export function requireModel(fields: Fields, field = "model"): string {
  const name = fields[field];
  if (typeof name !== "string" || name === "") throw invalidField(field, `${field} is required`);
  if (!modelNamePattern.test(name)) {
    throw invalidField(field, "must be a model name: up to 512 printable ASCII characters without spaces");
  }
  return name;
}
