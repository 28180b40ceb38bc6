/** Generates certificates for tests on demand. */
import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { readFile, rename } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

/** The paths and expiry of a generated certificate. */
export interface TestCertificate {
  certFile: string;
  keyFile: string;
  notAfter: Date;
}

/** Writes a self-signed certificate for the loopback address. Each existing file is replaced atomically. */
export async function writeTestCertificate(
  directory: string,
  { name = "localhost", days = 30, usage }: { name?: string; days?: number; usage?: string } = {},
): Promise<TestCertificate> {
  const certFile = join(directory, "node.crt");
  const keyFile = join(directory, "node.key");
  await promisify(execFile)("openssl", [
    "req",
    "-x509",
    "-newkey",
    "ec",
    "-pkeyopt",
    "ec_paramgen_curve:prime256v1",
    "-nodes",
    "-days",
    String(days),
    "-subj",
    `/CN=${name}`,
    "-addext",
    "subjectAltName=DNS:localhost,IP:127.0.0.1",
    ...(usage === undefined ? [] : ["-addext", `extendedKeyUsage=${usage}`]),
    "-keyout",
    `${keyFile}.new`,
    "-out",
    `${certFile}.new`,
  ]);
  await rename(`${keyFile}.new`, keyFile);
  await rename(`${certFile}.new`, certFile);
  return { certFile, keyFile, notAfter: new Date(new X509Certificate(await readFile(certFile)).validTo) };
}
