/** Lets the provider see which backup password a node has loaded. */
import { createHmac } from "node:crypto";

const generatedFormat = /^[A-Za-z0-9]{48,}$/;

/**
 * The result is public, so it must not help to guess the password. The join token keys it. A single node has no join token,
 * so only a password in the generated format, which is too long to guess, has an ID there.
 */
export function getPublicPasswordId(password: string, joinToken: string | undefined): string | undefined {
  if (joinToken === undefined && !generatedFormat.test(password)) return undefined;
  const hmac = createHmac("sha256", joinToken?.trim() ?? "");
  return hmac.update(`backup password/${password}`).digest("hex").slice(0, 16);
}
