/** Ollama cannot send a password. It signs its request for a token with the SSH key in `~/.ollama/id_ed25519`. */
import { createPublicKey, hash, verify } from "node:crypto";
import { ApiProblem } from "../../../http/problem.ts";
import type { ArtifactContext } from "../context.ts";

/** The base64 of a public key in SSH's format, and that of an Ed25519 signature. */
const header = /^([\w+/]{68}):([\w+/]{86}==)$/;
const emptyBodyHash = btoa(hash("sha256", ""));
const maxAgeSeconds = 300;

/** Returns the repository patterns that a public key may pull. */
export function listOllamaRepositories(
  { settings }: Pick<ArtifactContext, "settings">,
  key: string | undefined,
): string[] {
  const entries = settings().ollamaKeys ?? [];
  return entries.flatMap(({ publicKey, repositories }) => (publicKey.split(/\s+/)[1] === key ? repositories : []));
}

/**
 * @param url the request's URL under `artifacts.external_url`. A host from the request would admit signatures for other registries
 * @returns the public key; undefined if the request is not from Ollama
 * @throws ApiProblem if the key is unknown, or the signature is wrong or old
 */
export function authenticateOllama(
  deps: ArtifactContext,
  authorization: string | undefined,
  url: string,
): string | undefined {
  const [, key, signature] = header.exec(authorization ?? "") ?? [];
  if (key === undefined || signature === undefined) return undefined;
  if (listOllamaRepositories(deps, key).length === 0) {
    throw new ApiProblem("forbidden", `to pull a private model, add "ssh-ed25519 ${key}" to artifacts.ollama_keys`);
  }
  const x = Buffer.from(key, "base64").subarray(-32).toString("base64url");
  const publicKey = createPublicKey({ format: "jwk", key: { kty: "OKP", crv: "Ed25519", x } });
  const signedAt = Number(URL.parse(url)?.searchParams.get("ts"));
  const isValid = verify(null, Buffer.from(`GET,${url},${emptyBodyHash}`), publicKey, Buffer.from(signature, "base64"));
  if (isValid && Math.abs(deps.now() / 1000 - signedAt) <= maxAgeSeconds) return key;
  throw new ApiProblem("forbidden", "the signature is not valid for this URL, or the client's clock is wrong");
}
