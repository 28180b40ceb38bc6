/** Chooses the backends for model changes and model queries. */
import type { FastifyRequest } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";
import { copiesByModel, findNewestCopy } from "../fleet/catalog.ts";
import { modelKey, parseModelName, withTag } from "../model-name.ts";
import { hashString, rendezvous, serverHash } from "../scheduling/score.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Backend, Fleet } from "../types.ts";
import { type BackendCallDeps, hasBlob } from "./backend-calls.ts";
import type { Fields } from "./body.ts";
import { invalidField } from "./fields.ts";
import { inferenceProblem } from "../problems.ts";

const retryAfter = { "retry-after": "5" };

/**
 * Every node picks the same backend, because Ollama merges concurrent pulls of a model. Prefers a backend with an older
 * build, then any holder, then any backend. @throws ApiProblem if no backend is healthy
 */
export function backendForPull(fleet: Pick<Fleet, "list">, model: string): Backend {
  const usable = usableBackends(fleet, modelKey(model));
  const held = copiesByModel(usable).get(modelKey(model)) ?? [];
  if (held.length === 0) return requireOne(usable[0]);
  const { digest } = findNewestCopy(held);
  const outdated = held.find(({ copy }) => copy.digest !== digest);
  return requireOne((outdated ?? held[0])?.backend);
}

/**
 * Every node picks the same backend, because a load balancer spreads a model's uploads and its create request over all
 * nodes. @throws ApiProblem if no backend is healthy
 */
export function backendForUpload(fleet: Pick<Fleet, "list">): Backend {
  return requireOne(usableBackends(fleet)[0]);
}

/** Returns the backends that have a model: healthy ones first, then those with the served build, then local ones. */
export function rankHolders(fleet: Pick<Fleet, "holders" | "served">, model: string): Backend[] {
  const build = fleet.served(model)?.digest;
  const serves = ({ models }: Backend): number =>
    Number(models.some(({ name, digest }) => digest === build && modelKey(name) === modelKey(model)));
  return fleet
    .holders(model)
    .toSorted(
      (left, right) =>
        Number(right.healthy) - Number(left.healthy) ||
        serves(right) - serves(left) ||
        Number(right.local) - Number(left.local),
    );
}

/** Returns the backends that can accept changes, in an order that depends on `subject` and is the same on all nodes. */
function usableBackends(fleet: Pick<Fleet, "list">, subject = ""): Backend[] {
  const rank = (backend: Backend): number => rendezvous(hashString(subject), serverHash(backend));
  return fleet
    .list()
    .filter(({ healthy, draining, breaker }) => healthy && !draining && breaker !== "open")
    .sort((left, right) => rank(left) - rank(right));
}

function requireOne(backend: Backend | undefined): Backend {
  if (backend !== undefined) return backend;
  throw inferenceProblem("no-backend", "no model server is available; try again", { headers: retryAfter });
}

// A model is created on a backend that has its source model and blobs, wherever they were uploaded.

/**
 * The blobs may have been uploaded through another node. If no backend has all of them, the upload backend is chosen and
 * reports what is missing. @throws ApiProblem if no backend is healthy
 */
export async function backendForCreate(
  deps: BackendCallDeps,
  { from, files, adapters }: Fields,
  { id: requestId }: FastifyRequest,
): Promise<Backend> {
  const { fleet } = deps;
  const fallback = backendForUpload(fleet);
  const source = typeof from === "string" && from !== "" ? withTag(from) : undefined;
  const digests = [files, adapters].flatMap((part) => Object.values((part ?? {}) as Readonly<Record<string, string>>));
  const holders = source === undefined ? [] : rankHolders(fleet, source);
  const usable = usableBackends(fleet);
  // If no backend has the source model, the first one pulls it.
  const candidates = holders.length === 0 ? usable : holders.filter((backend) => usable.includes(backend));
  if (digests.length === 0) return candidates[0] ?? fallback;
  for (const backend of candidates) {
    const found = await Promise.all(digests.map((digest) => hasBlob(deps, backend, digest, requestId)));
    if (found.every(Boolean)) return backend;
  }
  return fallback;
}

// Restricts registries, so that a client cannot use a model name to make a model server call an arbitrary host.

type Pulls = InferenceSettings["pulls"];

/** Only letters, digits and Ollama's separators: no scheme, user info or escapes. */
const plainName = /^[A-Za-z0-9_.:/-]{1,255}$/;

/** @throws ApiProblem forbidden if clients may not change models */
export function requirePullsEnabled({ enabled }: Pulls): void {
  if (enabled) return;
  throw new ApiProblem("forbidden", "models cannot be changed through this gateway: inference.pulls.enabled is off");
}

/** Validates a name that is only used on the model server and never fetched. @throws ApiProblem if it is invalid */
export function requireName(field: string, name: string): void {
  if (!plainName.test(name) || name.includes("//") || parseModelName(name) === undefined) {
    throw invalidField(field, `'${name.slice(0, 300)}' is not a valid model name, such as llama3.2:1b`);
  }
}

/** @throws ApiProblem registry-not-allowed if the name's registry is not in the config, or is hidden in a URL */
export function requireRegistry(field: string, name: string, { registries }: Pulls): void {
  const host = plainName.test(name) && !name.includes("//") ? parseModelName(name)?.host.toLowerCase() : undefined;
  if (host !== undefined && registries.some((registry) => registry.toLowerCase() === host)) return;
  if (host === undefined && plainName.test(name) && !name.includes("//")) requireName(field, name);
  throw inferenceProblem(
    "registry-not-allowed",
    `body ${field}: the registry ${host ?? `'${name.slice(0, 300)}'`} is not allowed (allowed: ${registries.join(", ") || "none"}); ` +
      "see inference.pulls.registries",
    { members: { field } },
  );
}

/** @throws ApiProblem if the request skips the registry's certificate check, or delegates to a remote host */
export function requireSafeOptions(fields: Fields, { insecure }: Pulls): void {
  if (fields["insecure"] === true && !insecure) {
    throw new ApiProblem("forbidden", "body insecure: inference.pulls.insecure is off", {
      members: { field: "insecure" },
    });
  }
  const remote = Object.keys(fields).find((name) => /^remote_/i.test(name));
  if (remote !== undefined) {
    throw new ApiProblem("forbidden", `body ${remote}: remote models are not supported`, {
      members: { field: remote },
    });
  }
}

/** Checks that the files of a new model refer to uploaded blobs. @throws ApiProblem otherwise */
export function requireBlobs(field: string, files: unknown): void {
  if (files === undefined || files === null) return;
  for (const [name, digest] of Object.entries(files as Fields)) {
    if (name.split(/[/\\]/).includes("..") || /^[/\\]|^[a-z]+:/i.test(name)) {
      throw invalidField(`${field}.${name.slice(0, 100)}`, "must be a relative file name without ..");
    }
    if (typeof digest !== "string" || !/^sha256[:-][0-9a-f]{64}$/.test(digest)) {
      throw invalidField(`${field}.${name.slice(0, 100)}`, "must be a blob digest, sha256:<64 hex digits>");
    }
  }
}
