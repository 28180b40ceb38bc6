/** Options for the load balancer and for balancing between regions. */
import { z } from "zod";
import { host, imageName } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section, serviceTargets } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { absolutePath, cidr, port } from "../kit/string-formats.ts";
import { tls } from "./tls.ts";

const weight = (role: string) =>
  option(z.int().min(1).max(100).default(1), {
    description: `Share of the requests that a ${role} gets, next to the other role's.`,
    apply: "hot",
  });
const timeout = (defaultValue: string, description: string) =>
  option(duration({ min: "100ms", max: "24h" }).default(defaultValue), { description, apply: "hot" });
const rate = (title: string, rates: { requests: number; burst: number }) =>
  section(
    { title, description: "How fast one client may send; what is beyond gets 429." },
    {
      requestsPerSecond: option(z.int().min(1).max(1_000_000).default(rates.requests), {
        description: "Requests a second in the long run.",
        unit: "requests per second",
        apply: "hot",
      }),
      burst: option(z.int().min(0).max(1_000_000).default(rates.burst), {
        description: "Requests beyond that which are taken at once.",
        unit: "requests",
        apply: "hot",
      }),
    },
  );

const healthCheck = section(
  {
    title: "Health check of nodes",
    description: "Which nodes get requests. The balancer's own /health asks a node, it isn't always 200.",
  },
  {
    // An interval of 5 s or more would detect a leader change far too late.
    interval: option(duration({ min: "50ms", max: "10m" }).default("500ms"), {
      description: "How often every node is asked whether it is ready, and whether it leads.",
      apply: "hot",
    }),
    timeout: timeout("500ms", "How long a node may take to answer."),
    failureThreshold: option(z.int().min(1).max(100).default(3), {
      description: "Failures in a row after which a node gets no requests (max_fails).",
      unit: "failures",
      apply: "hot",
    }),
    recoveryThreshold: option(z.int().min(1).max(100).default(2), {
      description: "Successes in a row after which it gets requests again.",
      unit: "successes",
      apply: "hot",
    }),
    failTimeout: option(duration({ min: "1s", max: "1h" }).default("30s"), {
      description: "How long failures are counted, and how long a failed node is left alone (fail_timeout).",
      apply: "hot",
    }),
    logRequests: option(z.boolean().default(false), {
      description: "Writes health checks to the access log.",
      apply: "hot",
    }),
  },
);

const adaptive = section(
  {
    title: "Adaptive strategy",
    description: "Used by strategy `adaptive`: one strategy, and another while that one does badly.",
    planned: true,
  },
  {
    primary: option(z.enum(["latency_aware", "least_connections", "round_robin"]).default("latency_aware"), {
      description: "Strategy in normal times.",
      apply: "hot",
    }),
    fallback: option(z.enum(["least_connections", "round_robin"]).default("least_connections"), {
      description: "Strategy while the latency is above switch_threshold.",
      apply: "hot",
    }),
    switchThreshold: option(duration({ min: "1ms", max: "1m" }).default("100ms"), {
      description: "Latency (p95 of a node) from which the fallback is used.",
      apply: "hot",
    }),
  },
);

const timeouts = section(
  { title: "Timeouts", description: "How long the balancer waits for a node." },
  {
    connect: timeout("5s", "For a connection."),
    send: timeout("60s", "Between two parts of a request that is sent."),
    read: timeout("60s", "Between two parts of an answer."),
    search: timeout("30s", "The same for searches, sending and reading."),
    inference: timeout("10m", "The same for inference: a model may have to be loaded first."),
  },
);

const rateLimits = section(
  { title: "Rate limits", description: "Limits for each client address, and for each credential." },
  {
    enabled: option(z.boolean().default(true), { description: "Turns the limits on.", apply: "hot" }),
    zoneSize: option(size({ min: "1Mi", max: "1Gi" }).default("10Mi"), {
      description: "Memory for client addresses; 1 MiB holds about 16,000.",
      apply: "hot",
    }),
    api: rate("Limit of the API", {
      requests: 100,
      burst: 50,
    }).prefault({}),
    search: rate("Limit of searches", {
      requests: 50,
      burst: 20,
    }).prefault({}),
    credential: rate("Limit of a credential", {
      requests: 1_000,
      burst: 2_000,
    }).prefault({}),
  },
);

