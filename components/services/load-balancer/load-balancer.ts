/** Plans a cluster's load balancer as a service: nginx and the balancer process in one container. Pure. */
import { checksumOf, type ClusterSpec, parseDuration, parseSize, writeYaml } from "@quorumkit/schema";
import { getRouteClasses } from "@quorumkit/schema/internal/workloads.ts";
import { apiEndpoint } from "../../plan/endpoints.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { balancerName, type PlannedService, type ServicePort, type ServiceReload } from "../../plan/service.ts";
import { configDirectory as imageConfigDirectory, nodeAccount } from "../../resources/containers.ts";
import { largeBufferKibibytes } from "./proxying.ts";
import { countLargeResponses, countLongLivedRequests, countOpenFiles } from "./pools.ts";
import { nginxConfig, workers } from "./nginx-config.ts";
import { type WebUi, webUiUsers } from "./web-uis.ts";
import { type BalancedNode, type BalancerLayout, resolveLayout } from "./topology.ts";

type Spec = Pick<ClusterSpec, "loadBalancer">;

export function getRoleWeight({ loadBalancer }: Spec, role: BalancedNode["role"]): number {
  return role === "member" ? loadBalancer.memberWeight : loadBalancer.gatewayWeight;
}

export function toBalancedNode(spec: Spec, node: PlannedNode, host: string): BalancedNode {
  const { id, role } = node;
  const { port, purpose } = apiEndpoint(node);
  return { id, host, port, secure: purpose === "api-tls", role, weight: getRoleWeight(spec, role) };
}

type ConfigSpec = Pick<ClusterSpec, "name" | "system" | "loadBalancer" | "monitoring" | "api">;

const issuedFiles = { certFile: "server.crt", keyFile: "server.key" };

/** How long in-flight requests may take when the load balancer stops. */
const stopTimeout = "30s";

/** Returns the YAML for `quorumkit-node balance --config FILE`. Its schema is in node-runtime/balancer/config.ts. */
export function balancerConfig(
  spec: ConfigSpec,
  nodes: readonly BalancedNode[],
  overrides: Partial<BalancerLayout> = {},
  nginxFile = `${resolveLayout(overrides).nginxDirectory}/nginx.conf`,
): string {
  const layout = resolveLayout(overrides);
  const { healthCheck, strategy, adaptive, connections, tls } = spec.loadBalancer;
  const { primary, fallback, switchThreshold, interval } = adaptive;
  const { enabled: traced, endpoint, headers, caCertificate } = spec.monitoring.tracing;
  return writeYaml({
    system: spec.system,
    cluster: spec.name,
    log_level: spec.monitoring.logLevel,
    nodes: nodes.map(({ id, host, port, secure, role, weight }) => ({ id, host, port, secure, role, weight })),
    ...(layout.nodeAuthority === undefined ? {} : { node_authority: layout.nodeAuthority }),
    health_check: {
      interval: healthCheck.interval,
      timeout: healthCheck.timeout,
      failure_threshold: healthCheck.failureThreshold,
      recovery_threshold: healthCheck.recoveryThreshold,
      fail_timeout: healthCheck.failTimeout,
    },
    upstreams: {
      strategy,
      ...(strategy === "adaptive"
        ? { adaptive: { primary, fallback, switch_threshold: switchThreshold, interval } }
        : {}),
      keep_alive: connections.keepAlive,
      // Shorter than the node's keep_alive_timeout, so that no request is sent on a connection that the node is closing.
      keep_alive_timeout: `${Math.round(Math.min(60_000, parseDuration(spec.api.keepAliveTimeout) * 0.8))}ms`,
      connections_per_node: connections.perNode,
    },
    nginx: {
      program: layout.program,
      config_file: nginxFile,
      run_directory: layout.runDirectory,
      stop_timeout: stopTimeout,
    },
    requests_port: layout.requestsPort,
    ...(traced ? { tracing: { endpoint, headers, ca_certificate: caCertificate } } : {}),
    metrics: { host: layout.metrics.address, port: layout.metrics.port },
    ...(tls.enabled ? { certificate: { cert_file: tls.certFile, key_file: tls.keyFile } } : {}),
  });
}

