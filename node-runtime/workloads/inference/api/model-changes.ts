/** Ollama's model management operations. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";
import { getModelFilter, requireAllowed } from "../access.ts";
import { rejectAlias, resolveAlias } from "../aliases.ts";
import { mayHold } from "../model-filter.ts";
import { modelKey, withoutLocalSuffix, withTag } from "../model-name.ts";
import { inferenceProblem } from "../problems.ts";
import type { BufferedResponse } from "../proxy/attempt.ts";
import type { BackendRequest } from "../proxy/backend-client.ts";
import { OllamaRouteError } from "../scheduling/errors.ts";
import type { Backend } from "../types.ts";
import { deleteModel, replaceModel } from "./apply-change.ts";
import { hasBlob, tryCallBackend } from "./backend-calls.ts";
import { parseBody, type Fields } from "./body.ts";
import {
  isCloudName,
  requireBlobs,
  requireLocalName,
  requireName,
  requirePullsEnabled,
  requireRegistry,
  requireSafeOptions,
} from "./change-guards.ts";
import { ChangeResponse } from "./change-response.ts";
import { checkFields, fieldTables, type FieldTable, invalidField } from "./fields.ts";
import type { InferenceApiDeps } from "./index.ts";
import { setMembers } from "./json-edit.ts";
import { requireModel } from "./model-requests.ts";
import { findCopies, type Inventory } from "./model-survey.ts";
import { unknownModel } from "./route-options.ts";
import { sendChange } from "./send-change.ts";
import {
  backendsForCreate,
  backendsForPull,
  findSourceHolders,
  rankHolders,
  requireSome,
  sortBackends,
  toBackend,
} from "./targets.ts";

interface ModelChange {
  fields: Fields;
  /** As the client wrote it. */
  name: string;
  model: string;
  outgoing: BackendRequest;
}

/** The fields of a create request that map file names to blobs. */
const blobFields = ["files", "adapters", "draft_files"];

/** The methods that take a reply throw if the request is invalid, and otherwise write the response themselves. */
export class ModelChanges {
  readonly #deps: InferenceApiDeps;

  constructor(deps: InferenceApiDeps) {
    this.#deps = deps;
  }

  /** Pulls onto every holder of the model, or onto one backend. */
  pull(request: FastifyRequest, reply: FastifyReply): void {
    const { fields, name, model, outgoing } = this.#parse(request, "/api/pull", fieldTables.pull);
    requireRegistry("model", name, this.#deps.settings().pulls);
    this.#requireEligibleBackend(model);
    respond(request, reply, fields, (response) =>
      replaceModel(this.#deps, {
        model,
        outgoing,
        response,
        origin: fields["insecure"] === true ? "insecure-registry" : "registry",
        chooseTargets: (inventories) => Promise.resolve(backendsForPull(inventories, model)),
      }),
    );
  }

