/** A reusable TLS section, used for the API, node-to-node traffic and external etcd endpoints. */
import * as z from "zod";
import { option, type OptionDetails, section, type SectionDetails } from "../kit/option.ts";
import { absolutePath } from "../kit/string-formats.ts";

interface TlsSectionOptions extends SectionDetails {
  /** The default for whether the peer must present a certificate. */
  verifyPeer: boolean;
  /** The description of `verify_peer`, if the node is the client. */
  verifyPeerDescription?: string;
  /** The description of `enabled`, if there is more to say than that it enables TLS. */
  enabledDescription?: string;
  /** The `decides` metadata of `enabled`. */
  enabledDecides?: OptionDetails["decides"];
}

/** Files are paths on the node's host and must be readable by the user that runs the node. */
export function tls(options: TlsSectionOptions) {
  return section(
    { title: options.title, description: options.description },
    {
      enabled: option(z.boolean().default(false), {
        description: options.enabledDescription ?? "Enables TLS.",
        apply: "rolling",
        ...(options.enabledDecides && { decides: options.enabledDecides }),
      }),
      certFile: option(absolutePath().optional(), {
        description: "Path of the PEM certificate, including any intermediate certificates.",
        apply: "rolling",
        reads: "file",
        example: "/etc/ssl/certs/node.crt",
      }),
      keyFile: option(absolutePath().optional(), {
        description: "Path of the certificate's PEM private key.",
        apply: "rolling",
        reads: "file",
        example: "/etc/ssl/private/node.key",
      }),
      caFile: option(absolutePath().optional(), {
        description: "Path of the CA bundle that verifies the peer's certificate. Defaults to the system's CAs.",
        apply: "rolling",
        reads: "file",
        example: "/etc/ssl/certs/ca.crt",
      }),
      verifyPeer: option(z.boolean().default(options.verifyPeer), {
        description:
          options.verifyPeerDescription ??
          "Rejects peers that do not present a certificate signed by a CA in ca_file (mTLS).",
        apply: "rolling",
      }),
      minVersion: option(z.enum(["TLSv1.2", "TLSv1.3"]).default("TLSv1.2"), {
        description: "Minimum TLS protocol version.",
        apply: "rolling",
      }),
    },
  );
}
