/** Validation rules for a node's ports, certificates and addresses. */
import { tlsPortOf } from "../concerns/api.ts";
import { defaultEnginePorts } from "../concerns/consensus.ts";
import { listenPort } from "../concerns/p2p.ts";
import { camelCase, wirePath } from "../kit/naming.ts";
import { type Engine, engines } from "../workloads/index.ts";
import { knownEngine, type SharedScope } from "./consensus.ts";
import { type Rule, type Violation, violationIf } from "./rule.ts";

interface PortUse {
  path: string;
  port: number;
}

const enginePortOption = ({ options }: Engine): string => `${camelCase(options.settings)}.port`;

/** Lists a node's listening ports. p2p counts unless it is explicitly off, because adding nodes enables it automatically. */
function listPorts(scope: SharedScope): PortUse[] {
  const { api, p2p, consensus, monitoring } = scope;
  const ports: PortUse[] = [];
  const tlsPort = tlsPortOf(api);
  if (tlsPort === undefined || api.plainHttp !== "off") ports.push({ path: "api.port", port: api.port });
  if (tlsPort !== undefined) ports.push({ path: "api.tlsPort", port: tlsPort });
  if (monitoring.enabled) ports.push({ path: "monitoring.metricsPort", port: monitoring.metricsPort });
  if (p2p.enabled !== false) {
    ports.push({ path: "p2p.listenAddr", port: listenPort(p2p.listenAddr) });
    if (p2p.discovery.port !== undefined) ports.push({ path: "p2p.discovery.port", port: p2p.discovery.port });
  }
  if (knownEngine(scope) === "etcd" && consensus.mode === "managed") {
    ports.push({ path: "consensus.clientPort", port: consensus.clientPort ?? defaultEnginePorts.client });
    ports.push({ path: "consensus.peerPort", port: consensus.peerPort ?? defaultEnginePorts.peer });
  }
  for (const sidecar of engines) {
    const { managed, port } = sidecar.settings(scope);
    if (managed) ports.push({ path: enginePortOption(sidecar), port });
  }
  return ports;
}

const tlsGroups = ["api", "p2p"] as const;
const toWirePath = (path: string) => wirePath(path.split("."));

/** Returns the hostname if a multiaddr has one instead of an IP address, as in `/ip4/node-1/tcp/4001`. */
function findHostnameInIpAddr(address: string): string | undefined {
  const [, protocol, name] = address.split("/");
  const isAddress = protocol === "ip4" ? /^[\d.]+$/ : /^[0-9A-Fa-f:]+$/;
  return protocol?.startsWith("ip") === true && name !== undefined && !isAddress.test(name) ? name : undefined;
}

