/** Certificates for a test cluster: its own CA, and one certificate per node. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { issueCertificate, createCa, type KeyedCertificate } from "../../components/provider/security/ca.ts";

const day = 86_400_000;

/** Paths of one node's certificate files. */
export interface CertificateFiles {
  certificate: string;
  key: string;
  authority: string;
}

/** Creates a CA that is valid from yesterday until tomorrow, because some tests set clocks back. */
export function createTestCa(): Promise<KeyedCertificate> {
  return createCa("quorumkit fault tests", Date.now() - day, Date.now() + day);
}

/** Issues a node's certificate and writes it to a folder. */
export async function writeCertificate(
  ca: KeyedCertificate,
  folder: string,
  name: string,
  address: string,
): Promise<CertificateFiles> {
  const hosts = [address, name, "127.0.0.1", "localhost"];
  const { certificate, key } = await issueCertificate(ca, { name, hosts }, Date.now() - day, Date.now() + day);
  const files = {
    certificate: join(folder, "node.crt"),
    key: join(folder, "node.key"),
    authority: join(folder, "ca.crt"),
  };
  await mkdir(folder, { recursive: true });
  await writeFile(files.certificate, certificate);
  await writeFile(files.key, key, { mode: 0o600 });
  await writeFile(files.authority, ca.certificate);
  return files;
}
