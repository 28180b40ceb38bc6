/** The certificates with which the components of a test Kubernetes cluster authenticate each other. */
// Must be imported before the x509 library.
import "reflect-metadata";
import { createPublicKey, randomBytes, webcrypto } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import * as x509 from "@peculiar/x509";
import type { Addresses } from "./network.ts";

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

interface Ca {
  certificate: x509.X509Certificate;
  keys: webcrypto.CryptoKeyPair;
}

/** Kubernetes reads the common name as the user and the organization as the group. */
interface Subject {
  name: string;
  group?: string;
  hosts?: readonly string[];
}

export interface Certificates {
  folder: string;
  /** Returns the path of a file that {@link createCertificates} writes, such as `ca.crt`. */
  file: (name: string) => string;
}

/** Writes `<name>.crt` and `<name>.key` for the control plane and every worker, plus the CA and token signing keys. */
export async function createCertificates(
  folder: string,
  addresses: Addresses,
  workers: readonly { name: string; address: string }[],
): Promise<Certificates> {
  mkdirSync(folder, { mode: 0o700, recursive: true });
  const [ca, frontProxy] = await Promise.all([createCa("kubernetes"), createCa("front-proxy")]);
  await writeCa(folder, "ca", ca);
  await writeCa(folder, "front-proxy-ca", frontProxy);
  const subjects: Record<string, Subject> = {
    apiserver: { name: "kube-apiserver", hosts: apiHosts(addresses) },
    "apiserver-to-kubelet": { name: "kube-apiserver-kubelet-client", group: "system:masters" },
    admin: { name: "admin", group: "system:masters" },
    "controller-manager": { name: "system:kube-controller-manager" },
    scheduler: { name: "system:kube-scheduler" },
    proxy: { name: "system:kube-proxy" },
    firewall: { name: "kube-router", group: "system:masters" },
  };
  for (const { name, address } of workers) {
    subjects[name] = { name: `system:node:${name}`, group: "system:nodes", hosts: [name, address] };
  }
  await Promise.all([
    ...Object.entries(subjects).map(([name, subject]) => writeIssued(folder, name, ca, subject)),
    writeIssued(folder, "front-proxy", frontProxy, { name: "front-proxy-client" }),
    writeTokenKeys(folder),
  ]);
  return { folder, file: (name) => join(folder, name) };
}

/** Returns a self-contained kubeconfig for a user with an issued certificate. */
export function kubeconfigText(server: string, [ca, certificate, key]: readonly [string, string, string]): string {
  const encoded = (text: string) => Buffer.from(text).toString("base64");
  const name = "lab";
  const config = {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name, cluster: { server, "certificate-authority-data": encoded(ca) } }],
    users: [{ name, user: { "client-certificate-data": encoded(certificate), "client-key-data": encoded(key) } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    "current-context": name,
  };
  return JSON.stringify(config, undefined, 2);
}

function apiHosts(addresses: Addresses): string[] {
  const service = [
    "kubernetes",
    "kubernetes.default",
    "kubernetes.default.svc",
    "kubernetes.default.svc.cluster.local",
  ];
  return ["localhost", ...service, "127.0.0.1", addresses.apiService, addresses.controlPlane];
}

async function createCa(name: string): Promise<Ca> {
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...validity(),
    name: [{ CN: [name] }],
    keys,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.digitalSignature, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate, keys };
}

async function writeIssued(folder: string, file: string, { certificate, keys }: Ca, subject: Subject) {
  const own = await generateKeys();
  const hosts = (subject.hosts ?? []).map((value) => ({ type: isIP(value) === 0 ? "dns" : "ip", value }) as const);
  const issued = await x509.X509CertificateGenerator.create({
    ...validity(),
    subject: [...(subject.group === undefined ? [] : [{ O: [subject.group] }]), { CN: [subject.name] }],
    issuer: certificate.subjectName,
    publicKey: own.publicKey,
    signingKey: keys.privateKey,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      ...(hosts.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(hosts)]),
      await x509.AuthorityKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  writePair(folder, file, issued.toString("pem"), await keyText(own.privateKey));
}

async function writeCa(folder: string, file: string, { certificate, keys }: Ca): Promise<void> {
  writePair(folder, file, certificate.toString("pem"), await keyText(keys.privateKey));
}

/** Writes the signing keys for service account tokens. */
async function writeTokenKeys(folder: string): Promise<void> {
  const key = await keyText((await generateKeys()).privateKey);
  const publicKey = createPublicKey(key).export({ type: "spki", format: "pem" });
  writeFileSync(join(folder, "tokens.key"), key, { mode: 0o600 });
  writeFileSync(join(folder, "tokens.pub"), publicKey);
}

function writePair(folder: string, file: string, certificate: string, key: string): void {
  writeFileSync(join(folder, `${file}.crt`), certificate);
  writeFileSync(join(folder, `${file}.key`), key, { mode: 0o600 });
}

function validity() {
  const serial = randomBytes(16);
  serial[0] = (serial.readUInt8(0) & 0x7f) | 0x01;
  const now = Date.now();
  const day = 24 * 3600_000;
  return { serialNumber: serial.toString("hex"), notBefore: new Date(now - day), notAfter: new Date(now + 30 * day) };
}

function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
}

async function keyText(key: webcrypto.CryptoKey): Promise<string> {
  return x509.PemConverter.encode(await webcrypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY");
}
