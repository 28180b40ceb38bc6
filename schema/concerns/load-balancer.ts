/** Options for the load balancer. */
import * as z from "zod";
import { host, imageName } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { absolutePath, cidr, port } from "../kit/string-formats.ts";
import { geographic } from "./geographic.ts";
import { tls } from "./tls.ts";
import { defaultImages } from "./default-images.ts";
import { coversNetwork } from "../kit/covers.ts";
import { locksOut, weakens, type Trigger } from "../kit/impact.ts";
import {
  assigned,
  changed,
  disabled,
  enabled,
  extended,
  lowered,
  narrowed,
  onlyIf,
  reduced,
  removed,
  sizeLowered,
  whileOn,
  widened,
} from "../kit/triggers.ts";
import { facingClients, filtersAddresses } from "./access-triggers.ts";

const balanced = (trigger: Trigger): Trigger => facingClients("loadBalancer", trigger);

const weight = (role: string) =>
  option(z.int().min(1).max(100).default(1), {
    description: `Relative weight of each ${role} when requests are spread across members and gateways.`,
    apply: "hot",
    impact: "none",
  });
const timeout = (defaultValue: string, description: string) =>
  option(duration({ min: "100ms", max: "24h" }).default(defaultValue), {
    description,
    apply: "hot",
    impact: locksOut(lowered, "clients whose requests take longer"),
  });
const rate = (title: string, rates: { requests: number; burst: number }) =>
  section(
    { title, description: "Rate limit for one client. Excess requests get status 429." },
    {
      requestsPerSecond: option(z.int().min(1).max(1_000_000).default(rates.requests), {
        description: "Sustained request rate allowed for one client.",
        unit: "requests per second",
        apply: "hot",
        impact: "none",
      }),
      burst: option(z.int().min(0).max(1_000_000).default(rates.burst), {
        description: "Number of requests that a client may send in a burst above the sustained rate.",
        unit: "requests",
        apply: "hot",
        impact: "none",
      }),
    },
  );

