/** Derives the credentials that all regions share from `regions.secret`, so that no stack reads another's state. Pure. */
import { createECDH, createPrivateKey, hkdfSync } from "node:crypto";

/** The purpose of a token. These names are inputs to the derivation, so renaming one changes the token. */
export type SharedToken =
  | "join-token"
  | "admin-token"
  | "backup-password"
  | "witness-join-token"
  | "witness-token"
  | `api-key/${string}`;

export interface KeySource {
  secret: string;
  /** The cluster name, so that two clusters with the same secret get different keys. */
  name: string;
}

function derive({ secret, name }: KeySource, purpose: string, length: number): Buffer {
  return Buffer.from(hkdfSync("sha256", secret, `quorumkit/${name}`, purpose, length));
}

/** 256 bits, in hexadecimal. */
export function deriveSharedToken(source: KeySource, purpose: SharedToken): string {
  return derive(source, purpose, 32).toString("hex");
}

/** The order of the P-256 group. */
const curveOrder = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/** Derives the CA's private key (ECDSA P-256, PEM). */
export function deriveCaKey(source: KeySource): string {
  // Using 64 more bits than the order avoids modulo bias (FIPS 186-5, A.2.1).
  const scalar = (BigInt(`0x${derive(source, "authority", 40).toString("hex")}`) % (curveOrder - 1n)) + 1n;
  const d = Buffer.from(scalar.toString(16).padStart(64, "0"), "hex");
  const curve = createECDH("prime256v1");
  curve.setPrivateKey(d);
  const point = curve.getPublicKey();
  const x = point.subarray(1, 33).toString("base64url");
  const y = point.subarray(33).toString("base64url");
  const key = createPrivateKey({ format: "jwk", key: { kty: "EC", crv: "P-256", d: d.toString("base64url"), x, y } });
  return key.export({ format: "pem", type: "pkcs8" }).toString();
}
