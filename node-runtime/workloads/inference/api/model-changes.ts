/** Ollama's model management operations. The workload replicates models to other backends automatically. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { getModelFilter, requireAllowed } from "../access.ts";
import { withoutLocalSuffix, withTag } from "../model-name.ts";
import type { BufferedResponse } from "../proxy/attempt.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import type { Backend } from "../types.ts";
import { applyTo, applyToAll, type ChangeOutcome, tryCallBackend } from "./backend-calls.ts";
import { parseBody, type Fields } from "./body.ts";
import {
  backendForCreate,
  backendForPull,
  rankHolders,
  requireBlobs,
  requireSafeOptions,
  requireName,
  requirePullsEnabled,
  requireRegistry,
} from "./targets.ts";
import { checkFields, fieldTables, type FieldTable } from "./fields.ts";
import { requireModel } from "./model-requests.ts";
import type { InferenceApiDeps } from "./index.ts";
import { proxyChange, confirmModel } from "./proxy-change.ts";
import { unknownModel } from "./route-options.ts";
import { inferenceProblem } from "../problems.ts";

interface ModelChange {
  fields: Fields;
  model: string;
  outgoing: BackendRequest;
}

export class ModelChanges {
  readonly #deps: InferenceApiDeps;

  constructor(deps: InferenceApiDeps) {
    this.#deps = deps;
  }

  /** Pulls onto one backend and streams the progress. */
  pull(request: FastifyRequest, reply: FastifyReply): void {
    const { pulls } = this.#deps.settings();
    const change = this.#parse(request, "/api/pull", fieldTables.pull);
    requireRegistry("model", change.model, pulls);
    this.#proxy(change, backendForPull(this.#deps.fleet, change.model), request, reply, withTag(change.model));
  }

  /** Pushes from any backend that has the model. */
  push(request: FastifyRequest, reply: FastifyReply): void {
    const { pulls } = this.#deps.settings();
    const change = this.#parse(request, "/api/push", fieldTables.pull);
    requireRegistry("model", change.model, pulls);
    this.#proxy(change, this.#requireHolders(change.model, request)[0], request, reply);
  }

  /** Creates the model on a backend that has its source model and blobs. */
  async create(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const { pulls } = this.#deps.settings();
    const change = this.#parse(request, "/api/create", fieldTables.create);
    const { from, files, adapters } = change.fields;
    requireName("model", change.model);
    if (typeof from === "string" && from !== "") {
      // Ollama pulls the source model if it is missing.
      requireRegistry("from", from, pulls);
      requireAllowed(withTag(from), getModelFilter(request.holderLimits));
    }
    requireBlobs("files", files);
    requireBlobs("adapters", adapters);
    const backend = await backendForCreate(this.#deps, change.fields, request);
    this.#proxy(change, backend, request, reply, withTag(change.model));
  }

  async show(request: FastifyRequest): Promise<{ backend: Backend; answer: BufferedResponse }> {
    const { received, fields } = parseBody(request.body);
    checkFields(fields, fieldTables.show);
    const model = withoutLocalSuffix(getModelName(fields), this.#deps.fleet);
    requireAllowed(withTag(model), getModelFilter(request.holderLimits));
    const holders = this.#requireHolders(model, request);
    const outgoing = toBackendRequest(request, "POST", "/api/show", received.bytes, withTag(model));
    for (const backend of holders) {
      const response = await tryCallBackend(this.#deps, backend, outgoing);
      if (response !== undefined) return { backend, answer: response };
    }
    throw noBackendProblem(model);
  }

  /** Copies on every backend that has the source. */
  async copy(request: FastifyRequest): Promise<void> {
    requirePullsEnabled(this.#deps.settings().pulls);
    const { received, fields } = parseBody(request.body);
    checkFields(fields, fieldTables.copy);
    const source = requireModel(fields, "source");
    const destination = requireModel(fields, "destination");
    requireName("source", source);
    requireName("destination", destination);
    const mayUse = getModelFilter(request.holderLimits);
    for (const name of [source, destination]) requireAllowed(withTag(name), mayUse);
    const outgoing = toBackendRequest(request, "POST", "/api/copy", received.bytes, withTag(source));
    requireApplied(await applyToAll(this.#deps, this.#requireHolders(source, request), outgoing));
    await confirmModel(this.#deps, withTag(destination), request);
  }

  /** Deletes from every backend that has the model. */
  async delete(request: FastifyRequest): Promise<void> {
    const { model, outgoing } = this.#parse(request, "/api/delete", fieldTables.delete, "DELETE");
    requireName("model", model);
    const holders = this.#requireHolders(model, request);
    await this.#deps.markDeleted(withTag(model));
    // The tombstone makes the replicators delete the same copies. Ollama then responds with 404, or with 500 if both overlap.
    const outcomes = await Promise.all(
      holders.map(async (backend) => {
        const outcome = await applyTo(this.#deps, backend, outgoing);
        return outcome.answer === undefined ? applyTo(this.#deps, backend, outgoing) : outcome;
      }),
    );
    requireApplied(outcomes.filter(({ answer: response }) => response?.status !== 404));
  }

  #parse(request: FastifyRequest, path: string, table: FieldTable, method: "POST" | "DELETE" = "POST"): ModelChange {
    const { pulls } = this.#deps.settings();
    requirePullsEnabled(pulls);
    const { received, fields } = parseBody(request.body);
    requireSafeOptions(fields, pulls);
    checkFields(fields, table);
    const model = getModelName(fields);
    requireAllowed(withTag(model), getModelFilter(request.holderLimits));
    return { fields, model, outgoing: toBackendRequest(request, method, path, received.bytes, withTag(model)) };
  }

  #requireHolders(model: string, request: FastifyRequest): [Backend, ...Backend[]] {
    const [best, ...others] = rankHolders(this.#deps.fleet, withTag(model));
    if (best !== undefined) return [best, ...others];
    throw unknownModel({ model: withTag(model), mayUse: getModelFilter(request.holderLimits) }, this.#deps.fleet);
  }

  #proxy(
    { outgoing }: ModelChange,
    backend: Backend,
    request: FastifyRequest,
    reply: FastifyReply,
    createdModel?: string,
  ): void {
    proxyChange(this.#deps, { backend, outgoing, request, reply, made: createdModel });
  }
}

/** @param outcomes the responses of all backends that had the model */
function requireApplied(outcomes: readonly ChangeOutcome[]): void {
  const failed = outcomes.filter(({ answer: response }) => response === undefined).map(({ id }) => id);
  if (failed.length > 0) {
    const detail = `the operation failed on ${failed.join(", ")}; try again when ${failed.length === 1 ? "it responds" : "they respond"}`;
    throw inferenceProblem("backend-failed", detail);
  }
  // A backend that no longer has the model is fine. If all backends reject the request, the request is at fault.
  const responses = outcomes.flatMap(({ answer: response }) => response ?? []);
  const rejection = responses.find(({ status }) => status >= 400);
  if (rejection !== undefined && responses.every(({ status }) => status >= 400)) throw toClientProblem(rejection);
}

function toBackendRequest(
  request: FastifyRequest,
  method: BackendRequest["method"],
  path: string,
  body: Buffer,
  model: string,
): BackendRequest {
  const { accept } = request.headers;
  return { method, path, contentType: "application/json", accept, body, requestId: request.id, model };
}

/** `name` is the older form of `model`. */
function getModelName(fields: Fields): string {
  return requireModel(
    fields,
    fields["model"] === undefined || fields["model"] === "" ? ("name" in fields ? "name" : "model") : "model",
  );
}

function noBackendProblem(model: string): ApiProblem {
  const headers = { "retry-after": "5" };
  return inferenceProblem("no-backend", `none of the model servers that have '${model}' responds; try again`, {
    headers,
  });
}

/** A 4xx from Ollama concerns the request, so its message is passed to the client. */
function toClientProblem({ status, body }: BufferedResponse): ApiProblem {
  const { error } = (parseJson(body.toString()) ?? {}) as { error?: unknown };
  const text = typeof error === "string" ? error : "the model server rejected the request";
  return new ApiProblem(status === 404 ? "not-found" : "invalid-request", text);
}