export const networkingRules: readonly Rule<SharedScope>[] = [
  {
    id: "ports-differ",
    severity: "error",
    description: "Each listener of a node must have a different port.",
    reads: [
      "api",
      "p2p",
      "consensus",
      "monitoring.enabled",
      "monitoring.metricsPort",
      ...engines.map(enginePortOption),
      "members",
      "gateways",
    ],
    check: (scope) => {
      const ports = listPorts(scope);
      return ports.flatMap(({ path, port }) => {
        const owner = ports.find((other) => other.port === port)?.path ?? path;
        const message = `port ${port} of ${toWirePath(path)} is already used by ${toWirePath(owner)}`;
        return violationIf(owner !== path, { path, message, want: "an unused port" });
      });
    },
    counterexample: { monitoring: { metrics_port: 8080 } },
  },
  {
    id: "tls-port-needs-tls",
    severity: "error",
    description: "api.tls_port may be set only if api.tls is enabled.",
    reads: ["api.tlsPort", "api.tls.enabled"],
    check: ({ api }) =>
      violationIf(api.tlsPort !== undefined && !api.tls.enabled, {
        path: "api.tlsPort",
        message: `nothing listens on api.tls_port ${api.tlsPort} while api.tls is disabled`,
        want: "no tls_port, or api.tls.enabled: true",
      }),
    counterexample: { api: { tls_port: 8443 } },
  },
  {
    id: "tls-needs-certificate-and-key",
    severity: "error",
    description:
      "A TLS listener requires a certificate and its key. For the API of a cluster, quorumkit issues them if neither is set.",
    reads: tlsGroups.map((group) => `${group}.tls`),
    check: (scope) =>
      tlsGroups.flatMap((group) => {
        const { enabled, certFile, keyFile } = scope[group].tls;
        // For a cluster, quorumkit issues the API certificate.
        const issued = scope.members !== undefined && group === "api" && (certFile ?? keyFile) === undefined;
        const missing = issued
          ? []
          : Object.entries({ certFile, keyFile }).filter(([, file]) => enabled && file === undefined);
        return missing.map(([name]) => ({
          path: `${group}.tls.${name}`,
          message: `${group}.tls is enabled, but ${toWirePath(`${group}.tls.${name}`)} is missing`,
          want: `the path of a PEM file, or ${group}.tls.enabled: false`,
        }));
      }),
    counterexample: { api: { tls: { enabled: true, cert_file: "/etc/ssl/certs/node.crt" } } },
  },
  {
    id: "client-certificates-need-authorities",
    severity: "error",
    description: "api.tls.verify_peer requires the CA that signs the client certificates.",
    reads: ["api.tls"],
    check: ({ api: { tls } }) =>
      violationIf(tls.enabled && tls.verifyPeer && tls.caFile === undefined, {
        path: "api.tls.caFile",
        message: "api.tls.verify_peer rejects every client unless api.tls.ca_file is set",
        want: "the path of a PEM file, or api.tls.verify_peer: false",
      }),
    counterexample: {
      api: { tls: { enabled: true, cert_file: "/etc/ssl/node.crt", key_file: "/etc/ssl/node.key", verify_peer: true } },
    },
  },
  {
    id: "discovery-port-needs-p2p",
    severity: "error",
    description: "p2p.discovery.port must not be set if p2p is disabled.",
    reads: ["p2p.enabled", "p2p.discovery.port"],
    check: ({ p2p }) =>
      violationIf(p2p.enabled === false && p2p.discovery.port !== undefined, {
        path: "p2p.discovery.port",
        message: `nothing listens on p2p.discovery.port ${p2p.discovery.port} while p2p is disabled`,
        want: "no port, or p2p.enabled: true",
      }),
    counterexample: { p2p: { enabled: false, discovery: { port: 5001 } } },
  },
  {
    id: "bootstrap-peer-names-are-dns",
    severity: "error",
    description: "A bootstrap peer with a host name must use /dns4. /ip4 and /ip6 accept only IP addresses.",
    reads: ["p2p.bootstrapPeers"],
    check: ({ p2p }) =>
      p2p.bootstrapPeers.flatMap((address, position): Violation[] => {
        const name = findHostnameInIpAddr(address);
        if (name === undefined) return [];
        const message = `${name} is a host name, not an IP address`;
        const want = `/dns4/${address.split("/").slice(2).join("/")}`;
        return [{ path: `p2p.bootstrapPeers.${position}`, message, want }];
      }),
    counterexample: {
      p2p: { bootstrap_peers: ["/ip4/node-1/tcp/4001/p2p/12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp"] },
    },
  },
  {
    id: "bootstrap-peers-have-ids",
    severity: "warning",
    description:
      "A bootstrap peer should include its peer ID. Otherwise the node dials any peer that listens at the address.",
    reads: ["p2p.bootstrapPeers"],
    check: ({ p2p }) =>
      p2p.bootstrapPeers.flatMap((address, position) =>
        violationIf(!address.includes("/p2p/"), {
          path: `p2p.bootstrapPeers.${position}`,
          message: "without /p2p/<id>, any peer that listens at this address can act as the bootstrap peer",
          want: `${address}/p2p/<id>`,
        }),
      ),
    counterexample: { p2p: { bootstrap_peers: ["/dns4/node-1/tcp/4001"] } },
  },
];
