/** Creates certificates for a load balancer, and checks which it serves. */
import { connect } from "node:tls";
import { issueCertificate, createCa } from "../../components/provider/security/ca.ts";

const day = 86_400_000;

const testCa = createCa("an authority", Date.now() - day, Date.now() + 90 * day);

/** Issues a certificate for localhost and other hosts, with `name` as its subject. */
export async function createCertificate(
  name: string,
  ...hosts: string[]
): Promise<Record<"certificate" | "key" | "ca", string>> {
  const issuer = await testCa;
  const named = { name, hosts: ["localhost", ...hosts] };
  const { certificate, key } = await issueCertificate(issuer, named, Date.now() - day, Date.now() + 30 * day);
  return { certificate, key, ca: issuer.certificate };
}

/** Returns the common name of the certificate that a port serves. */
export function getServedName(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false }, () => {
      resolve(String(socket.getPeerCertificate().subject.CN));
      socket.destroy();
    });
    socket.once("error", reject);
  });
}
