/** Evaluates the certificate that an endpoint presents. Pure. */
import { checkServerIdentity } from "node:tls";
import type { Finding } from "../checks.ts";
import type { Handshake } from "./client.ts";
import { type CheckContext, formatTime } from "./context.ts";

const warningWindow = 30 * 86_400_000;

interface Expectation {
  /** The names that clients use. */
  names: readonly string[];
  issuedByKit: boolean;
}

export function checkCertificate(
  { error, certificate, chain }: Handshake,
  { names, issuedByKit }: Expectation,
  { stack, now }: Pick<CheckContext, "stack" | "now">,
): Finding {
  const name = "TLS";
  const subject = `the certificate for ${names.join(", ")}`;
  const issuer = chain[0]?.issuer.replaceAll("\n", ", ") ?? "unknown";
  const renew = issuedByKit ? `run pulumi up --stack ${stack}, which renews it` : "install a new certificate";
  const expiry = Math.min(...chain.map(({ validTo }) => Date.parse(validTo)));
  if (error === "CERT_NOT_YET_VALID") {
    return { name, state: "failed", found: `${subject} is not valid yet`, fix: "check the clock of this host" };
  }
  if (error !== undefined && error !== "CERT_HAS_EXPIRED" && error !== "ERR_TLS_CERT_ALTNAME_INVALID") {
    const trusted = issuedByKit ? "this stack's CA" : "a CA that this host trusts";
    const fix = issuedByKit
      ? `a different server may have this address, or a key rotation did not finish: run npx quorumkit start --refresh --stack ${stack}`
      : "add the intermediate certificates to the certificate file, or pass a private CA with --ca-file";
    return { name, state: "failed", found: `${subject} is not signed by ${trusted} (${error}; issuer ${issuer})`, fix };
  }
  if (error === "CERT_HAS_EXPIRED" || expiry <= now()) {
    return { name, state: "failed", found: `${subject}, or its CA, has expired`, fix: renew };
  }
  const uncovered = names.filter((host) => checkServerIdentity(host, certificate) !== undefined);
  if (error !== undefined || uncovered.length > 0) {
    const found = `the certificate is not valid for ${uncovered.join(", ")}. It has ${certificate.subjectaltname ?? "no names"}`;
    const fix = issuedByKit
      ? `add the name to security.tls.names, and run pulumi up --stack ${stack}`
      : "install a certificate with that name, or list the name that clients use in security.tls.names";
    return { name, state: "failed", found, fix };
  }
  const found = `valid for ${names.join(", ")} until ${formatTime(expiry)}, issued by ${issuer}`;
  return expiry - now() < warningWindow ? { name, state: "warning", found, fix: renew } : { name, state: "ok", found };
}
