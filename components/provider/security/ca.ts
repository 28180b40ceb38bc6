/** A cluster's CA, which issues the certificates for TLS between its nodes (ECDSA P-256). */
// Must be imported before the x509 library.
import "reflect-metadata";
import { randomBytes, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";

/** A certificate with its private key, both in PEM. */
export interface KeyedCertificate {
  certificate: string;
  key: string;
}

interface CertificateSubject {
  /** The common name. Tools display it, but it has no effect. */
  name: string;
  /** The host names and IP addresses that the certificate is valid for. */
  hosts: readonly string[];
  /** With `server`, peers that require client certificates, such as etcd, reject it. Default: server and client. */
  use?: "server" | undefined;
}

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

/** Node clocks may lag behind the issuing host's. */
const clockSkewMs = 5 * 60_000;

/** Creates a CA. With `key`, renews the same CA with a new expiry, so that its earlier certificates stay valid. */
export async function createCa(name: string, now: number, expiresAt: number, key?: string): Promise<KeyedCertificate> {
  const keys = key === undefined ? await generateKeys() : await readKeys(key);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...validity(now, expiresAt),
    name: [{ CN: [name] }],
    keys,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: certificate.toString("pem"), key: await exportKeyPem(keys.privateKey) };
}

/** Issues a certificate for server authentication and, unless `use` is `server`, client authentication. */
export async function issueCertificate(
  ca: KeyedCertificate,
  { name, hosts, use }: CertificateSubject,
  now: number,
  expiresAt: number,
): Promise<KeyedCertificate> {
  const issuer = new x509.X509Certificate(ca.certificate);
  const issuerKeys = await readKeys(ca.key);
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.create({
    ...validity(now, Math.min(expiresAt, issuer.notAfter.getTime())),
    subject: [{ CN: [name] }],
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey: issuerKeys.privateKey,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([
        x509.ExtendedKeyUsage.serverAuth,
        ...(use === "server" ? [] : [x509.ExtendedKeyUsage.clientAuth]),
      ]),
      new x509.SubjectAlternativeNameExtension(hosts.map(alternativeName)),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuerKeys.publicKey),
    ],
  });
  return { certificate: certificate.toString("pem"), key: await exportKeyPem(keys.privateKey) };
}

function alternativeName(host: string): { type: "ip" | "dns"; value: string } {
  return { type: isIP(host) === 0 ? "dns" : "ip", value: host };
}

/** Certificate times have a resolution of one second. A serial number must be positive, so its first bit is 0. */
function validity(now: number, expiresAt: number) {
  const serial = randomBytes(16);
  serial[0] = (serial.readUInt8(0) & 0x7f) | 0x01;
  return {
    serialNumber: serial.toString("hex"),
    notBefore: new Date(now - clockSkewMs),
    notAfter: new Date(expiresAt),
  };
}

function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
}

async function exportKeyPem(key: webcrypto.CryptoKey): Promise<string> {
  return x509.PemConverter.encode(await webcrypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY");
}

/** Derives the key pair from a private key, which contains the public key. */
async function readKeys(pem: string): Promise<webcrypto.CryptoKeyPair> {
  const privateKey = await webcrypto.subtle.importKey("pkcs8", x509.PemConverter.decodeFirst(pem), algorithm, true, [
    "sign",
  ]);
  const { kty = "EC", crv = "P-256", x = "", y = "" } = await webcrypto.subtle.exportKey("jwk", privateKey);
  const publicKey = await webcrypto.subtle.importKey("jwk", { kty, crv, x, y }, algorithm, true, ["verify"]);
  return { privateKey, publicKey };
}