const healthCheck = section(
  {
    title: "Health checks",
    description:
      "Health checks that decide which nodes receive requests. The load balancer's own /health is forwarded to a node, so it does not always return 200.",
  },
  {
    // An interval of 5 s or more would detect a leader change far too late.
    interval: option(duration({ min: "50ms", max: "10m" }).default("500ms"), {
      description: "How often the load balancer checks whether each node is ready and whether it is the leader.",
      apply: "hot",
      impact: "none",
    }),
    timeout: timeout("500ms", "Timeout of one health check."),
    failureThreshold: option(z.int().min(1).max(100).default(3), {
      description: "Consecutive failures after which a node stops receiving requests (nginx max_fails).",
      unit: "failures",
      apply: "hot",
      impact: "none",
    }),
    recoveryThreshold: option(z.int().min(1).max(100).default(2), {
      description: "Consecutive successful checks after which a node receives requests again.",
      unit: "successes",
      apply: "hot",
      impact: "none",
    }),
    failTimeout: option(duration({ min: "1s", max: "1h" }).default("30s"), {
      description: "Period in which failures are counted, and for which a failed node is skipped (nginx fail_timeout).",
      apply: "hot",
      impact: "none",
    }),
    logRequests: option(z.boolean().default(false), {
      description: "Writes health checks to the access log.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const adaptive = section(
  {
    title: "Adaptive strategy",
    description: "Settings of the `adaptive` strategy, which measures the latency of reads and searches on each node.",
  },
  {
    primary: option(z.enum(["latency_aware", "least_connections", "round_robin"]).default("latency_aware"), {
      description:
        "Strategy for reads unless all nodes are slow. `latency_aware` is `least_connections` with a lower weight for slower and failing nodes.",
      apply: "hot",
      impact: "none",
    }),
    fallback: option(z.enum(["least_connections", "round_robin"]).default("least_connections"), {
      description: "Strategy for reads while all nodes that serve them are slow. It uses the configured weights.",
      apply: "hot",
      impact: "none",
    }),
    switchThreshold: option(duration({ min: "1ms", max: "1m" }).default("100ms"), {
      description:
        "The p95 latency above which a node is slow. Latency differences below half of it do not change weights.",
      apply: "hot",
      impact: "none",
    }),
    interval: option(duration({ min: "1s", max: "1h" }).default("1m"), {
      description:
        "How often the latency is evaluated. It is the minimum time between two nginx reloads for new weights.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const timeouts = section(
  { title: "Timeouts", description: "Timeouts for requests from the load balancer to a node." },
  {
    connect: timeout("5s", "Timeout for connecting to a node."),
    send: timeout("60s", "Timeout between two writes while a request is sent to a node."),
    read: timeout("60s", "Timeout between two reads of a node's response."),
    search: timeout("30s", "Send and read timeout for search requests."),
    inference: timeout(
      "10m",
      "Send and read timeout for inference requests, artifact uploads and vector ingestion. It must allow for loading a model.",
    ),
  },
);

const rateLimits = section(
  { title: "Rate limits", description: "Rate limits per client address and per credential." },
  {
    enabled: option(z.boolean().default(true), {
      description: "Enables the load balancer's rate limits.",
      apply: "hot",
      impact: weakens(disabled, "the protection against overload"),
    }),
    zoneSize: option(size({ min: "1Mi", max: "1Gi" }).default("10Mi"), {
      description: "Shared memory for tracking client addresses. 1 MiB holds about 16,000 addresses.",
      apply: "hot",
      impact: "none",
    }),
    api: rate("API rate limit", {
      requests: 100,
      burst: 50,
    }).prefault({}),
    search: rate("Search rate limit", {
      requests: 50,
      burst: 20,
    }).prefault({}),
    credential: rate("Rate limit per credential", {
      requests: 1_000,
      burst: 2_000,
    }).prefault({}),
  },
);

const longLived = (defaultValue: number, requests: string) =>
  option(z.int().min(1).max(65_535).default(defaultValue), {
    description: `Maximum number of concurrent ${requests} on one load balancer. Excess requests get status 429.`,
    unit: "requests",
    apply: "rolling",
    impact: "none",
  });

const connections = section(
  { title: "Connections", description: "Connection limits of the load balancer." },
  {
    perWorker: option(z.int().min(64).max(1_000_000).default(1_024), {
      description:
        "Number of connections per worker process for short requests. nginx's worker_connections also allows for long_polls, streams and transfers.",
      unit: "connections",
      apply: "hot",
      impact: "none",
    }),
    keepAlive: option(z.int().min(0).max(10_000).default(64), {
      description: "Number of idle keep-alive connections to the nodes.",
      unit: "connections",
      apply: "hot",
      impact: "none",
    }),
    perClient: option(z.int().min(0).max(100_000).default(256), {
      description:
        "Maximum number of concurrent requests per client address. It applies separately to short requests, long polls, streams, uploads and admin requests. 0 means no limit.",
      unit: "connections",
      apply: "hot",
      impact: "none",
    }),
    perNode: option(z.int().min(0).max(100_000).default(200), {
      description:
        "Maximum number of connections to one node. It applies separately to short reads, short writes, uploads, admin requests and requests that are retried after another node failed. If all nodes are at the limit, requests get status 503. 0 means no limit.",
      unit: "connections",
      apply: "hot",
      impact: "none",
    }),
    longPolls: longLived(6_000, "task claims"),
    streams: longLived(2_000, "watches and model requests"),
    transfers: longLived(3_000, "uploads, downloads and document batches"),
  },
);

const cache = section(
  {
    title: "Search cache",
    description:
      "Caches search responses. The cache key includes the path, the body and the credential, so clients never get each other's responses.",
  },
  {
    enabled: option(z.boolean().default(false), {
      description: "Enables the search cache. Writes do not invalidate it, so a response can be stale for up to ttl.",
      apply: "hot",
      impact: "none",
    }),
    path: option(absolutePath().default("/var/cache/nginx"), {
      description: "Directory of the search cache.",
      apply: "hot",
      impact: "none",
    }),
    ttl: option(duration({ min: "1s", max: "24h" }).default("5m"), {
      description: "How long a cached search response is served.",
      apply: "hot",
      impact: "none",
    }),
    maxSize: option(size({ min: "1Mi", max: "1Ti" }).default("1Gi"), {
      description: "Maximum size of the search cache on disk.",
      apply: "hot",
      impact: "none",
    }),
    inactive: option(duration({ min: "1s", max: "30d" }).default("60m"), {
      description: "Time after which a cached response that has not been requested is evicted.",
      apply: "hot",
      impact: "none",
    }),
    zoneSize: option(size({ min: "1Mi", max: "1Gi" }).default("10Mi"), {
      description: "Shared memory for cache keys.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const access = section(
  { title: "Access", description: "Restricts access to admin paths and metrics through the load balancer." },
  {
    adminNetworks: option(z.array(cidr()).max(256).default([]), {
      description: "Networks that may reach admin paths. If empty, all networks may. A credential is always required.",
      apply: "hot",
      impact: [
        locksOut(narrowed(coversNetwork), "administrators in other networks"),
        weakens(widened(coversNetwork), "network isolation"),
      ],
      example: ["10.0.0.0/8"],
    }),
    adminPasswordFile: option(absolutePath().optional(), {
      description:
        "Path of an htpasswd file. If set, admin paths require basic authentication in addition to the node's credential.",
      apply: "hot",
      impact: [
        locksOut(assigned, "administrators without a password in that file"),
        weakens(removed, "authentication"),
      ],
      reads: "file",
      example: "/etc/nginx/.htpasswd",
    }),
    metricsNetworks: option(z.array(cidr()).max(256).default([]), {
      description: "Networks that may read /metrics. If empty, the load balancer does not serve /metrics.",
      apply: "hot",
      impact: [
        locksOut(reduced(coversNetwork), "monitoring in those networks"),
        weakens(extended(coversNetwork), "network isolation"),
      ],
      example: ["172.20.0.0/16"],
    }),
  },
);

/** Writes and admin calls go to the current leader, never to a fixed node. */
export const loadBalancer = section(
  { title: "Load balancer", description: "The nginx load balancer in front of the nodes.", onlyOn: serviceTargets },
  {
    enabled: option(z.boolean().default(true), {
      description: "Deploys a load balancer in front of the nodes.",
      apply: "hot",
      impact: locksOut(changed, "clients that use the old address"),
      decides: serviceTargets,
    }),
    serviceType: option(z.enum(["ClusterIP", "NodePort", "LoadBalancer"]).default("LoadBalancer"), {
      description: "Type of the Kubernetes Service that clients use.",
      apply: "hot",
      impact: locksOut(changed, "clients that use the old address"),
    }),
    image: option(imageName().default(defaultImages.loadBalancer), {
      description:
        "Container image of the load balancer. It must be on the host or in a registry that the host can reach.",
      apply: "rolling",
      impact: "none",
    }),
    strategy: option(
      z
        .enum(["least_connections", "round_robin", "ip_hash", "consistent_hash", "adaptive"])
        .default("least_connections"),
      {
        description:
          "Load balancing strategy. `adaptive` spreads reads by measured latency, and sends them to the gateways if there are any.",
        apply: "hot",
        impact: "none",
      },
    ),
    hashKey: option(z.enum(["path", "client", "credential"]).default("path"), {
      description:
        "Value that the `consistent_hash` strategy hashes: the request path, the client address or the credential.",
      apply: "hot",
      impact: "none",
    }),
    memberWeight: weight("member"),
    gatewayWeight: weight("gateway"),
    serverName: option(host().optional(), {
      description: "Host name that clients use. If unset, any host name is accepted.",
      apply: "hot",
      impact: locksOut(balanced(assigned), "clients that use other host names"),
      example: "grape-cluster.local",
    }),
    trustedProxies: option(z.array(cidr()).max(256).default([]), {
      description:
        "Networks of upstream proxies, such as a cloud load balancer or a CDN, whose X-Forwarded-For header is trusted. All clients behind an unlisted proxy share one rate limit.",
      apply: "hot",
      impact: [
        locksOut(
          onlyIf("access depends on client addresses", filtersAddresses, reduced(coversNetwork)),
          "clients behind those proxies, if their address is checked",
        ),
        weakens(extended(coversNetwork), "the checks of client addresses"),
      ],
      example: ["10.0.0.0/8"],
    }),
    httpPort: option(port().default(80), {
      description: "HTTP port of the load balancer.",
      apply: "rolling",
      impact: locksOut(changed, "clients that connect to the old port"),
    }),
    httpsPort: option(port().default(443), {
      description: "HTTPS port of the load balancer.",
      apply: "rolling",
      impact: locksOut(whileOn("loadBalancer.tls.enabled", changed), "clients that connect to the old port"),
    }),
    http2: option(z.boolean().default(true), {
      description: "Offers HTTP/2 to clients that use TLS.",
      apply: "hot",
      impact: "none",
    }),
    maxBodySize: option(size({ min: "1Ki", max: "1Ti" }).default("100Mi"), {
      description: "Maximum size of a request body (nginx client_max_body_size).",
      apply: "hot",
      impact: locksOut(balanced(sizeLowered), "clients that send larger requests"),
    }),
    requestBuffering: option(z.boolean().default(true), {
      description: "Reads the entire request before forwarding it to a node. Streamed responses are never buffered.",
      apply: "hot",
      impact: "none",
    }),
    securityHeaders: option(z.boolean().default(true), {
      description: "Adds the response headers X-Frame-Options: DENY and X-Content-Type-Options: nosniff.",
      apply: "hot",
      impact: weakens(disabled, "the protection of browsers"),
    }),
    healthCheck: healthCheck.prefault({}),
    adaptive: adaptive.prefault({}),
    timeouts: timeouts.prefault({}),
    rateLimits: rateLimits.prefault({}),
    connections: connections.prefault({}),
    tls: tls({
      title: "Load balancer TLS",
      description: "HTTPS for clients, with the ciphers in security.tls.",
      enabledDescription:
        "Enables HTTPS for clients. In a cluster spec, it defaults to true if other hosts can reach the load balancer, unless service_type is ClusterIP or an Ingress terminates TLS. If no certificate is set, quorumkit issues one for load_balancer.server_name and security.tls.names.",
      verifyPeer: false,
      facingClients: balanced,
    }).prefault({}),
    redirectHttp: option(z.boolean().default(true), {
      description: "Redirects HTTP to HTTPS if TLS is enabled.",
      apply: "hot",
      impact: [
        locksOut(whileOn("loadBalancer.tls.enabled", enabled), "clients that use plain HTTP"),
        weakens(whileOn("loadBalancer.tls.enabled", disabled), "TLS"),
      ],
    }),
    cache: cache.prefault({}),
    access: access.prefault({}),
    geographic: geographic.prefault({}),
  },
);
