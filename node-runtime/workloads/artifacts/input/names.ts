/** The syntax of repository names, tags and digests, as in the OCI distribution specification. */
import { coversPattern } from "@quorumkit/schema/internal/kit/covers.ts";
import { artifactProblem } from "../problems.ts";

export type Algorithm = "sha256" | "sha512";

export const maxNameLength = 255;
export const namePattern = /^[a-z0-9]+(?:(?:[./]|__?|-+)[a-z0-9]+)*$/;
export const tagPattern = /^\w[\w.-]{0,127}$/;
export const digestPattern = /^(?:sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/;

export function quote(value: unknown): string {
  return JSON.stringify(value ?? null).slice(0, 300);
}

export function isName(name: unknown): name is string {
  return typeof name === "string" && name.length <= maxNameLength && namePattern.test(name);
}

/** @throws ApiProblem */
export function parseName(name: string): string {
  if (isName(name)) return name;
  const rule = `use up to ${maxNameLength} lowercase letters and digits, with single separators (/ . _ -) between them`;
  throw artifactProblem("invalid-name", `${quote(name)} is not a valid repository name: ${rule}`);
}

export function isTag(tag: unknown): tag is string {
  return typeof tag === "string" && tagPattern.test(tag);
}

/** @throws ApiProblem */
export function parseTag(tag: unknown): string {
  if (isTag(tag)) return tag;
  const rule = "use up to 128 letters, digits and _ . -, and do not start with . or -";
  throw artifactProblem("invalid-manifest", `${quote(tag)} is not a valid tag: ${rule}`);
}

export function isDigest(digest: unknown): digest is string {
  return typeof digest === "string" && digestPattern.test(digest);
}

/** @throws ApiProblem */
export function parseDigest(digest: unknown): string {
  if (isDigest(digest)) return digest;
  const rule = "use sha256: and 64 lowercase hex digits, or sha512: and 128";
  throw artifactProblem("invalid-digest", `${quote(digest)} is not a valid digest: ${rule}`);
}

export function algorithmOf(digest: string | undefined): Algorithm {
  return digest?.startsWith("sha512:") === true ? "sha512" : "sha256";
}

/** @param patterns in which `*` matches any characters */
export function matchesAny(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => coversPattern(pattern, name));
}

const registryPath = /^(\/v2\/)(.+)(\/(?:blobs\/uploads\/[^/]*|(?:blobs|manifests|referrers)\/[^/]+|tags\/list))$/;
const artifactPath = /^(\/api\/v1\/artifacts\/)(?!-\/)(.+?)(\/-\/.*)?$/;

/** Escapes the slashes of the repository name in a URL, so that the router sees one path parameter. */
export function escapeName(url: string): string {
  const queryStart = url.indexOf("?");
  const path = queryStart === -1 ? url : url.slice(0, queryStart);
  const [, prefix, name, rest = ""] = registryPath.exec(path) ?? artifactPath.exec(path) ?? [];
  return name === undefined ? url : `${prefix}${name.replaceAll("/", "%2F")}${rest}${url.slice(path.length)}`;
}