/** Memory for the processes themselves, including the workers that finish their streams after a reload. */
const programMebibytes = 384;
/** Measured with TLS on both sides. */
const requestsPerMebibyte = 12;

/** The default per-process limit on Linux (fs.nr_open). */
const maxOpenFiles = 1_048_576;

/** Bounds of the in-memory space for buffered request bodies, regardless of the body size limit. */
const bodyMebibytes = { min: 64, max: 1_024 };

/** The target-specific settings of the service. */
export interface LoadBalancerPlacement extends Partial<BalancerLayout> {
  /** Host address on which HTTP and HTTPS are published. If omitted, only other services can reach them. */
  publishAddress?: string;
  /** Whether it watches its files for changes, for targets that cannot send it a signal. Default: false. */
  watches?: boolean;
  /** The directory of the balancer's own config. Default: that of the image. */
  configDirectory?: string;
}

/**
 * Plans the load balancer for these nodes.
 * @throws Error that names the option if its value cannot be written in nginx's syntax
 */
export function planLoadBalancer(
  inputSpec: ClusterSpec,
  nodes: readonly BalancedNode[],
  placement: LoadBalancerPlacement = {},
): PlannedService {
  const { pages: webUis = [], watches = false, configDirectory = imageConfigDirectory } = placement;
  const issued = needsIssuedCertificate(inputSpec, webUis);
  const layout = resolveLayout(placement);
  const spec = issued ? withIssuedCertificate(inputSpec, layout) : inputSpec;
  const { loadBalancer } = spec;
  const reload: ServiceReload = watches ? { kind: "watches" } : { kind: "signal", signal: "SIGHUP" };
  const temporary = temporaryDirectories(spec, layout);
  const bufferMebibytes = (countLargeResponses(spec) * largeBufferKibibytes) / 1024;
  const requestMebibytes = Math.ceil(countLongLivedRequests(spec) / requestsPerMebibyte + bufferMebibytes);
  const { tracing } = spec.monitoring;
  const secrecy = tracing.enabled && tracing.headers !== undefined ? { secret: true } : {};
  const service = {
    name: balancerName,
    kind: "load-balancer",
    image: { name: loadBalancer.image, option: "load_balancer.image" },
    command: ["balance", "--config", `${configDirectory}/balancer.yaml`, ...(watches ? ["--watch"] : [])],
    environment: {},
    user: nodeAccount,
    hostPaths: userFiles(inputSpec).map((path) => ({ host: path, path })),
    volumes: [],
    temporary: temporary.map(({ path, mebibytes }) => ({ path, size: `${mebibytes}m` })),
    ports: ports(spec, layout, placement.publishAddress),
    healthCheck: healthCheck(layout),
    limits: {
      cpu: String(workers),
      memory: `${temporary.reduce((sum, { mebibytes }) => sum + mebibytes, programMebibytes + requestMebibytes)}Mi`,
    },
    openFiles: Math.min(maxOpenFiles, countOpenFiles(spec)),
    // Slightly longer than the balancer waits for in-flight requests.
    stopTimeout: "35s",
    aliases: [],
    labels: {},
  } satisfies Omit<PlannedService, "files" | "after" | "checksum">;
  return {
    ...service,
    after: nodes.map(({ id }) => id),
    files: [
      {
        directory: configDirectory,
        files: [{ name: "balancer.yaml", content: { text: balancerConfig(spec, nodes, layout), ...secrecy } }],
        reload,
      },
      {
        directory: layout.nginxDirectory,
        files: [
          { name: "nginx.conf", content: { text: nginxConfig(spec, nodes, layout) } },
          ...(webUis.length === 0 ? [] : [{ name: webUiUsers, content: { from: webUiUsers } }]),
          ...(issued
            ? [
                { name: issuedFiles.certFile, content: { from: `certificate/${balancerName}` } },
                { name: issuedFiles.keyFile, content: { from: `certificate-key/${balancerName}` } },
              ]
            : []),
        ],
        reload,
      },
    ],
    // Excludes both config files and the node list, which are reloaded at runtime.
    checksum: checksumOf(service),
  };
}

