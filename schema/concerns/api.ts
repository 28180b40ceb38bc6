/** Options for a node's HTTP API. It listens on the loopback address by default. */
import * as z from "zod";
import { host } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { cidr, port } from "../kit/string-formats.ts";
import { tls } from "./tls.ts";
import { coversNetwork } from "../kit/covers.ts";
import { locksOut, weakens, type Trigger } from "../kit/impact.ts";
import {
  changed,
  extended,
  lowered,
  movedTowards,
  onlyIf,
  reduced,
  sizeLowered,
  when,
  whileOn,
} from "../kit/triggers.ts";
import { addressExposed, addressMoved, facingClients, filtersAddresses, hostsNarrowed } from "./access-triggers.ts";

const direct = (trigger: Trigger): Trigger => facingClients("api", trigger);

/** The HTTPS port if TLS is on and `tls_port` is not set. */
export const defaultTlsPort = 8443;

const proxy = "a network, an IP address or a host name";

export const api = section(
  { title: "API", description: "The listeners and request limits of the node's HTTP API." },
  {
    // Defaulting to 0.0.0.0 would expose an unauthenticated node to the network, so a spec must opt in.
    host: option(host().default("127.0.0.1"), {
      description: "IP address or host name that the API binds to. Use 0.0.0.0 for all interfaces.",
      apply: "rolling",
      impact: [
        locksOut(direct(addressMoved), "clients that use the old address"),
        weakens(direct(addressExposed), "network isolation"),
      ],
      env: ["HOST"],
    }),
    port: option(port().default(8080), {
      description: "Port of the HTTP API.",
      apply: "rolling",
      impact: locksOut(direct(changed), "clients that connect to the old port"),
      env: ["PORT"],
    }),
    tls: tls({
      title: "API TLS",
      description: "HTTPS on api.tls_port.",
      enabledDescription:
        "Enables HTTPS on api.tls_port. In a cluster spec, it defaults to true if other hosts can reach the API and the cluster has no load balancer or Ingress. If no certificate is set, quorumkit issues one.",
      // Public APIs rarely require client certificates. Together with a ca_file, this option requires them.
      verifyPeer: false,
      facingClients: direct,
    }).prefault({}),
    tlsPort: option(port().optional(), {
      description: `Port of the HTTPS API. Defaults to ${defaultTlsPort} if TLS is enabled, and must not be set otherwise.`,
      apply: "rolling",
      impact: locksOut(direct(whileOn("api.tls.enabled", changed)), "clients that connect to the old port"),
      example: defaultTlsPort,
    }),
    plainHttp: option(z.enum(["redirect", "serve", "off"]).default("redirect"), {
      description:
        "Behavior of api.port if TLS is enabled: `redirect` sends clients to api.tls_port, `serve` keeps serving plain HTTP, and `off` closes the port.",
      apply: "rolling",
      impact: [
        locksOut(
          direct(whileOn("api.tls.enabled", movedTowards("serve", "redirect", "off"))),
          "clients that use plain HTTP",
        ),
        weakens(
          whileOn(
            "api.tls.enabled",
            when("set to `serve`", ({ after }) => after === "serve"),
          ),
          "TLS",
        ),
      ],
    }),
    allowedHosts: option(z.array(host()).max(64).default([]), {
      description:
        "Additional names to accept in the Host header while security.auth is disabled, for example the name that a local reverse proxy forwards. Loopback names, api.host and node.address are always accepted. If the list is empty, a node that listens on a non-loopback address accepts any name.",
      apply: "hot",
      impact: locksOut(hostsNarrowed, "clients that use other host names"),
      example: ["quorum.example.com"],
    }),
    trustedProxies: option(z.array(z.union([cidr(), host(proxy)], proxy)).default([]), {
      description:
        "Networks, IP addresses and host names of the proxies whose X-Forwarded-For and X-Forwarded-Proto headers are trusted. Host names are resolved periodically, and only the resulting addresses are trusted.",
      apply: "hot",
      impact: [
        locksOut(
          onlyIf("access depends on client addresses", filtersAddresses, reduced(coversNetwork)),
          "clients behind those proxies, if their address is checked",
        ),
        weakens(extended(coversNetwork), "the checks of client addresses"),
      ],
      example: ["10.0.0.0/8", "load-balancer"],
    }),
    bodyLimit: option(size({ min: "1Ki", max: "1Gi" }).default("1Mi"), {
      description: "Maximum size of a request body. Streamed uploads of artifacts and models have separate limits.",
      apply: "rolling",
      impact: locksOut(sizeLowered, "clients that send larger requests"),
    }),
    requestTimeout: option(duration({ min: "1s", max: "1h" }).default("60s"), {
      description: "Timeout for receiving a request and responding to it. It does not apply to event streams.",
      apply: "rolling",
      impact: locksOut(lowered, "clients whose requests take longer"),
    }),
    keepAliveTimeout: option(duration({ min: "1s", max: "1h" }).default("72s"), {
      description:
        "How long an idle client connection stays open. It should exceed the load balancer's keep-alive timeout.",
      apply: "rolling",
      impact: "none",
    }),
    drainTimeout: option(duration({ min: "0s", max: "10m" }).default("30s"), {
      description:
        "Maximum time to drain requests on shutdown. Requests that are still in flight shortly before the timeout get an error.",
      apply: "hot",
      impact: "none",
    }),
    statusPage: option(z.boolean().default(true), {
      description: "Serves the status page at /.",
      apply: "hot",
      impact: "none",
    }),
    docs: option(z.boolean().default(true), {
      description: "Serves the OpenAPI document of the API.",
      apply: "hot",
      impact: "none",
    }),
  },
);

/** Returns the HTTPS port, or undefined if TLS is off. */
export function tlsPortOf(value: z.output<typeof api>): number | undefined {
  return value.tls.enabled ? (value.tlsPort ?? defaultTlsPort) : undefined;
}
