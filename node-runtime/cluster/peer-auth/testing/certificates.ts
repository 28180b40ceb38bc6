/** Certificates for tests. */
import { join } from "node:path";
import { TestCa } from "../../../etcd/testing/managed-etcd.ts";

/** Creates a CA and issues a certificate for the loopback address. */
export async function createCaAndCertificate(directory: string, name: string) {
  const issuer = await TestCa.create(join(directory, name));
  const { ca_file: caFile, cert_file: certFile, key_file: keyFile } = await issuer.issue("node");
  return { caFile, certFile, keyFile };
}