/** Whether quorumkit issues the client-facing certificate. */
function needsIssuedCertificate({ loadBalancer: { tls } }: Spec, webUis: readonly WebUi[]): boolean {
  return (tls.enabled || webUis.length > 0) && tls.certFile === undefined;
}

function withIssuedCertificate(spec: ClusterSpec, { nginxDirectory }: BalancerLayout): ClusterSpec {
  const { loadBalancer } = spec;
  const certFile = `${nginxDirectory}/${issuedFiles.certFile}`;
  const keyFile = `${nginxDirectory}/${issuedFiles.keyFile}`;
  return { ...spec, loadBalancer: { ...loadBalancer, tls: { ...loadBalancer.tls, certFile, keyFile } } };
}

function userFiles({ loadBalancer: { tls, access } }: ClusterSpec): string[] {
  const certificates = tls.enabled || tls.certFile !== undefined ? [tls.certFile, tls.keyFile, tls.caFile] : [];
  const named = [...certificates, access.adminPasswordFile].filter((path) => path !== undefined);
  return [...new Set(named)];
}

/** Everything else is read-only. The cache is also in memory, so it needs no volume and is lost with the container. */
function temporaryDirectories(spec: ClusterSpec, layout: BalancerLayout): { path: string; mebibytes: number }[] {
  const { loadBalancer } = spec;
  const mebibytes = (size: string) => Math.ceil(parseSize(size) / 2 ** 20);
  const buffered = [...getRouteClasses(spec.system).values()].filter(({ streaming }) => streaming !== "both");
  const limits = [loadBalancer.maxBodySize, ...buffered.flatMap(({ maxBody }) => maxBody?.size(spec) ?? [])];
  const largest = Math.max(...limits.map(mebibytes));
  const bodies = Math.min(bodyMebibytes.max, Math.max(bodyMebibytes.min, 2 * largest));
  const { cache } = loadBalancer;
  return [
    { path: layout.runDirectory, mebibytes: 8 },
    { path: layout.temporaryDirectory, mebibytes: bodies },
    ...(cache.enabled ? [{ path: cache.path, mebibytes: mebibytes(cache.maxSize) + 16 }] : []),
  ];
}

function ports({ loadBalancer }: ClusterSpec, layout: BalancerLayout, address: string | undefined): ServicePort[] {
  const published = (name: "http" | "https", port: number): ServicePort => ({
    name,
    port,
    ...(address === undefined ? {} : { publish: { address, port, option: `load_balancer.${name}_port` } }),
  });
  return [
    published("http", loadBalancer.httpPort),
    ...(loadBalancer.tls.enabled ? [published("https", loadBalancer.httpsPort)] : []),
    { name: "status", port: layout.status.port },
    { name: "metrics", port: layout.metrics.port },
    ...layout.pages.map(({ name, listen, publish }) => ({ name, port: listen, publish })),
  ];
}

/** Checks only nginx. Unreachable nodes are no reason to restart the load balancer; alerts report them. */
function healthCheck({ status }: BalancerLayout): PlannedService["healthCheck"] {
  const url = `http://127.0.0.1:${status.port}/stub_status`;
  const program =
    `require("node:http").get(${JSON.stringify(url)},(r)=>process.exit(r.statusCode===200?0:1))` +
    `.on("error",()=>process.exit(1))`;
  return { command: ["node", "-e", program], interval: "10s", timeout: "5s", startPeriod: "10s", retries: 3 };
}
