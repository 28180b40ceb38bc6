/** Ollama's model management operations. The workload replicates models to other backends automatically. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { parseJson } from "../../../common/calls.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { mayUseOf, requireAllowed } from "../access.ts";
import { withTag } from "../model-name.ts";
import type { WholeAnswer } from "../proxy/attempt.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import type { Backend } from "../types.ts";
import { answerOf, changeAll } from "./answers.ts";
import { readFields, type Fields } from "./body.ts";
import {
  backendForCreate,
  backendForPull,
  holdersOf,
  requireBlobs,
  requireHarmless,
  requireName,
  requirePulls,
  requireRegistry,
} from "./targets.ts";
import { checkFields, fieldTables, type FieldTable } from "./fields.ts";
import { requireModel } from "./model-requests.ts";
import type { ApiParts } from "./index.ts";
import { passChange, remember } from "./pass-change.ts";
import { unknownModel } from "./route-options.ts";
import { inferenceProblem } from "../problems.ts";

interface Change {
  fields: Fields;
  model: string;
  outgoing: BackendRequest;
}

export class ModelChanges {
  readonly #parts: ApiParts;

  constructor(parts: ApiParts) {
    this.#parts = parts;
  }

  /** Pulls onto one backend and streams the progress. */
  pull(request: FastifyRequest, reply: FastifyReply): void {
    const { pulls } = this.#parts.settings();
    const change = this.#read(request, "/api/pull", fieldTables.pull);
    requireRegistry("model", change.model, pulls);
    this.#pass(change, backendForPull(this.#parts.fleet, change.model), request, reply, withTag(change.model));
  }

  /** Pushes from any backend that has the model. */
  push(request: FastifyRequest, reply: FastifyReply): void {
    const { pulls } = this.#parts.settings();
    const change = this.#read(request, "/api/push", fieldTables.pull);
    requireRegistry("model", change.model, pulls);
    this.#pass(change, this.#holder(change.model, request), request, reply);
  }

  /** Creates the model on a backend that has its source model and blobs. */
  async create(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const { pulls } = this.#parts.settings();
    const change = this.#read(request, "/api/create", fieldTables.create);
    const { from, files, adapters } = change.fields;
    requireName("model", change.model);
    if (typeof from === "string" && from !== "") {
      // Ollama pulls the source model if it is missing.
      requireRegistry("from", from, pulls);
      requireAllowed(withTag(from), mayUseOf(request.holderLimits));
    }
    requireBlobs("files", files);
    requireBlobs("adapters", adapters);
    const backend = await backendForCreate(this.#parts, change.fields, request);
    this.#pass(change, backend, request, reply, withTag(change.model));
  }

  async show(request: FastifyRequest): Promise<{ backend: Backend; answer: WholeAnswer }> {
    const { received, fields } = readFields(request.body);
    checkFields(fields, fieldTables.show);
    const model = nameIn(fields);
    const mayUse = mayUseOf(request.holderLimits);
    requireAllowed(withTag(model), mayUse);
    const holders = holdersOf(this.#parts.fleet, withTag(model));
    if (holders.length === 0) throw unknownModel({ model: withTag(model), mayUse }, this.#parts.fleet);
    const outgoing = outgoingOf(request, "POST", "/api/show", received.bytes, withTag(model));
    for (const backend of holders) {
      const answer = await answerOf(this.#parts, backend, outgoing);
      if (answer !== undefined) return { backend, answer };
    }
    throw noneAnswered(model);
  }

  /** Copies on every backend that has the source. */
  async copy(request: FastifyRequest): Promise<void> {
    requirePulls(this.#parts.settings().pulls);
    const { received, fields } = readFields(request.body);
    checkFields(fields, fieldTables.copy);
    const source = requireModel(fields, "source");
    const destination = requireModel(fields, "destination");
    requireName("source", source);
    requireName("destination", destination);
    const mayUse = mayUseOf(request.holderLimits);
    for (const name of [source, destination]) requireAllowed(withTag(name), mayUse);
    await this.#everywhere(outgoingOf(request, "POST", "/api/copy", received.bytes, withTag(source)), request);
    await remember(this.#parts, withTag(destination), request);
  }

  /** Deletes from every backend that has the model. */
  delete(request: FastifyRequest): Promise<void> {
    const { model, outgoing } = this.#read(request, "/api/delete", fieldTables.delete, "DELETE");
    requireName("model", model);
    return this.#everywhere(outgoing, request, () => this.#parts.forget(withTag(model)));
  }

  #read(request: FastifyRequest, path: string, table: FieldTable, method: "POST" | "DELETE" = "POST"): Change {
    const { pulls } = this.#parts.settings();
    requirePulls(pulls);
    const { received, fields } = readFields(request.body);
    requireHarmless(fields, pulls);
    checkFields(fields, table);
    const model = nameIn(fields);
    requireAllowed(withTag(model), mayUseOf(request.holderLimits));
    return { fields, model, outgoing: outgoingOf(request, method, path, received.bytes, withTag(model)) };
  }

  #holder(model: string, request: FastifyRequest): Backend {
    const [holder] = holdersOf(this.#parts.fleet, withTag(model));
    if (holder !== undefined) return holder;
    throw unknownModel({ model: withTag(model), mayUse: mayUseOf(request.holderLimits) }, this.#parts.fleet);
  }

  #pass({ outgoing }: Change, backend: Backend, request: FastifyRequest, reply: FastifyReply, made?: string): void {
    passChange(this.#parts, { backend, outgoing, request, reply, made });
  }

  async #everywhere(outgoing: BackendRequest, request: FastifyRequest, before?: () => Promise<void>): Promise<void> {
    const { fleet } = this.#parts;
    const holders = holdersOf(fleet, outgoing.model);
    if (holders.length === 0) {
      throw unknownModel({ model: outgoing.model, mayUse: mayUseOf(request.holderLimits) }, fleet);
    }
    await before?.();
    const outcomes = await changeAll(this.#parts, holders, outgoing);
    const failed = outcomes.filter(({ answer }) => answer === undefined).map(({ id }) => id);
    if (failed.length > 0) {
      const detail = `it was not done on ${failed.join(", ")}; ask again when ${failed.length === 1 ? "it answers" : "they answer"}`;
      throw inferenceProblem("backend-failed", detail);
    }
    // A backend that no longer has the model is fine. If all backends reject the request, the request is at fault.
    const answers = outcomes.flatMap(({ answer }) => answer ?? []);
    const refusal = answers.find(({ status }) => status >= 400);
    if (refusal !== undefined && answers.every(({ status }) => status >= 400)) throw refusedBy(refusal);
  }
}

function outgoingOf(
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
function nameIn(fields: Fields): string {
  return requireModel(
    fields,
    fields["model"] === undefined || fields["model"] === "" ? ("name" in fields ? "name" : "model") : "model",
  );
}

function noneAnswered(model: string): ApiProblem {
  const headers = { "retry-after": "5" };
  return inferenceProblem("no-backend", `none of the model servers that have '${model}' answers; try again`, {
    headers,
  });
}

/** A 4xx from Ollama concerns the request, so its message is passed to the client. */
function refusedBy({ status, body }: WholeAnswer): ApiProblem {
  const { error } = (parseJson(body.toString()) ?? {}) as { error?: unknown };
  const text = typeof error === "string" ? error : "the model server refused it";
  return new ApiProblem(status === 404 ? "not-found" : "invalid-request", text);
}
