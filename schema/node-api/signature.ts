/** Signatures for the node API: JWTs (HS256) keyed with the join token, which is itself never sent. */
import { createHash, type KeyObject } from "node:crypto";

/** Distinct JWT types prevent a request, a response and a user token from being used as one another. */
export const requestType = "quorumkit-request+jwt";
export const responseType = "quorumkit-answer+jwt";

const ttlSeconds = 30;

/** `body` is the body's digest. */
export type SignedMessage = { method: string; path: string; body: string } | { status: number; body: string };

interface Signer {
  nodeId: string;
  cluster: string;
  key: KeyObject;
  now: () => number;
}

/** Signs a single request, or the response to it. */
export async function signMessage(signer: Signer, requestId: string, message: SignedMessage): Promise<string> {
  // Loaded lazily, which saves memory on nodes without a join token.
  const { SignJWT } = await import("jose");
  const time = signer.now();
  return new SignJWT({ ...message, time })
    .setProtectedHeader({ alg: "HS256", typ: "status" in message ? responseType : requestType })
    .setIssuer(signer.nodeId)
    .setAudience(signer.cluster)
    .setIssuedAt(Math.floor(time / 1000))
    .setExpirationTime(Math.floor(time / 1000) + ttlSeconds)
    .setJti(requestId)
    .sign(signer.key);
}

/** SHA-256 in base64url. */
export function computeDigest(body: string | Uint8Array): string {
  return createHash("sha256").update(body).digest("base64url");
}
