/** Plans the supporting services of a cluster as systemd units. Pure. */
import { posix } from "node:path";
import { checksumOf, type ClusterSpec } from "@quorumkit/schema";
import { fileNames } from "../../plan/clustered.ts";
import { toConnectHost } from "../../plan/endpoints.ts";
import type { Plan } from "../../plan/plan.ts";
import { getServiceName } from "../../plan/service-name.ts";
import type { PlannedService, ServiceFile } from "../../plan/service.ts";
import { formatValue, revisionSetting, unitConfigDirectory, unitName } from "../../plan/systemd-unit.ts";
import { getHomeSettings } from "../../plan/unit-sandbox.ts";
import { alertmanagerConfig, planAlertmanager } from "../../services/alertmanager.ts";
import { planNodeExporter } from "../../services/exporters.ts";
import { grafanaPassword, planGrafana } from "../../services/grafana.ts";
import { planLoadBalancer, toBalancedNode } from "../../services/load-balancer/load-balancer.ts";
import { getEnabledServices, type HostLayout } from "../../services/monitoring.ts";
import {
  type ClusterTargets,
  metricsPorts,
  planAlertRules,
  planPrometheus,
  targetsByName,
} from "../../services/prometheus/service.ts";
import { getListenAddress, type Host, listHosts, lowPortSettings } from "./nodes.ts";

export const serviceKinds = ["node-exporter", "load-balancer", "alertmanager", "prometheus", "grafana"] as const;
export type ServiceKind = (typeof serviceKinds)[number];

export interface HostPort {
  /** What it serves. */
  what: string;
  /** The bind address. */
  host: string;
  port: number;
  udp: boolean;
  /** The option (snake_case) that sets it. */
  option: string;
  /** `private`: only the cluster's hosts need it. `loopback`: no other host can reach it. */
  reach: "public" | "private" | "loopback";
}

export interface PlannedUnit {
  name: string;
  serviceUser: string;
  program: string;
  programs: string[];
  entryPoint?: string[] | undefined;
  args: string[];
  environment?: Record<string, string>;
  /** By path in the unit's config directory. */
  files: Record<string, ServiceFile["content"]>;
  reloads: boolean;
  reloadMetrics?: string | undefined;
  healthCheck: string;
  dataDirectory?: string | undefined;
  settings: Record<string, string>;
  stopTimeout?: string;
  ports: HostPort[];
  /** The files that must exist on the host. */
  requires: string[];
}

/** Returns the services of a host in start order. It reads only options that must be plain values. */
export function listServiceKinds(spec: ClusterSpec, { roles }: Host): ServiceKind[] {
  const enabled = getEnabledServices(spec);
  return serviceKinds.filter((kind) => {
    if (kind === "node-exporter") return enabled.nodeExporter === true;
    return kind === "load-balancer" ? roles.includes(kind) : roles.includes("monitoring") && enabled[kind] === true;
  });
}

/** The name that all node certificates have, because nginx verifies every upstream against one name. */
export const sharedNodeName = "node.quorumkit.internal";

/** Whether the nodes' APIs use certificates of the kit's CA. */
function usesIssuedApiCertificates({ api, p2p }: ClusterSpec): boolean {
  return api.tls.enabled && api.tls.certFile === undefined && !p2p.tls.enabled;
}

export function getScrapeTargets(spec: ClusterSpec, { nodes }: Plan): ClusterTargets {
  const enabled = getEnabledServices(spec);
  const on = (hosts: readonly Host[], port: number) =>
    hosts.map(({ name, address }) => ({ id: name, address: `${address}:${port}` }));
  const local = (name: "prometheus" | "alertmanager") =>
    enabled[name] === true ? { [name]: `127.0.0.1:${spec.observability[name].port}` } : {};
  const balancers = listHosts(spec, "load-balancer");
  return {
    nodes: targetsByName(spec, nodes).nodes,
    around: { ...local("prometheus"), ...local("alertmanager") },
    perHost: {
      loadBalancer: on(balancers, metricsPorts.loadBalancer),
      nginx: on(enabled.nginxExporter === true ? balancers : [], metricsPorts.nginx),
      nodeExporter: on(enabled.nodeExporter === true ? spec.target.hosts.list : [], metricsPorts.nodeExporter),
    },
  };
}

export function planServiceUnit(spec: ClusterSpec, plan: Plan, host: Host, kind: ServiceKind): PlannedUnit {
  const { binaries, keepData } = spec.target.hosts;
  const listenAddress = getListenAddress(spec, host.address);
  if (kind === "load-balancer") return planBalancerUnit(spec, plan, listenAddress);
  if (kind === "node-exporter") {
    const port = metricsPorts.nodeExporter;
    const unit = toUnit(spec, planNodeExporter(spec, { listenAddress }), binaries.nodeExporter ?? "node_exporter");
    const option = "observability.node_exporter.enabled";
    return {
      ...unit,
      ports: [{ what: "node exporter", host: listenAddress, port, udp: false, option, reach: "private" }],
    };
  }
  const name = getServiceName(spec, kind);
  const { port } = spec.observability[kind];
  const onHost: HostLayout = {
    configDirectory: unitConfigDirectory(name),
    dataDirectory: `/var/lib/quorumkit-${name}`,
    port,
  };
  const placement = { publishAddress: "127.0.0.1", keepData, onHost };
  const targets = getScrapeTargets(spec, plan);
  const { prometheus = "", alertmanager } = targets.around;
  const scrapesIssuedTls = kind === "prometheus" && spec.monitoring.tls && usesIssuedApiCertificates(spec);
  const tls = { ...spec.api.tls, caFile: `${onHost.configDirectory}/${fileNames.caFile}` };
  const sources = {
    prometheusUrl: `http://${prometheus}`,
    ...(alertmanager && { alertmanagerUrl: `http://${alertmanager}` }),
  };
  const service = {
    alertmanager: () => planAlertmanager(spec, alertmanagerConfig(spec), placement),
    prometheus: () =>
      planPrometheus(
        scrapesIssuedTls ? { ...spec, api: { ...spec.api, tls } } : spec,
        targets,
        planAlertRules(spec),
        placement,
      ),
    grafana: () => planGrafana(spec, sources, grafanaPassword(spec), placement),
  }[kind]();
  const unit = toUnit(spec, service, binaries[kind] ?? kind);
  const ports: HostPort[] = [
    { what: kind, host: "127.0.0.1", port, udp: false, option: `observability.${kind}.port`, reach: "loopback" },
  ];
  return { ...unit, ports, files: { ...unit.files, ...(scrapesIssuedTls && caFile) } };
}

