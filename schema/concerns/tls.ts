/** A reusable TLS section, used for the API, node-to-node traffic and external etcd endpoints. */
import * as z from "zod";
import { option, type OptionDetails, section, type SectionDetails } from "../kit/option.ts";
import { absolutePath } from "../kit/string-formats.ts";
import { locksOut, weakens, type Impact, type OptionChange, type Trigger } from "../kit/impact.ts";
import { changed, disabled, enabled, movedTowards, onlyIf } from "../kit/triggers.ts";
import { valueAt } from "../kit/problems.ts";

interface TlsSectionOptions extends SectionDetails {
  /** The default for whether the peer must present a certificate. */
  verifyPeer: boolean;
  /** The description of `verify_peer`, if the node is the client. */
  verifyPeerDescription?: string;
  /** The description of `enabled`, if there is more to say than that it enables TLS. */
  enabledDescription?: string;
  /** The `decides` metadata of `enabled`. */
  enabledDecides?: OptionDetails["decides"];
  /** If clients connect to this listener: limits a trigger to the clusters in which they do. */
  facingClients?: (trigger: Trigger) => Trigger;
}

function whileEnabled(trigger: Trigger): Trigger {
  return onlyIf(
    "`enabled` is true",
    ({ parents }) => parents.every((parent) => valueAt(parent, ["enabled"]) === true),
    trigger,
  );
}

function verifiesPeer({ parents }: OptionChange): boolean {
  return parents.every((parent) => valueAt(parent, ["verifyPeer"]) === true);
}

/** Files are paths on the node's host and must be readable by the user that runs the node. */
export function tls(options: TlsSectionOptions) {
  const forClients = (trigger: Trigger, clients: string): Impact[] =>
    options.facingClients === undefined ? [] : [locksOut(options.facingClients(trigger), clients)];
  return section(
    { title: options.title, description: options.description },
    {
      enabled: option(z.boolean().default(false), {
        description: options.enabledDescription ?? "Enables TLS.",
        apply: "rolling",
        impact: [
          ...forClients(enabled, "clients that use plain HTTP"),
          ...forClients(disabled, "clients that use HTTPS"),
          weakens(disabled, "encryption in transit"),
        ],
        ...(options.enabledDecides && { decides: options.enabledDecides }),
      }),
      certFile: option(absolutePath().optional(), {
        description: "Path of the PEM certificate, including any intermediate certificates.",
        apply: "rolling",
        impact: forClients(whileEnabled(changed), "clients that do not trust the new certificate"),
        reads: "file",
        example: "/etc/ssl/certs/node.crt",
      }),
      keyFile: option(absolutePath().optional(), {
        description: "Path of the certificate's PEM private key.",
        apply: "rolling",
        impact: "none",
        reads: "file",
        example: "/etc/ssl/private/node.key",
      }),
      caFile: option(absolutePath().optional(), {
        description: "Path of the CA bundle that verifies the peer's certificate. Defaults to the system's CAs.",
        apply: "rolling",
        impact: forClients(
          whileEnabled(onlyIf("`verify_peer` is true", verifiesPeer, changed)),
          "clients whose certificate only the old CA has signed",
        ),
        reads: "file",
        example: "/etc/ssl/certs/ca.crt",
      }),
      verifyPeer: option(z.boolean().default(options.verifyPeer), {
        description:
          options.verifyPeerDescription ??
          "Rejects peers that do not present a certificate signed by a CA in ca_file (mTLS).",
        apply: "rolling",
        impact: [
          ...forClients(whileEnabled(enabled), "clients without a certificate"),
          weakens(whileEnabled(disabled), "the authentication of peers"),
        ],
      }),
      minVersion: option(z.enum(["TLSv1.2", "TLSv1.3"]).default("TLSv1.2"), {
        description: "Minimum TLS protocol version.",
        apply: "rolling",
        impact: [
          ...forClients(whileEnabled(movedTowards("TLSv1.2", "TLSv1.3")), "clients that support only TLS 1.2"),
          weakens(whileEnabled(movedTowards("TLSv1.3", "TLSv1.2")), "TLS"),
        ],
      }),
    },
  );
}
