/** Reads and validates the certificate files of a TLS group. */
import { createHash, createPrivateKey, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { createSecureContext } from "node:tls";
import { describeError } from "../config/file.ts";

/** The file options of a TLS group in the config. */
export interface CertificatePaths {
  certFile?: string | undefined;
  keyFile?: string | undefined;
  caFile?: string | undefined;
}

export interface CertificateMaterial {
  cert: Buffer;
  key: Buffer;
  /** Undefined if there is no ca_file. */
  ca: Buffer | undefined;
  /** The earliest expiry in the certificate chain. */
  notAfter: Date;
  /** A digest of the contents of all files. */
  digest: string;
}

/**
 * Reads the files and verifies that they work together.
 * @param option the group's path in the config, for example `api.tls`
 * @throws Error that names the option, the file and the problem, but never the content
 */
export async function readMaterial(option: string, paths: CertificatePaths): Promise<CertificateMaterial> {
  const { certFile, keyFile, caFile } = paths;
  if (certFile === undefined || keyFile === undefined) {
    throw new Error(`${option} requires ${option}.cert_file and ${option}.key_file`);
  }
  const [cert, key, ca] = await Promise.all([
    readPem(`${option}.cert_file`, certFile),
    readPem(`${option}.key_file`, keyFile),
    caFile === undefined ? undefined : readPem(`${option}.ca_file`, caFile),
  ]);
  const chain = parseChain(`${option}.cert_file: ${certFile}`, cert);
  if (ca !== undefined) parseChain(`${option}.ca_file: ${caFile ?? ""}`, ca);
  checkKey(`${option}.key_file: ${keyFile}`, key, chain[0]);
  if (option === "p2p.tls") checkUsage(`${option}.cert_file: ${certFile}`, chain[0]);
  try {
    createSecureContext({ cert, key, ...(ca === undefined ? {} : { ca }) });
  } catch (error) {
    throw new Error(`${option}: ${certFile} cannot be used for TLS: ${describeError(error)}`, { cause: error });
  }
  const digest = createHash("sha256");
  for (const part of [cert, key, ca ?? Buffer.alloc(0)]) digest.update(`${part.length}:`).update(part);
  return {
    cert,
    key,
    ca,
    notAfter: new Date(Math.min(...chain.map(({ validTo }) => Date.parse(validTo)))),
    digest: digest.digest("hex"),
  };
}

/** Returns whether the first certificate covers all DNS names and IP addresses of the second. */
export function coversSubjectAltNames(
  certificate: Pick<CertificateMaterial, "cert">,
  other: Pick<CertificateMaterial, "cert">,
): boolean {
  const [own, wanted] = [certificate, other].map(
    ({ cert }) => new X509Certificate(cert).subjectAltName?.split(", ") ?? [],
  );
  return wanted?.every((name) => own?.includes(name)) === true;
}

export function isValidForHost({ cert }: Pick<CertificateMaterial, "cert">, host: string): boolean {
  const certificate = new X509Certificate(cert);
  return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined;
}

/** @throws Error that names the option if the file is unreadable */
export async function readPem(option: string, path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    throw new Error(`${option}: ${path} cannot be read: ${describeError(error)}`, { cause: error });
  }
}

/**
 * Parses the certificates in a PEM file.
 * @param label prefix for error messages
 */
function parseChain(label: string, pem: Buffer): [X509Certificate, ...X509Certificate[]] {
  const blocks = pem.toString("latin1").match(/-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g) ?? [];
  try {
    const [first, ...others] = blocks.map((block) => new X509Certificate(block));
    if (first !== undefined) return [first, ...others];
  } catch (error) {
    throw new Error(`${label} contains an invalid certificate`, { cause: error });
  }
  throw new Error(`${label} does not contain a PEM certificate`);
}

/** Members are also each other's clients. With a server-only certificate, a node would wait for its peers forever. */
function checkUsage(label: string, certificate: X509Certificate): void {
  // Without the extension, the certificate is valid for both uses.
  const keyUsage = certificate.keyUsage as string[] | undefined;
  if (keyUsage === undefined) return;
  const missing = Object.entries({ serverAuth: "1.3.6.1.5.5.7.3.1", clientAuth: "1.3.6.1.5.5.7.3.2" })
    .filter(([, id]) => !keyUsage.includes(id))
    .map(([name]) => name);
  if (missing.length === 0) return;
  throw new Error(
    `${label}: its extended key usage lacks ${missing.join(" and ")}; issue a certificate with serverAuth and clientAuth`,
  );
}

function checkKey(label: string, pem: Buffer, certificate: X509Certificate): void {
  let matches: boolean;
  try {
    matches = certificate.checkPrivateKey(createPrivateKey(pem));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const encrypted = code === "ERR_MISSING_PASSPHRASE";
    throw new Error(
      `${label} ${encrypted ? "is encrypted; the key must be unencrypted" : "does not contain a PEM private key"}`,
      {
        cause: error,
      },
    );
  }
  if (!matches) throw new Error(`${label} does not match the certificate`);
}

// Pure functions that identify CAs by a fingerprint that stays the same if a CA is renewed with the same key.

export function getCaFingerprints(bundle: Buffer): string[] {
  return [...new Set(parseChain("the CA bundle", bundle).map(computeCaFingerprint))];
}

/** Returns the fingerprint of the CA in `ca` that the certificate chains to, or undefined if there is none. */
export function findIssuingCaFingerprint({ cert, ca }: Pick<CertificateMaterial, "cert" | "ca">): string | undefined {
  if (ca === undefined) return undefined;
  const trusted = parseChain("the CA bundle", ca);
  const [first, ...intermediates] = parseChain("the certificate", cert);
  for (let current: X509Certificate | undefined = first; current !== undefined;) {
    const issued: X509Certificate = current;
    const anchor = trusted.find((issuer) => isIssuer(issuer, issued));
    if (anchor !== undefined) return computeCaFingerprint(anchor);
    // Each intermediate is used only once, so that a cycle terminates.
    const next = intermediates.findIndex((issuer) => isIssuer(issuer, issued));
    current = next < 0 ? undefined : intermediates.splice(next, 1)[0];
  }
  return undefined;
}

/** Returns the first certificate of a chain and its roots. Intermediate CAs may be public, and issue certificates to anyone. */
export function getLeafAndRoots(chain: Buffer): string[] {
  const [leaf, ...issuers] = parseChain("the certificate", chain);
  return [leaf, ...issuers.filter((issuer) => isIssuer(issuer, issuer))].map(String);
}

/** Successive CAs may have the same name, so the signature must be verified too. */
function isIssuer(issuer: X509Certificate, issued: X509Certificate): boolean {
  return issued.checkIssued(issuer) && issued.verify(issuer.publicKey);
}

function computeCaFingerprint({ subject, publicKey }: X509Certificate): string {
  const key = publicKey.export({ type: "spki", format: "der" });
  return createHash("sha256").update(subject).update("\0").update(key).digest("base64url").slice(0, 16);
}

/** Merges two CA bundles. If a CA is in both, the version from `newer` is used. */
export function mergeCaBundles(newer: Buffer, older: Buffer): string {
  const known = new Set(getCaFingerprints(newer));
  const olderOnly = parseChain("the CA bundle", older).filter((issuer) => !known.has(computeCaFingerprint(issuer)));
  return [newer.toString().trimEnd(), ...olderOnly.map(String), ""].join("\n").replaceAll(/\n{2,}/g, "\n");
}