const caFile = { [fileNames.caFile]: { from: "certificate-authority" } };

/** Clients may come from any network, so only the metrics use `metricsAddress`. */
function planBalancerUnit(spec: ClusterSpec, { nodes }: Plan, metricsAddress: string): PlannedUnit {
  const directory = unitConfigDirectory(getServiceName(spec, "load-balancer"));
  const { nginx } = spec.target.hosts.binaries;
  const verifies = usesIssuedApiCertificates(spec);
  const status = { address: "127.0.0.1", port: 8088, networks: ["127.0.0.0/8"] };
  const balanced = nodes.map((node) => toBalancedNode(spec, node, node.config.node.address ?? node.id));
  const service = planLoadBalancer(spec, balanced, {
    configDirectory: directory,
    nginxDirectory: directory,
    program: nginx ?? "nginx",
    // Standard output is a socket, which nginx cannot open.
    accessLog: "syslog:server=unix:/dev/log,nohostname",
    status,
    metrics: { address: metricsAddress, port: metricsPorts.loadBalancer },
    ...(verifies && { nodeAuthority: { file: `${directory}/${fileNames.caFile}`, name: sharedNodeName } }),
  });
  const unit = toUnit(spec, service, "quorumkit-node");
  const hasExporter = getEnabledServices(spec).nginxExporter === true;
  const statusUrl = `http://${status.address}:${status.port}/stub_status`;
  const ports = [...service.ports, ...(hasExporter ? [{ name: "nginx exporter", port: metricsPorts.nginx }] : [])];
  // The load balancer rejects a reload that changes these paths or this address. A different unit file restarts it instead.
  const { enabled, certFile, keyFile } = spec.loadBalancer.tls;
  const revision = checksumOf({ nginx, metricsAddress, certificate: enabled && { certFile, keyFile } });
  return {
    ...unit,
    programs: nginx === undefined ? ["nginx"] : [],
    requires: [...unit.requires, ...(nginx === undefined ? [] : [nginx])],
    environment: hasExporter ? { NGINX_STATUS_URL: statusUrl, NGINX_METRICS_PORT: String(metricsPorts.nginx) } : {},
    files: { ...unit.files, ...(verifies && caFile) },
    reloads: true,
    reloadMetrics: `http://${toConnectHost(metricsAddress)}:${metricsPorts.loadBalancer}/metrics`,
    healthCheck: statusUrl,
    settings: { ...unit.settings, ...lowPortSettings, [revisionSetting]: revision },
    ports: ports.map(({ name, port }) => {
      const isPublic = name.startsWith("http");
      const option = isPublic ? `load_balancer.${name}_port` : "the roles of the host";
      const reach = isPublic ? "public" : name === "status" ? "loopback" : "private";
      const host = { public: "0.0.0.0", private: metricsAddress, loopback: status.address }[reach];
      return { what: `load balancer ${name}`, host, port, udp: false, option, reach };
    }),
  };
}

/** A changed file restarts the service, which shows whether it is valid. A rejected reload would only be logged. */
function toUnit(spec: ClusterSpec, service: PlannedService, program: string): PlannedUnit {
  const name = getServiceName(spec, service.kind);
  const directory = unitConfigDirectory(name);
  const files = service.files.flatMap((group) =>
    group.files.map((file) => [posix.relative(directory, `${group.directory}/${file.name}`), file.content] as const),
  );
  const temporary = service.temporary.map(({ path, size }) => formatValue(`${path}:size=${size},mode=1777`));
  const given = service.hostPaths.filter(({ host, path }) => host === path && !path.startsWith(`${directory}/`));
  const requires = [...given.map(({ path }) => path), ...(posix.isAbsolute(program) ? [program] : [])];
  const { installDirectory, nodeBinary, binaries } = spec.target.hosts;
  const balancerPrograms = service.kind === "load-balancer" ? [nodeBinary, binaries.nginx] : [];
  return {
    name,
    // Each service has its own user, so that none can read the data or the secrets of a node.
    serviceUser: `quorumkit-${service.kind}`,
    program,
    programs: posix.isAbsolute(program) ? [] : [program],
    entryPoint: service.entryPoint,
    args: service.command,
    environment: Object.fromEntries(Object.entries(service.environment).map(([key, { text }]) => [key, text])),
    files: Object.fromEntries(files),
    reloads: false,
    healthCheck: service.healthCheck.command.at(-1) ?? "",
    dataDirectory: service.volumes[0]?.path,
    settings: {
      After: unitName(getServiceName(spec, "firewall")),
      ...getHomeSettings([installDirectory, ...requires, ...balancerPrograms]),
      ...(service.kind === "load-balancer" && { TemporaryFileSystem: temporary.join(" ") }),
      ...(service.openFiles !== undefined && { LimitNOFILE: String(service.openFiles) }),
    },
    stopTimeout: service.stopTimeout,
    ports: [],
    requires,
  };
}