const connections = section(
  { title: "Connections", description: "How many there may be." },
  {
    perWorker: option(z.int().min(64).max(1_000_000).default(1_024), {
      description: "Connections of one worker process (worker_connections).",
      unit: "connections",
      apply: "hot",
    }),
    keepAlive: option(z.int().min(0).max(10_000).default(64), {
      description: "Idle connections to nodes that are kept open.",
      unit: "connections",
      apply: "hot",
    }),
    perClient: option(z.int().min(0).max(100_000).default(256), {
      description: "Connections of one client address at most; 0 is no limit.",
      unit: "connections",
      apply: "hot",
    }),
    perNode: option(z.int().min(0).max(100_000).default(200), {
      description:
        "Connections to one node at most: as many for reads, for writes, and for requests that another node has failed; 0 is no limit.",
      unit: "connections",
      apply: "hot",
    }),
  },
);

const cache = section(
  {
    title: "Search cache",
    description:
      "Keeps answers of searches; the key holds path, body and credential, so that nobody gets another's answer.",
  },
  {
    enabled: option(z.boolean().default(false), {
      description: "Turns the cache on. An answer may be as old as ttl, whatever was written since.",
      apply: "hot",
    }),
    path: option(absolutePath().default("/var/cache/nginx"), {
      description: "Directory of the cache.",
      apply: "hot",
    }),
    ttl: option(duration({ min: "1s", max: "24h" }).default("5m"), {
      description: "How long an answer is used.",
      apply: "hot",
    }),
    maxSize: option(size({ min: "1Mi", max: "1Ti" }).default("1Gi"), {
      description: "Room on disk.",
      apply: "hot",
    }),
    inactive: option(duration({ min: "1s", max: "30d" }).default("60m"), {
      description: "An answer that nobody asked for in this time is dropped.",
      apply: "hot",
    }),
    zoneSize: option(size({ min: "1Mi", max: "1Gi" }).default("10Mi"), {
      description: "Memory for the keys.",
      apply: "hot",
    }),
  },
);

const access = section(
  { title: "Access", description: "What only some clients may reach through the balancer." },
  {
    adminNetworks: option(z.array(cidr()).max(256).default([]), {
      description: "Networks that may reach admin paths. Empty: every network; a credential is needed in any case.",
      apply: "hot",
      example: ["10.0.0.0/8"],
    }),
    adminPasswordFile: option(absolutePath().optional(), {
      description:
        "File made by htpasswd; with it admin paths ask for a password (basic auth) before the node asks for its credential.",
      apply: "hot",
      reads: "file",
      example: "/etc/nginx/.htpasswd",
    }),
    metricsNetworks: option(z.array(cidr()).max(256).default([]), {
      description: "Networks that may read /metrics. Empty: none, the balancer doesn't serve it.",
      apply: "hot",
      example: ["172.20.0.0/16"],
    }),
  },
);

const geographic = section(
  {
    title: "Geographic balancing",
    description: "Which region a client gets, by DNS in front of the regions' balancers.",
    planned: true,
  },
  {
    enabled: option(z.boolean().default(false), {
      description: "Turns it on; regions need a location.",
      apply: "hot",
    }),
    latencyOptimization: option(z.boolean().default(true), {
      description: "Takes measured latency into account beside distance.",
      apply: "hot",
    }),
    primary: option(z.enum(["closest_region", "least_loaded_region"]).default("closest_region"), {
      description: "Which region is taken.",
      apply: "hot",
    }),
    fallback: option(z.enum(["closest_region", "least_loaded_region"]).default("least_loaded_region"), {
      description: "Which is taken while that one is down or full.",
      apply: "hot",
    }),
    dataLocality: option(z.boolean().default(true), {
      description: "Prefers a region that holds the data asked for.",
      apply: "hot",
    }),
    complianceAware: option(z.boolean().default(true), {
      description: "Never takes a region outside the client's jurisdictions (regions.list[].jurisdictions).",
      apply: "hot",
    }),
  },
);

