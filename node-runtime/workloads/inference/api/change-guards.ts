/** Validates model changes, so that a client cannot use a model name to make a model server call an arbitrary host. */
import { ApiProblem } from "../../../http/problem.ts";
import { parseModelName } from "../model-name.ts";
import { inferenceProblem } from "../problems.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Fields } from "./body.ts";
import { invalidField } from "./fields.ts";

type Pulls = InferenceSettings["pulls"];

/** Only letters, digits and Ollama's separators: no scheme, user info or escapes. */
const plainName = /^[A-Za-z0-9_.:/-]{1,255}$/;

/** @throws ApiProblem forbidden if clients may not change models */
export function requirePullsEnabled({ enabled }: Pulls): void {
  if (enabled) return;
  throw new ApiProblem("forbidden", "models cannot be changed through this gateway: inference.pulls.enabled is off");
}

/**
 * Validates a name that is only used on the model server and never fetched.
 * @throws ApiProblem if it is invalid
 */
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

/**
 * Checks that the files of a new model refer to uploaded blobs.
 * @throws ApiProblem otherwise
 */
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

/** Ollama sends every request for such a name to ollama.com. */
export function isCloudName(name: string): boolean {
  return /:(?:[^:/]*-)?cloud$/i.test(name);
}

/** @throws ApiProblem if Ollama would not treat the name of a new model as a local one */
export function requireLocalName(field: string, name: string): void {
  requireName(field, name);
  if (isCloudName(name)) {
    throw invalidField(
      field,
      `Ollama would send the requests for '${name}' to its cloud; choose a tag that does not end with cloud`,
    );
  }
}
