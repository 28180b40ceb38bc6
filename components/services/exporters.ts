/** Plans the node exporter and the exporter for the load balancer's nginx. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";
import { toConnectHost } from "../plan/endpoints.ts";
import type { PlannedService } from "../plan/service.ts";
import { metricsPorts } from "./prometheus/service.ts";
import { httpHealthCheck, monitoringService } from "./monitoring.ts";

type ExporterSpec = Pick<ClusterSpec, "observability">;

/** The stub_status endpoint of the load balancer's nginx on the internal network. */
export const stubStatusUrl = "http://load-balancer:8088/stub_status";

/** Paths at which the host's file systems are mounted in the exporter's container. */
const hostMounts = { proc: "/host/proc", sys: "/host/sys", root: "/host/root" } as const;

/**
 * The /proc files that the exporter reads, mapped to the names it expects. `net` and the mounts come from process 1, because
 * the /proc/self links would resolve to the exporter's container.
 */
const procFiles = {
  "/proc/cpuinfo": "cpuinfo",
  "/proc/diskstats": "diskstats",
  "/proc/loadavg": "loadavg",
  "/proc/meminfo": "meminfo",
  "/proc/stat": "stat",
  "/proc/vmstat": "vmstat",
  "/proc/1/mountinfo": "1/mountinfo",
  "/proc/1/mounts": "1/mounts",
  "/proc/1/net": "net",
} as const;

/** The collectors that need only these files. */
const collectors = [
  "cpu",
  "diskstats",
  "filesystem",
  "loadavg",
  "meminfo",
  "netdev",
  "stat",
  "time",
  "uname",
  "vmstat",
];

/** Kernel and container mount points, which hold no host file systems. */
const excludedMountPoints = "^/(dev|proc|run|sys|var/lib/(docker|containerd|containers|kubelet)/.+)($|/)";

const mountFlags = [
  `--path.procfs=${hostMounts.proc}`,
  `--path.sysfs=${hostMounts.sys}`,
  `--path.rootfs=${hostMounts.root}`,
  `--path.udev.data=${hostMounts.root}/run/udev/data`,
];

/**
 * Plans a node exporter. The flags work with versions 1.5 to 1.13.
 * @param onHost set if it runs directly on a host instead of in a container
 */
export function planNodeExporter({ observability }: ExporterSpec, onHost?: { listenAddress: string }): PlannedService {
  const address = onHost?.listenAddress ?? "0.0.0.0";
  const port = metricsPorts.nodeExporter;
  return monitoringService({
    name: "node-exporter",
    kind: "node-exporter",
    image: { name: observability.nodeExporter.image, option: "observability.node_exporter.image" },
    command: [
      ...(onHost === undefined ? mountFlags : []),
      "--collector.disable-defaults",
      ...collectors.map((name) => `--collector.${name}`),
      // With netlink it would report its container's network.
      "--no-collector.netdev.netlink",
      `--collector.filesystem.mount-points-exclude=${excludedMountPoints}`,
      `--web.listen-address=${address}:${port}`,
      "--log.format=json",
    ],
    hostPaths: [
      ...Object.entries(procFiles).map(([host, name]) => ({ host, path: `${hostMounts.proc}/${name}` })),
      { host: "/sys", path: hostMounts.sys },
      { host: "/", path: hostMounts.root },
    ],
    ports: [{ name: "metrics", port }],
    healthCheck: httpHealthCheck(port, "/", "10s", toConnectHost(address)),
    limits: { cpu: "250m", memory: "128Mi" },
  });
}

/**
 * Plans the nginx exporter. The flags work with versions 0.11 to 1.5. The image has no command for a health check, so only
 * Prometheus monitors it.
 */
export function planNginxExporter({ observability }: ExporterSpec): PlannedService {
  const port = metricsPorts.nginx;
  return monitoringService({
    name: "nginx-exporter",
    kind: "nginx-exporter",
    image: { name: observability.nginxExporter.image, option: "observability.nginx_exporter.image" },
    command: [`--nginx.scrape-uri=${stubStatusUrl}`, `--web.listen-address=0.0.0.0:${port}`],
    ports: [{ name: "metrics", port }],
    limits: { cpu: "250m", memory: "64Mi" },
    after: ["load-balancer"],
  });
}
