/** Options for a node's HTTP API. It listens on the loopback address by default. */
import { z } from "zod";
import { host } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { cidr, port } from "../kit/string-formats.ts";
import { tls } from "./tls.ts";

/** The HTTPS port if TLS is on and `tls_port` is not set. */
export const defaultTlsPort = 8443;

const proxy = "a network, an IP address or a host name";

export const api = section(
  { title: "API", description: "Where the node's HTTP API listens, and its limits." },
  {
    // Defaulting to 0.0.0.0 would expose an unauthenticated node to the network, so a spec must opt in.
    host: option(host().default("127.0.0.1"), {
      description: "Address or name that the API binds to; 0.0.0.0 for every interface.",
      apply: "rolling",
      env: ["HOST"],
    }),
    port: option(port().default(8080), {
      description: "Port of the HTTP API.",
      apply: "rolling",
      env: ["PORT"],
    }),
    tls: tls({
      title: "API TLS",
      description:
        "HTTPS on tls_port. For a cluster without a load balancer it is on by default where others than this machine reach the API, and the kit issues the certificate where none is given.",
      // Public APIs rarely require client certificates. Together with a ca_file, this option requires them.
      verifyPeer: false,
    }).prefault({}),
    tlsPort: option(port().optional(), {
      description: `Port of the HTTPS API; ${defaultTlsPort} where TLS is on and none is given. Rejected while TLS is off.`,
      apply: "rolling",
      example: defaultTlsPort,
    }),
    plainHttp: option(z.enum(["redirect", "serve", "off"]).default("redirect"), {
      description: "What port does while TLS is on: send clients to tls_port, answer as before, or not listen.",
      apply: "rolling",
    }),
    allowedHosts: option(z.array(host()).max(64).default([]), {
      description:
        "Further host names that a node on loopback answers to while security.auth is off, for a proxy on the same machine that passes its own on. Loopback names, host and node.address are always answered. A node that listens on other addresses answers to any name unless some are given here.",
      apply: "hot",
      example: ["quorum.example.com"],
    }),
    trustedProxies: option(z.array(z.union([cidr(), host(proxy)], proxy)).default([]), {
      description:
        "Networks, addresses and host names of the load balancers whose X-Forwarded-For and X-Forwarded-Proto are believed. Names are looked up again and again, and only the addresses found are believed.",
      apply: "rolling",
      example: ["10.0.0.0/8", "load-balancer"],
    }),
    bodyLimit: option(size({ min: "1Ki", max: "1Gi" }).default("1Mi"), {
      description: "Largest request body. Streamed uploads of artifacts and models have limits of their own.",
      apply: "rolling",
    }),
    requestTimeout: option(duration({ min: "1s", max: "1h" }).default("60s"), {
      description: "Time limit for receiving and answering one request; event streams are exempt.",
      apply: "rolling",
    }),
    keepAliveTimeout: option(duration({ min: "1s", max: "1h" }).default("72s"), {
      description: "How long an idle client connection is kept; longer than the load balancer keeps its own.",
      apply: "rolling",
    }),
    drainTimeout: option(duration({ min: "0s", max: "10m" }).default("30s"), {
      description: "Time limit for draining on shutdown. Requests still in flight shortly before it ends get an error.",
      apply: "hot",
    }),
    statusPage: option(z.boolean().default(true), {
      description: "Serves the status page at /.",
      apply: "hot",
    }),
    docs: option(z.boolean().default(true), {
      description: "Serves the OpenAPI document of the API.",
      apply: "hot",
    }),
  },
);

/** Returns the HTTPS port, or undefined if TLS is off. */
export function tlsPortOf(value: z.output<typeof api>): number | undefined {
  return value.tls.enabled ? (value.tlsPort ?? defaultTlsPort) : undefined;
}
