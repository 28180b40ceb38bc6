/** TLS options for the node's servers, and certificate reloading while they listen. */
import type { SecureContextOptions, Server as TlsServer } from "node:tls";
import type { NodeConfig } from "@quorumkit/schema";
import type { CertificateFiles } from "./certificates.ts";
import type { CertificateMaterial } from "./material.ts";

export function getSecureContextOptions(
  { api, security }: NodeConfig,
  material: CertificateMaterial,
): SecureContextOptions {
  const { cert, key, ca } = material;
  const { ciphers, preferServerCiphers } = security.tls;
  return {
    cert,
    key,
    ...(ca === undefined ? {} : { ca }),
    minVersion: api.tls.minVersion,
    honorCipherOrder: preferServerCiphers,
    ...(ciphers.length === 0 ? {} : { ciphers: ciphers.join(":") }),
  };
}

/** Applies each new certificate to a server until it closes. Open connections keep their certificate. */
export function reloadCertificatesOnChange(server: TlsServer, config: NodeConfig, files: CertificateFiles): void {
  const unsubscribe = files.onChange((material) => {
    server.setSecureContext(getSecureContextOptions(config, material));
  });
  server.once("close", unsubscribe);
}
