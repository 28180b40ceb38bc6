/** Which backends a change of models, or a question about one, goes to. */
import type { FastifyRequest } from "fastify";
import { ApiProblem } from "../../../http/problem.ts";
import { copiesByModel, newestOf } from "../fleet/catalog.ts";
import { modelKey, parseModelName, withTag } from "../model-name.ts";
import { hashOf, rendezvous, serverHash } from "../scheduling/score.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Backend, Fleet } from "../types.ts";
import { type AskingParts, hasBlob } from "./answers.ts";
import type { Fields } from "./body.ts";
import { invalid } from "./fields.ts";
import { inferenceProblem } from "../problems.ts";

const retryAfter = { "retry-after": "5" };

/**
 * The same one on every node, since Ollama joins the pulls of one model: one with an older build of it, else one that has
 * it, else any.
 * @throws ApiProblem where none is healthy
 */
export function backendForPull(fleet: Pick<Fleet, "list">, model: string): Backend {
  const usable = usableBackends(fleet, modelKey(model));
  const held = copiesByModel(usable).get(modelKey(model)) ?? [];
  if (held.length === 0) return requireOne(usable[0]);
  const { digest } = newestOf(held);
  const outdated = held.find(({ copy }) => copy.digest !== digest);
  return requireOne((outdated ?? held[0])?.backend);
}

/**
 * The same one on every node: a load balancer spreads the uploads of a model and its making over all of them.
 * @throws ApiProblem where none is healthy
 */
export function backendForUpload(fleet: Pick<Fleet, "list">): Backend {
  return requireOne(usableBackends(fleet)[0]);
}

/** Those that have a model: healthy ones first, then those with the build that is served, then this node's own. */
export function holdersOf(fleet: Pick<Fleet, "holders" | "served">, model: string): Backend[] {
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

/** Those that changes can go to, in an order that follows from the subject and that all nodes agree on. */
function usableBackends(fleet: Pick<Fleet, "list">, subject = ""): Backend[] {
  const placeOf = (backend: Backend): number => rendezvous(hashOf(subject), serverHash(backend));
  return fleet
    .list()
    .filter(({ healthy, draining, breaker }) => healthy && !draining && breaker !== "open")
    .sort((left, right) => placeOf(left) - placeOf(right));
}

function requireOne(backend: Backend | undefined): Backend {
  if (backend !== undefined) return backend;
  throw inferenceProblem("no-backend", "no model server can be used now; try again", { headers: retryAfter });
}

// On which backend a model is made: one that has what it is made of, wherever its parts were uploaded.

/**
 * Uploads may have come through another node than the request that uses them. Where no backend has all parts, the one for
 * uploads says what is missing.
 * @throws ApiProblem where none is healthy
 */
export async function backendForCreate(
  parts: AskingParts,
  { from, files, adapters }: Fields,
  { id: requestId }: FastifyRequest,
): Promise<Backend> {
  const { fleet } = parts;
  const byDefault = backendForUpload(fleet);
  const source = typeof from === "string" && from !== "" ? withTag(from) : undefined;
  const digests = [files, adapters].flatMap((part) => Object.values((part ?? {}) as Readonly<Record<string, string>>));
  const holders = source === undefined ? [] : holdersOf(fleet, source);
  const usable = usableBackends(fleet);
  // Of a model that nobody has, the first one pulls it.
  const candidates = holders.length === 0 ? usable : holders.filter((backend) => usable.includes(backend));
  if (digests.length === 0) return candidates[0] ?? byDefault;
  for (const backend of candidates) {
    const found = await Promise.all(digests.map((digest) => hasBlob(parts, backend, digest, requestId)));
    if (found.every(Boolean)) return backend;
  }
  return byDefault;
}

// Where models may come from and go to: names must not make a model server call whatever host a client likes.

type Pulls = InferenceSettings["pulls"];

/** Letters, digits and what Ollama's names are put together with: no scheme, no user, no escape. */
const plainName = /^[A-Za-z0-9_.:/-]{1,255}$/;

/** @throws ApiProblem forbidden where clients may not change models at all */
export function requirePulls({ enabled }: Pulls): void {
  if (enabled) return;
  throw new ApiProblem("forbidden", "models can't be changed through this gateway: inference.pulls.enabled is off");
}

/** A name that stays on the model server: nothing is fetched for it. @throws ApiProblem for what is no name */
export function requireName(field: string, name: string): void {
  if (!plainName.test(name) || name.includes("//") || parseModelName(name) === undefined) {
    throw invalid(field, `'${name.slice(0, 300)}' is not a name of a model, such as llama3.2:1b`);
  }
}

/** @throws ApiProblem registry-not-allowed for a name whose registry isn't one of the config's, or is hidden in a URL */
export function requireRegistry(field: string, name: string, { registries }: Pulls): void {
  const host = plainName.test(name) && !name.includes("//") ? parseModelName(name)?.host.toLowerCase() : undefined;
  if (host !== undefined && registries.some((registry) => registry.toLowerCase() === host)) return;
  if (host === undefined && plainName.test(name) && !name.includes("//")) requireName(field, name);
  throw inferenceProblem(
    "registry-not-allowed",
    `body ${field}: models come from and go to ${registries.join(", ") || "no registry"}, not ${host ?? `'${name.slice(0, 300)}'`}; ` +
      "inference.pulls.registries has the list",
    { members: { field } },
  );
}

/** @throws ApiProblem where the certificate of a registry shall not be checked, or another host shall do the work */
export function requireHarmless(fields: Fields, { insecure }: Pulls): void {
  if (fields["insecure"] === true && !insecure) {
    throw new ApiProblem("forbidden", "body insecure: inference.pulls.insecure is off", {
      members: { field: "insecure" },
    });
  }
  const remote = Object.keys(fields).find((name) => /^remote_/i.test(name));
  if (remote !== undefined) {
    throw new ApiProblem("forbidden", `body ${remote}: models of other hosts are not served here`, {
      members: { field: remote },
    });
  }
}

/** Files of a new model are blobs that were uploaded before. @throws ApiProblem for anything else */
export function requireBlobs(field: string, files: unknown): void {
  if (files === undefined || files === null) return;
  for (const [name, digest] of Object.entries(files as Fields)) {
    if (name.split(/[/\\]/).includes("..") || /^[/\\]|^[a-z]+:/i.test(name)) {
      throw invalid(
        `${field}.${name.slice(0, 100)}`,
        "must be the name of a file, without a path that leads elsewhere",
      );
    }
    if (typeof digest !== "string" || !/^sha256[:-][0-9a-f]{64}$/.test(digest)) {
      throw invalid(`${field}.${name.slice(0, 100)}`, "must be the digest of a blob, sha256:<64 hex digits>");
    }
  }
}
