/** TLS as one reusable group: the API, the traffic between nodes and external consensus endpoints all have it. */
import { z } from "zod";
import { option, type OptionDetails, section, type SectionDetails } from "../kit/option.ts";
import { absolutePath } from "../kit/text.ts";

/** What differs between the places that have a TLS group. */
interface TlsPlace extends SectionDetails {
  /** Whether the other side has to show a certificate. */
  verifyPeer: boolean;
  /** Where the node is only the client, and takes the files alone. */
  filesAlone?: true;
  /** Of `enabled`. */
  enabledDecides?: OptionDetails["decides"];
}

/** A TLS group. Files are paths on the node's host; whoever runs the node must be able to read them. */
export function tls(place: TlsPlace) {
  const until = (holds: string) => (place.filesAlone ? { planned: holds } : {});
  return section(
    { title: place.title, description: place.description },
    {
      enabled: option(z.boolean().default(false), {
        description: "Turns TLS on.",
        apply: "rolling",
        ...(place.enabledDecides && { decides: place.enabledDecides }),
      }),
      certFile: option(absolutePath().optional(), {
        description: "Certificate in PEM, with its intermediates.",
        apply: "rolling",
        reads: "file",
        example: "/etc/ssl/certs/node.crt",
      }),
      keyFile: option(absolutePath().optional(), {
        description: "Private key of the certificate, in PEM.",
        apply: "rolling",
        reads: "file",
        example: "/etc/ssl/private/node.key",
      }),
      caFile: option(absolutePath().optional(), {
        description: "Authorities that sign the certificates of the other side; the system's own where none is given.",
        apply: "rolling",
        reads: "file",
        example: "/etc/ssl/certs/ca.crt",
      }),
      verifyPeer: option(z.boolean().default(place.verifyPeer), {
        description: "Refuses whoever shows no certificate that an authority of ca_file signed.",
        apply: "rolling",
        ...until("the certificate is always checked"),
      }),
      minVersion: option(z.enum(["TLSv1.2", "TLSv1.3"]).default("TLSv1.2"), {
        description: "Oldest protocol version that is spoken.",
        apply: "rolling",
        ...until("it is TLSv1.2"),
      }),
    },
  );
}
