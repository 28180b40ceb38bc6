/** What all regions share, derived from `regions.secret`, so that no stack reads another's state. Pure. */
import { createECDH, createPrivateKey, hkdfSync } from "node:crypto";

/** What a token is for. The names go into the derivation: another one is another token. */
export type SharedToken = "join-token" | "admin-token" | "backup-password" | "witness-join-token" | "witness-token";

/** Whose they are. */
export interface KeySource {
  secret: string;
  /** Name of the cluster: two of them that were given one secret share nothing. */
  name: string;
}

function derive({ secret, name }: KeySource, purpose: string, length: number): Buffer {
  return Buffer.from(hkdfSync("sha256", secret, `quorumkit/${name}`, purpose, length));
}

/** 256 bits, in hexadecimal. */
export function sharedToken(source: KeySource, purpose: SharedToken): string {
  return derive(source, purpose, 32).toString("hex");
}

/** Of the group of P-256. */
const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/** The private key of the authority (ECDSA P-256), in PEM. */
export function authorityKey(source: KeySource): string {
  // 64 bits more than the order has leave no bias (FIPS 186-5, A.2.1).
  const scalar = (BigInt(`0x${derive(source, "authority", 40).toString("hex")}`) % (order - 1n)) + 1n;
  const d = Buffer.from(scalar.toString(16).padStart(64, "0"), "hex");
  const curve = createECDH("prime256v1");
  curve.setPrivateKey(d);
  const point = curve.getPublicKey();
  const [x, y] = [point.subarray(1, 33).toString("base64url"), point.subarray(33).toString("base64url")];
  const key = createPrivateKey({ format: "jwk", key: { kty: "EC", crv: "P-256", d: d.toString("base64url"), x, y } });
  return key.export({ format: "pem", type: "pkcs8" }).toString();
}