  /** Pushes from any backend that has the model. */
  push(request: FastifyRequest, reply: FastifyReply): void {
    const { fields, name, outgoing } = this.#parse(request, "/api/push", fieldTables.pull);
    requireRegistry("model", name, this.#deps.settings().pulls);
    const [backend] = this.#requireHolders(name, request);
    respond(request, reply, fields, (response) => {
      response.setBackend(backend);
      return sendChange(this.#deps, backend, outgoing, { signal: response.signal, onProgress: response.progress });
    });
  }

  /** Creates the model on backends that have its source model and blobs. */
  create(request: FastifyRequest, reply: FastifyReply): void {
    const { fleet, settings } = this.#deps;
    const { fields, name, model, outgoing } = this.#parse(request, "/api/create", fieldTables.create);
    requireLocalName("model", name);
    const from = withoutLocalSuffix((fields["from"] ?? "") as string, fleet);
    if (from !== "") rejectAlias(settings().aliases, "from", from);
    const listed = (fields["list"] ?? []) as readonly string[];
    for (const source of from === "" ? listed : [from, ...listed])
      requireAllowed(withTag(source), getModelFilter(request.holderLimits));
    for (const field of blobFields) requireBlobs(field, fields[field]);
    this.#requireEligibleBackend(model);
    const chooseTargets = async (candidates: readonly Inventory[], inventories: readonly Inventory[]) => {
      let eligible = candidates.filter(({ reached }) => reached);
      if (from !== "") eligible = await this.#withSource(eligible, inventories, from, request, "pull");
      for (const source of listed) eligible = await this.#withSource(eligible, inventories, source, request, "reject");
      return backendsForCreate(await this.#withBlobs(eligible, fields, request), model, settings().redundancy.factor);
    };
    respond(request, reply, fields, (response) =>
      replaceModel(this.#deps, { model, outgoing, response, origin: "client", chooseTargets }),
    );
  }

  async show(request: FastifyRequest): Promise<{ backend: Backend; response: BufferedResponse }> {
    const { received, fields } = parseBody(request.body);
    checkFields(fields, fieldTables.show);
    const { fleet, settings } = this.#deps;
    const name = withoutLocalSuffix(getModelName(fields), fleet);
    const mayUse = getModelFilter(request.holderLimits);
    const alias = settings().aliases.get(modelKey(name));
    const [model] =
      alias === undefined ? [name] : resolveAlias(alias, { mayUse, oneBuild: false, ollamaOnly: true }, fleet);
    requireAllowed(withTag(model), mayUse);
    const body = alias === undefined ? received.bytes : setMembers(received.bytes, { model });
    const outgoing = toBackendRequest(request, "POST", "/api/show", body, withTag(model));
    let notFound: { backend: Backend; response: BufferedResponse } | undefined;
    for (const backend of this.#requireHolders(model, request)) {
      const response = await tryCallBackend(this.#deps, backend, outgoing);
      // A change may just have removed the backend's copy.
      if (response?.status === 404) notFound = { backend, response };
      else if (response !== undefined) return { backend, response };
    }
    if (notFound !== undefined) return notFound;
    const detail = `none of the model servers that have '${model}' responds; try again`;
    throw inferenceProblem("no-backend", detail, { headers: { "retry-after": "5" } });
  }

  /** Copies on every backend that has the source. */
  copy(request: FastifyRequest, reply: FastifyReply): void {
    requirePullsEnabled(this.#deps.settings().pulls);
    const { received, fields } = parseBody(request.body);
    checkFields(fields, fieldTables.copy);
    const source = requireModel(fields, "source");
    const destination = requireModel(fields, "destination");
    requireName("source", source);
    rejectAlias(this.#deps.settings().aliases, "source", source);
    rejectAlias(this.#deps.settings().aliases, "destination", destination);
    // A cloud model may keep a cloud name.
    (isCloudName(source) ? requireName : requireLocalName)("destination", destination);
    const mayUse = getModelFilter(request.holderLimits);
    for (const name of [source, destination]) requireAllowed(withTag(name), mayUse);
    const model = withTag(destination);
    this.#requireEligibleBackend(model);
    const outgoing = toBackendRequest(request, "POST", "/api/copy", received.bytes, withTag(source));
    const chooseTargets = async (candidates: readonly Inventory[], inventories: readonly Inventory[]) => {
      const eligible = candidates.filter(({ reached }) => reached);
      const holders = await this.#withSource(eligible, inventories, source, request, "reject");
      return requireSome(sortBackends(holders.map(toBackend), model));
    };
    respond(request, reply, undefined, (response) =>
      replaceModel(this.#deps, { model, outgoing, response, origin: "client", chooseTargets }),
    );
  }

  /** Deletes from every backend that has the model. */
  delete(request: FastifyRequest, reply: FastifyReply): void {
    const { name, model, outgoing } = this.#parse(request, "/api/delete", fieldTables.delete, "DELETE");
    requireName("model", name);
    request.deletion = { model: name };
    respond(request, reply, undefined, (response) =>
      deleteModel(this.#deps, { model, outgoing, response }, () => {
        rejectAlias(this.#deps.settings().aliases, "model", name);
        return this.#unknown(model, request);
      }),
    );
  }

  /**
   * Narrows the backends to those that have a source model. Ollama would send the name of a missing one to its registry.
   * @param ifUnknown `pull` allows that for a name that the cluster has no trace of
   */
  async #withSource(
    eligible: readonly Inventory[],
    all: readonly Inventory[],
    source: string,
    request: FastifyRequest,
    ifUnknown: "pull" | "reject",
  ): Promise<Inventory[]> {
    const { records, settings } = this.#deps;
    const record = await records.read(source);
    const holders = findSourceHolders(all, source, record);
    if (holders !== undefined) {
      const found = eligible.filter((inventory) => holders.includes(inventory));
      const detail = `the model servers that have '${withTag(source)}' are down, or their model filters exclude the new name`;
      return requireSome(found, detail);
    }
    // A backend may also have a superseded copy, or one that its filter hides.
    const isKnown = record !== undefined || all.some((inventory) => findCopies(inventory, source).length > 0);
    if (ifUnknown === "reject" || isKnown || this.#deps.fleet.holders(source).length > 0)
      throw this.#unknown(source, request);
    requireRegistry("from", source, settings().pulls);
    if (isCloudName(source)) {
      throw new ApiProblem("forbidden", "body from: a cloud model must be pulled first", {
        members: { field: "from" },
      });
    }
    return eligible.filter(({ backend }) => mayHold(backend, source));
  }

  /** Narrows the backends to those that have all blobs of a create request. */
  async #withBlobs(
    eligible: readonly Inventory[],
    fields: Fields,
    { id }: FastifyRequest,
  ): Promise<readonly Inventory[]> {
    let remaining = eligible;
    for (const field of blobFields) {
      for (const [file, digest] of Object.entries((fields[field] ?? {}) as Readonly<Record<string, string>>)) {
        const found = await Promise.all(remaining.map(({ backend }) => hasBlob(this.#deps, backend, digest, id)));
        if (found.length > 0 && found.every((has) => has === false)) {
          throw invalidField(
            `${field}.${file.slice(0, 100)}`,
            `no model server that can create the model has the blob ${digest}; upload it first`,
          );
        }
        remaining = remaining.filter((_inventory, index) => found[index] === true);
      }
    }
    return remaining;
  }

  /** @throws ApiProblem if the config allows the model on no backend, so that a retry cannot help */
  #requireEligibleBackend(model: string): void {
    const backends = this.#deps.fleet.list();
    if (backends.length === 0 || backends.some((backend) => mayHold(backend, model))) return;
    throw new ApiProblem(
      "forbidden",
      `no model server may hold '${model}'; check api, include_models and exclude_models in inference.backends`,
    );
  }

  #parse(request: FastifyRequest, path: string, table: FieldTable, method: "POST" | "DELETE" = "POST"): ModelChange {
    const { pulls } = this.#deps.settings();
    requirePullsEnabled(pulls);
    const { received, fields } = parseBody(request.body);
    requireSafeOptions(fields, pulls);
    checkFields(fields, table);
    const name = getModelName(fields);
    // An alias can hide a model of the same name, which must remain deletable.
    if (method !== "DELETE") rejectAlias(this.#deps.settings().aliases, "model", name);
    const model = withTag(name);
    requireAllowed(model, getModelFilter(request.holderLimits));
    return { fields, name, model, outgoing: toBackendRequest(request, method, path, received.bytes, model) };
  }

  #requireHolders(model: string, request: FastifyRequest): [Backend, ...Backend[]] {
    const [best, ...others] = rankHolders(this.#deps.fleet, withTag(model));
    if (best !== undefined) return [best, ...others];
    throw this.#unknown(model, request);
  }

  #unknown(name: string, request: FastifyRequest): ApiProblem {
    const { fleet } = this.#deps;
    const model = withTag(name);
    const holders = fleet.holders(model);
    if (holders.length === 0 || holders.some(({ api }) => api === "ollama")) {
      return unknownModel({ model, mayUse: getModelFilter(request.holderLimits) }, fleet);
    }
    return inferenceProblem("route-not-supported", new OllamaRouteError(name).message);
  }
}

/** @param fields the request, if the operation reports progress; otherwise a success has no body */
function respond(
  request: FastifyRequest,
  reply: FastifyReply,
  fields: Fields | undefined,
  work: (response: ChangeResponse) => Promise<void>,
): void {
  const response = new ChangeResponse(request, reply, fields !== undefined && fields["stream"] !== false);
  work(response).then(
    () => {
      if (fields === undefined) response.succeedEmpty();
      else response.succeed();
    },
    (error: unknown) => {
      response.fail(error);
    },
  );
}

function toBackendRequest(
  request: FastifyRequest,
  method: BackendRequest["method"],
  path: string,
  body: BackendRequest["body"],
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
