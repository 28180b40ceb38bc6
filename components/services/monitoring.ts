/** Defaults shared by the monitoring services, and which of them a spec enables. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import { bracketIpv6, wildcardAddresses } from "../plan/endpoints.ts";
import { computeServiceChecksum, type PlannedService, type ServicePort } from "../plan/service.ts";

/** The host address and port at which a service's web UI is published. */
export type Published = NonNullable<ServicePort["publish"]>;

/** The paths and the loopback port of a service that runs directly on a host. Default: those of its image. */
export interface HostLayout {
  configDirectory: string;
  dataDirectory: string;
  port: number;
}

/** The options of every service that has a web UI and data. */
export interface WebServiceOptions {
  /** Name of the service. Default: `prometheus`, `alertmanager` or `grafana`. */
  name?: string;
  image: PlannedService["image"];
  publish?: Published;
  /** URL of the web UI, for links such as those in notifications. Defaults to the published address. */
  externalUrl?: string;
  /** Keeps the data when the service is destroyed: series, silences and the notification log, or accounts and preferences. */
  keepData: boolean;
  limits?: PlannedService["limits"];
  onHost?: HostLayout;
}

/** The service-specific fields. The others have shared defaults. */
type MonitoringServiceOptions = Pick<PlannedService, "name" | "kind" | "image" | "command" | "ports" | "limits"> &
  Partial<Omit<PlannedService, "checksum">>;

/** The user `nobody` of the Prometheus images. */
const account = { uid: 65_534, gid: 65_534 };

/** For images without a program that could run a health check. Only Prometheus (`up`) monitors such a service. */
const noHealthCheck = { command: [], interval: "10s", timeout: "5s", startPeriod: "10s", retries: 3 };

/** Adds the defaults and a checksum of everything that the running service cannot reload. */
export function monitoringService(options: MonitoringServiceOptions): PlannedService {
  const service: Omit<PlannedService, "checksum"> = {
    environment: {},
    user: account,
    files: [],
    hostPaths: [],
    volumes: [],
    temporary: [],
    healthCheck: noHealthCheck,
    stopTimeout: "30s",
    after: [],
    aliases: [],
    labels: {},
    ...options,
  };
  return { ...service, checksum: computeServiceChecksum(service) };
}

/**
 * Uses wget, which both busybox (the Prometheus images) and Debian have; it exits with 0 for a status below 400. wget gets
 * no timeout option: combined with -q, that crashes busybox 1.35, and the health check has its own timeout.
 */
export function httpHealthCheck(
  port: number,
  path: string,
  startPeriod: string,
  host = "127.0.0.1",
): PlannedService["healthCheck"] {
  const command = ["wget", "-q", "-O", "/dev/null", `http://${host}:${port}${path}`];
  return { command, interval: "10s", timeout: "5s", startPeriod, retries: 3 };
}

/** The web UIs have no TLS, so on a host they listen only on loopback. */
export function listenFlag(port: number, onHost: HostLayout | undefined): string {
  return `--web.listen-address=${onHost === undefined ? "0.0.0.0" : "127.0.0.1"}:${port}`;
}

/** Returns the URL of a published web UI. A wildcard address becomes localhost. */
export function publishedUrl({ address, port }: Pick<Published, "address" | "port">): string {
  return `http://${wildcardAddresses.has(address) ? "localhost" : bracketIpv6(address)}:${port}/`;
}

/**
 * Returns the Prometheus and Alertmanager flags for the URL in their links. A path in it would also prefix all their routes,
 * including health checks and calls to each other, so the route prefix is reset. The reverse proxy strips the path.
 */
export function externalUrlFlags(url: string | undefined): string[] {
  if (url === undefined) return [];
  return [`--web.external-url=${url}`, ...(new URL(url).pathname === "/" ? [] : ["--web.route-prefix=/"])];
}

type MonitoringServiceName = "prometheus" | "alertmanager" | "grafana" | "nodeExporter" | "nginxExporter";

type MonitoringSpec = Pick<ClusterSpec, "monitoring" | "observability" | "loadBalancer">;

/** True if the service runs; otherwise the reason for users, with options named as in files. */
type EnabledServices = Readonly<Record<MonitoringServiceName, true | string>>;

/**
 * Prometheus runs only if the nodes export metrics, and all other monitoring services depend on Prometheus. Each reason
 * names the option to change.
 */
export function getEnabledServices({ monitoring, observability, loadBalancer }: MonitoringSpec): EnabledServices {
  const { prometheus, alertmanager, grafana, nodeExporter, nginxExporter } = observability;
  const scraping = !monitoring.enabled
    ? "monitoring.enabled is false: the nodes have no metrics to collect"
    : prometheus.enabled || "observability.prometheus.enabled is false";
  const needsPrometheus = (option: string, { enabled }: { enabled: boolean }) =>
    !enabled
      ? `observability.${option}.enabled is false`
      : scraping === true || `it requires Prometheus, but ${scraping}`;
  const balanced = loadBalancer.enabled || "load_balancer.enabled is false: nginx is not deployed";
  const alerting = monitoring.alertingEnabled || "monitoring.alerting_enabled is false";
  return {
    prometheus: scraping,
    alertmanager: firstReason(needsPrometheus("alertmanager", alertmanager), alerting),
    grafana: needsPrometheus("grafana", grafana),
    nodeExporter: needsPrometheus("node_exporter", nodeExporter),
    nginxExporter: firstReason(needsPrometheus("nginx_exporter", nginxExporter), balanced),
  };
}

function firstReason(...results: (true | string)[]): true | string {
  return results.find((result) => result !== true) ?? true;
}