/** Writes and admin calls go to the current leader, never to a fixed node. */
export const loadBalancer = section(
  { title: "Load balancer", description: "What stands in front of the nodes.", onlyOn: serviceTargets },
  {
    enabled: option(z.boolean().default(true), {
      description: "Puts a load balancer in front of the nodes.",
      apply: "hot",
      decides: serviceTargets,
    }),
    serviceType: option(z.enum(["ClusterIP", "NodePort", "LoadBalancer"]).default("LoadBalancer"), {
      description: "Type of the Kubernetes Service that clients use.",
      apply: "hot",
    }),
    image: option(imageName().default("quorumkit/load-balancer:0.1.0"), {
      description: "Image of the load balancer; it has to be on the host or in a registry that the host can reach.",
      apply: "rolling",
    }),
    strategy: option(
      z
        .enum(["least_connections", "round_robin", "ip_hash", "consistent_hash", "adaptive"])
        .default("least_connections"),
      {
        description:
          "How requests are spread. `adaptive` is `least_connections`, with reads going to the gateways where there are some.",
        apply: "hot",
      },
    ),
    hashKey: option(z.enum(["path", "client", "credential"]).default("path"), {
      description: "What `consistent_hash` goes by: the path, the client's address, or its credential.",
      apply: "hot",
    }),
    memberWeight: weight("member"),
    gatewayWeight: weight("gateway"),
    serverName: option(host().optional(), {
      description: "Host name that clients use. Without it any is accepted.",
      apply: "hot",
      example: "grape-cluster.local",
    }),
    trustedProxies: option(z.array(cidr()).max(256).default([]), {
      description:
        "Networks of proxies in front of the load balancer, whose X-Forwarded-For is believed: of a cloud's load balancer or a CDN. Without them all of their clients share one rate limit.",
      apply: "hot",
      example: ["10.0.0.0/8"],
    }),
    httpPort: option(port().default(80), { description: "Port for HTTP.", apply: "rolling" }),
    httpsPort: option(port().default(443), { description: "Port for HTTPS.", apply: "rolling" }),
    http2: option(z.boolean().default(true), {
      description: "Speaks HTTP/2 with clients, over TLS.",
      apply: "hot",
    }),
    maxBodySize: option(size({ min: "1Ki", max: "1Ti" }).default("100Mi"), {
      description: "Largest request body (client_max_body_size).",
      apply: "hot",
    }),
    requestBuffering: option(z.boolean().default(true), {
      description: "Reads a request whole before a node gets it; answers are never buffered for streams.",
      apply: "hot",
    }),
    securityHeaders: option(z.boolean().default(true), {
      description: "Adds X-Frame-Options: DENY and X-Content-Type-Options: nosniff.",
      apply: "hot",
    }),
    healthCheck: healthCheck.prefault({}),
    adaptive: adaptive.prefault({}),
    timeouts: timeouts.prefault({}),
    rateLimits: rateLimits.prefault({}),
    connections: connections.prefault({}),
    tls: tls({
      title: "TLS of the load balancer",
      description:
        "HTTPS for clients. On by default where others than this machine reach it. Ciphers are those of security.tls. Without a certificate the kit issues one, for load_balancer.server_name and security.tls.names.",
      verifyPeer: false,
    }).prefault({}),
    redirectHttp: option(z.boolean().default(true), {
      description: "Redirects HTTP to HTTPS, where TLS is on.",
      apply: "hot",
    }),
    cache: cache.prefault({}),
    access: access.prefault({}),
    geographic: geographic.prefault({}),
  },
);
