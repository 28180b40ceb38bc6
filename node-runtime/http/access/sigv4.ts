/** Parses and verifies AWS Signature Version 4, which the AWS SDKs send instead of a bearer credential. */
import { createHmac, hash, randomBytes, timingSafeEqual } from "node:crypto";
import type { FastifyRequest } from "fastify";
import { getClientOrigin } from "../client-origin.ts";
import { ApiProblem } from "../problem.ts";
import type { Keyring, Principal } from "./keyring.ts";

const algorithm = "AWS4-HMAC-SHA256";
const maxSkewMinutes = 15;

/** The scope is matched from the right, because an API key or its name may contain slashes. */
const authorizationPattern =
  /^AWS4-HMAC-SHA256 +Credential=(.{1,512})\/(\d{8}\/[^/]{0,64}\/sqs\/aws4_request), *SignedHeaders=([^\s,]{1,1024}), *Signature=([0-9a-f]{64})$/;

/** An unknown name is verified with this secret, so that it takes as long to reject as a wrong signature. */
const decoy = { secret: randomBytes(32).toString("hex"), principal: undefined };

/** A missing or rejected signature. The detail never quotes the request, because the access key ID may be an API key. */
export class SignatureProblem extends ApiProblem {
  readonly awsCode: "IncompleteSignature" | "MissingAuthenticationToken" | "RequestExpired" | "SignatureDoesNotMatch";

  constructor(awsCode: SignatureProblem["awsCode"], detail: string) {
    super("unauthorized", detail);
    this.awsCode = awsCode;
  }
}

/** Returns true if a request claims to be signed, on a route that accepts that. It verifies nothing. */
export function hasSigV4({ headers, routeOptions }: FastifyRequest): boolean {
  return routeOptions.config.sigV4 === true && headers.authorization?.startsWith("AWS4-") === true;
}

/**
 * Returns the principal of a signed request whose body has arrived. The access key ID is either the name of an API key that
 * signed the request, or the API key itself: a node that has only a key's hash cannot verify a signature.
 * @throws SignatureProblem, which does not reveal whether a key of that name exists
 */
export function authenticateSigV4(request: FastifyRequest, keyring: Keyring, now: number): Principal {
  const [, accessKeyId, scope = "", signedHeaders = "", signature = ""] =
    authorizationPattern.exec(request.headers.authorization ?? "") ?? [];
  if (accessKeyId === undefined) {
    throw new SignatureProblem("IncompleteSignature", `the signature must use ${algorithm} and the service sqs`);
  }
  const bearer = keyring.find(keyring.digest(accessKeyId));
  if (bearer !== undefined) return bearer;

  const names = signedHeaders.split(";");
  if (!names.includes("host") || !names.includes("x-amz-target")) {
    throw new SignatureProblem("IncompleteSignature", "the signed headers must include host and x-amz-target");
  }
  const timestamp = readTimestamp(request, scope, now);
  const stringToSign = [algorithm, timestamp, scope, hash("sha256", formatCanonicalRequest(request, names))].join("\n");
  for (const { secret, principal } of keyring.findSigningKeys(accessKeyId) ?? [decoy]) {
    const expected = [...scope.split("/"), stringToSign].reduce(
      (key, text) => createHmac("sha256", key).update(text).digest(),
      Buffer.from(`AWS4${secret}`),
    );
    if (timingSafeEqual(expected, Buffer.from(signature, "hex")) && principal !== undefined) return principal;
  }
  throw new SignatureProblem(
    "SignatureDoesNotMatch",
    "unknown credential; set the access key ID to an API key. A key's name works as the access key ID only if the nodes " +
      "have the key in plain text, and the secret access key is that key",
  );
}

function readTimestamp({ headers }: FastifyRequest, scope: string, now: number): string {
  const timestamp = String(headers["x-amz-date"]);
  const signedAt = Date.parse(timestamp.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)$/, "$1-$2-$3:$4:$5"));
  if (Number.isNaN(signedAt) || !timestamp.startsWith(`${scope.slice(0, 8)}T`)) {
    throw new SignatureProblem("IncompleteSignature", "x-amz-date must be a time on the date of the credential scope");
  }
  if (Math.abs(now - signedAt) <= maxSkewMinutes * 60_000) return timestamp;
  const detail = `x-amz-date is more than ${maxSkewMinutes} minutes from the node's time, ${new Date(now).toISOString()}`;
  throw new SignatureProblem("RequestExpired", detail);
}

function formatCanonicalRequest(request: FastifyRequest, names: readonly string[]): string {
  const { headersDistinct } = request.raw;
  const readHeader = (name: string): string =>
    name === "host"
      ? getClientOrigin(request).replace(/^\w+:\/\//, "")
      : (headersDistinct[name] ?? []).join(",").replace(/\s+/g, " ");
  return [
    request.method,
    // SQS URLs have neither a query nor characters that need encoding. Any other URL fails the verification.
    request.originalUrl,
    "",
    ...names.map((name) => `${name}:${readHeader(name)}`),
    "",
    names.join(";"),
    // Never x-amz-content-sha256, which only claims to be the body's hash.
    hash("sha256", (request.body as Buffer | undefined) ?? ""),
  ].join("\n");
}
