/** The balancer's config file, which components/services/load-balancer generates. */
import { parseDuration, systemNames, validateWire, type Model } from "@quorumkit/schema";
import * as z from "zod";
import { readConfigFile } from "../config/file.ts";
import { ConfigError } from "../config/problems.ts";

const duration = z.string().refine(isDuration, "a duration, for example 500ms or 5s");
const absolutePath = z.string().regex(/^\/[^\0]*$/, "an absolute path");
const port = z.int().min(1).max(65_535);
/** Hosts are written to nginx's config unescaped. */
const host = z.string().regex(/^[A-Za-z0-9.:_-]{1,253}$/, "a host name or an IP address");

const node = z.strictObject({
  id: z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/, "a node ID"),
  host,
  port,
  secure: z.boolean(),
  role: z.enum(["member", "gateway"]),
  weight: z.int().min(1).max(100),
});

const adaptive = z.strictObject({
  primary: z.enum(["latency_aware", "least_connections", "round_robin"]),
  fallback: z.enum(["least_connections", "round_robin"]),
  switchThreshold: duration,
  interval: duration,
});

const balancerSchema = z.strictObject({
  system: z.enum(systemNames),
  cluster: z.string().min(1),
  logLevel: z.enum(["debug", "info", "warn", "error"]),
  nodes: z.array(node).min(1),
  /** The CA that verifies node certificates. Without it, any certificate is accepted. */
  nodeAuthority: z.strictObject({ file: absolutePath, name: host }).optional(),
  healthCheck: z.strictObject({
    interval: duration,
    timeout: duration,
    failureThreshold: z.int().min(1),
    recoveryThreshold: z.int().min(1),
    failTimeout: duration,
  }),
  upstreams: z.strictObject({
    strategy: z.enum(["least_connections", "round_robin", "ip_hash", "consistent_hash", "adaptive"]),
    /** Present only if the strategy is `adaptive`. */
    adaptive: adaptive.optional(),
    keepAlive: z.int().min(0),
    keepAliveTimeout: duration,
    connectionsPerNode: z.int().min(0),
  }),
  nginx: z.strictObject({
    program: z.string().min(1),
    configFile: absolutePath,
    runDirectory: absolutePath,
    stopTimeout: duration,
  }),
  /** Loopback UDP port on which nginx reports each request. */
  requestsPort: port,
  metrics: z.strictObject({ host, port }),
  /** The collector. Present only if tracing is enabled. */
  tracing: z
    .strictObject({ endpoint: z.string(), headers: z.string().optional(), caCertificate: z.string().optional() })
    .optional(),
  /** The client-facing certificate. It is watched and reloaded when it changes. */
  certificate: z.strictObject({ certFile: absolutePath, keyFile: absolutePath }).optional(),
});

/** Durations are strings, as in the file. */
export type BalancerConfig = z.output<typeof balancerSchema>;

export type BalancedNode = BalancerConfig["nodes"][number];

export type AdaptiveConfig = z.output<typeof adaptive>;

const model: Model<BalancerConfig> = {
  schema: balancerSchema,
  rules: [
    {
      id: "balanced-nodes-differ",
      severity: "error",
      description: "Node IDs are unique.",
      reads: ["nodes"],
      check: ({ nodes }) =>
        nodes.flatMap(({ id }, position) =>
          nodes.findIndex((other) => other.id === id) === position
            ? []
            : [{ path: `nodes.${position}.id`, message: "two nodes have the same ID", want: "a unique ID" }],
        ),
      counterexample: {},
    },
  ],
  smallest: {},
};

/**
 * Reads and validates the file.
 * @throws ConfigError that lists all problems
 */
export async function readBalancerConfig(path: string): Promise<BalancerConfig> {
  const file = await readConfigFile(path);
  const { value, errors } = validateWire(model, file.value);
  if (value !== undefined) return value;
  throw new ConfigError(errors.map((problem) => ({ ...problem, where: file.where(problem.path) })));
}

function isDuration(text: string): boolean {
  try {
    return parseDuration(text) > 0;
  } catch {
    return false;
  }
}
