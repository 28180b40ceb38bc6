/** The pods of services: restricted pod security, probes, resources. Pure. */
import type { types } from "@pulumi/kubernetes";
import { parseSize } from "@quorumkit/schema";
import type { PlannedService } from "../../../plan/service.ts";
import type { Layout } from "../object.ts";
import { selectorLabels, type PodComponent } from "../../../plan/kubernetes-names.ts";
import {
  restrictedPodSpec,
  containerSecurity,
  pullSecrets,
  toSeconds,
  escapeExpansion,
  unlessPlatformAssigns,
} from "../common.ts";

type Container = types.input.core.v1.Container;
type PodSpec = types.input.core.v1.PodSpec;
type Probe = types.input.core.v1.Probe;

/** Startup budget. Prometheus first replays the WAL of its last few hours. */
const startSeconds = 900;

interface PodOptions {
  component: PodComponent;
  /** The main service, followed by its sidecars. */
  services: readonly [PlannedService, ...PlannedService[]];
  /** Volumes of the main service. */
  volumes: readonly types.input.core.v1.Volume[];
  mounts: readonly types.input.core.v1.VolumeMount[];
  environment?: readonly types.input.core.v1.EnvVar[];
  /** Seconds that a terminating pod keeps serving, because clients may still be routed to it. */
  drainSeconds?: number;
  replicas: number;
}

export function podSpec(layout: Layout, options: PodOptions) {
  const { component, services, volumes, drainSeconds = 0, replicas } = options;
  const [{ user, temporary, stopTimeout }] = services;
  const { securityContext, ...confined } = restrictedPodSpec(layout.spec, user);
  const lowPort = services.some(({ ports }) => ports.some(({ port }) => port < 1024));
  return {
    ...confined,
    securityContext: {
      ...securityContext,
      // This allows low ports without a capability, and restricted pod security permits it.
      ...(lowPort ? { sysctls: [{ name: "net.ipv4.ip_unprivileged_port_start", value: "0" }] } : {}),
    },
    terminationGracePeriodSeconds: toSeconds(stopTimeout) + drainSeconds,
    ...pullSecrets(layout.spec),
    ...(replicas > 1 ? { topologySpreadConstraints: spreadConstraints(layout, component, replicas) } : {}),
    containers: services.map((service, position) =>
      position === 0 ? mainContainer(layout, service, options) : container(layout, service),
    ),
    volumes: [
      ...volumes,
      ...temporary.map(({ size }, position) => ({
        name: `temporary-${position + 1}`,
        emptyDir: { medium: "Memory", sizeLimit: `${mebibytes(size)}Mi` },
      })),
    ],
  } satisfies PodSpec;
}

function mainContainer(layout: Layout, service: PlannedService, options: PodOptions): Container {
  const { mounts, environment = [], drainSeconds = 0 } = options;
  const temporary = service.temporary.map(({ path }, position) => ({
    name: `temporary-${position + 1}`,
    mountPath: path,
  }));
  return {
    ...container(layout, service),
    ...(environment.length === 0 ? {} : { env: [...environment] }),
    ...(drainSeconds === 0 ? {} : { lifecycle: { preStop: { sleep: { seconds: drainSeconds } } } }),
    volumeMounts: [...mounts, ...temporary],
  };
}

function container(
  layout: Layout,
  { name, image, entryPoint, command, user, ports, limits, ...service }: PlannedService,
) {
  return {
    name,
    image: image.name,
    imagePullPolicy: layout.spec.target.kubernetes.imagePullPolicy,
    ...(entryPoint === undefined ? {} : { command: entryPoint.map(escapeExpansion) }),
    ...(command.length === 0 ? {} : { args: command.map(escapeExpansion) }),
    ports: ports.map(({ name: purpose, port }) => ({ name: purpose, containerPort: port })),
    resources: { requests: deriveRequests(limits), limits: { cpu: limits.cpu, memory: limits.memory } },
    securityContext: {
      ...unlessPlatformAssigns(layout.spec, { runAsUser: user.uid, runAsGroup: user.gid }),
      ...containerSecurity,
    },
    ...toProbes(service.healthCheck),
  } satisfies Container;
}

/**
 * Readiness follows the health check. Liveness allows twice as many failures, because a restart does not help a slow
 * container.
 */
function toProbes(check: PlannedService["healthCheck"]): {
  [probe in `${"startup" | "readiness" | "liveness"}Probe`]?: Probe;
} {
  if (check.command.length === 0) return {};
  const probe = {
    ...(check.port === undefined
      ? { exec: { command: check.command.map(escapeExpansion) } }
      : { tcpSocket: { port: check.port } }),
    periodSeconds: toSeconds(check.interval),
    timeoutSeconds: toSeconds(check.timeout),
  };
  const startPeriod = Math.max(startSeconds, toSeconds(check.startPeriod));
  return {
    startupProbe: { ...probe, periodSeconds: 2, failureThreshold: Math.ceil(startPeriod / 2) },
    readinessProbe: { ...probe, failureThreshold: check.retries },
    livenessProbe: { ...probe, failureThreshold: 2 * check.retries },
  };
}

/**
 * Pods share a Kubernetes node only if there are fewer usable nodes than pods. EKS Auto Mode launches nodes on demand, and all
 * pods would start on the first one, so there they wait for their own nodes, in at least two zones.
 */
function spreadConstraints(
  { spec }: Layout,
  component: PodComponent,
  replicas: number,
): types.input.core.v1.TopologySpreadConstraint[] {
  const isAutoMode = spec.target.kubernetes.cloud === "aws_auto_mode";
  const common = {
    maxSkew: 1,
    labelSelector: { matchLabels: selectorLabels(spec, component) },
    matchLabelKeys: ["pod-template-hash"],
  };
  // Otherwise a failed, cordoned or control plane node would count as one that is still empty.
  const required = { whenUnsatisfiable: "DoNotSchedule", nodeTaintsPolicy: "Honor" };
  const perZone =
    isAutoMode && spec.placement.zones.length > 1
      ? { ...required, minDomains: 2 }
      : { whenUnsatisfiable: "ScheduleAnyway" };
  return [
    { ...common, topologyKey: "topology.kubernetes.io/zone", ...perZone },
    { ...common, topologyKey: "kubernetes.io/hostname", ...required, ...(isAutoMode && { minDomains: replicas }) },
  ];
}

/** Requests are a fraction of the limits, because limits cover peak load and these programs are mostly idle. */
function deriveRequests({ cpu, memory }: PlannedService["limits"]): { cpu: string; memory: string } {
  const thousandths = cpu.endsWith("m") ? Number(cpu.slice(0, -1)) : Number(cpu) * 1_000;
  return { cpu: `${Math.ceil(thousandths / 10)}m`, memory: `${Math.ceil(parseSize(memory) / 2 ** 20 / 4)}Mi` };
}

/** tmpfs sizes use Docker's units: `64m` is 64 MiB, whereas Kubernetes would read it as 0.064. */
function mebibytes(size: string): number {
  const quantity = size.replace(/(?<=^\d+)[kmg]$/, (unit) => `${unit.toUpperCase()}i`);
  return Math.ceil(parseSize(quantity) / 2 ** 20);
}
