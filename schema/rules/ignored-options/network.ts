/** The options of TLS, libp2p and access control that are ignored. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { isLoopback } from "../../concerns/loopback.ts";
import { usesP2p } from "../../implicit-values.ts";
import { countLargestCluster } from "../member-counts.ts";
import { hasGateways, runsInContainers } from "./conditions.ts";
import { type IgnoringMode, within } from "./mode.ts";

const withoutRate = { because: "there is no rate limit", fix: "set requests_per_second beside it" };

function runsP2p(spec: ClusterSpec): boolean {
  return spec.p2p.enabled ?? (usesP2p(spec) && (countLargestCluster(spec) > 1 || hasGateways(spec)));
}

export const networkModes: readonly IgnoringMode[] = [
  {
    options: within("api.tls", "certFile", "keyFile"),
    when: ({ api, monitoring }) => !api.tls.enabled && !monitoring.tls,
    because: "the API does not use TLS",
    fix: "set api.tls.enabled to true",
  },
  {
    options: ["api.tls.verifyPeer"],
    when: ({ api }) => !api.tls.enabled,
    because: "the API does not use TLS",
    fix: "set api.tls.enabled to true; a load balancer has load_balancer.tls.verify_peer",
  },
  {
    options: ["api.plainHttp"],
    when: ({ api }) => !api.tls.enabled && api.plainHttp !== "serve",
    because: "the API serves only plain HTTP",
    fix: "set api.tls.enabled to true",
  },
  {
    options: within("p2p.tls", "certFile", "keyFile", "caFile"),
    when: ({ p2p }) => !p2p.tls.enabled,
    because: "quorumkit issues the certificates of the nodes",
    fix: "set p2p.tls.enabled to true",
  },
  {
    options: within("p2p", "announceAddrs", "bootstrapPeers", "allowedPeers", "identityFile", "discovery"),
    when: (spec) => !runsP2p(spec),
    because: "the nodes run no libp2p host",
    fix: "set p2p.enabled to true",
  },
  {
    options: ["p2p.listenAddr"],
    // Unless libp2p is disabled explicitly, its port is checked for conflicts, so a spec may have to move it.
    when: ({ p2p }) => p2p.enabled === false,
    because: "the nodes run no libp2p host",
    fix: "set p2p.enabled to true",
  },
  {
    options: ["p2p.discovery.dht.mode"],
    when: ({ p2p }) => !p2p.discovery.dht.enabled,
    because: "the DHT is disabled",
    fix: "set p2p.discovery.dht.enabled to true",
  },
];

export const accessModes: readonly IgnoringMode[] = [
  {
    options: ["security.localAdmin"],
    when: (spec) => {
      const isLocal = isLoopback(spec.api.host) && !runsInContainers(spec) && spec.target.kind !== "hosts";
      return spec.security.localAdmin === true && !isLocal;
    },
    because: "the API does not listen on a loopback address only",
    fix: "authenticate with security.admin_token",
  },
  {
    options: ["security.addressRateLimit.burstSize"],
    when: ({ security }) => security.addressRateLimit.requestsPerSecond === undefined,
    ...withoutRate,
  },
  {
    options: ["security.apiKeys.[].rateLimits.burstSize"],
    when: ({ security }, index) => security.apiKeys[index]?.rateLimits.requestsPerSecond === undefined,
    ...withoutRate,
  },
  {
    options: ["security.auth.revokedTokens"],
    when: ({ security }) => security.auth.providers.every(({ type }) => type === "api_key"),
    because: "only the tokens of a jwt or oauth2 provider can be revoked, and there is none",
    fix: "revoke an API key by removing it from security.api_keys",
  },
  {
    options: ["security.audit"],
    when: ({ security }) => !security.audit.enabled,
    because: "the audit log is disabled",
    fix: "set security.audit.enabled to true",
  },
];
