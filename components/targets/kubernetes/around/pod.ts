/** The pods of services: restricted pod security, probes, resources. Pure. */
import type { types } from "@pulumi/kubernetes";
import { parseSize } from "@quorumkit/schema";
import type { PlannedService } from "../../../plan/service.ts";
import type { Layout } from "../object.ts";
import { selectorLabels, type PodComponent } from "../../../plan/kubernetes-names.ts";
import { confinedPod, containerSecurity, pullSecrets, secondsOf, unexpanded } from "../common.ts";

type Container = types.input.core.v1.Container;
type PodSpec = types.input.core.v1.PodSpec;
type Probe = types.input.core.v1.Probe;

/** How long a program may take until its first good answer: a Prometheus reads the log of its latest hours. */
const startSeconds = 900;

/** What a pod is made from beside its services. */
interface PodParts {
  component: PodComponent;
  /** The service that the pod is for, and those beside it. */
  services: readonly [PlannedService, ...PlannedService[]];
  /** Of the first service. */
  volumes: readonly types.input.core.v1.Volume[];
  mounts: readonly types.input.core.v1.VolumeMount[];
  environment?: readonly types.input.core.v1.EnvVar[];
  /** Seconds that a pod goes on answering when it has been told to stop: others may not know yet. */
  drainSeconds?: number;
  /** Whether its pods stand apart from each other. */
  spread?: boolean;
}

/** The spec of such a pod. */
export function podSpec(layout: Layout, parts: PodParts) {
  const { component, services, volumes, drainSeconds = 0, spread = false } = parts;
  const [{ user, temporary, stopTimeout }] = services;
  const { securityContext, ...confined } = confinedPod(user);
  const lowPort = services.some(({ ports }) => ports.some(({ port }) => port < 1024));
  return {
    ...confined,
    securityContext: {
      ...securityContext,
      // It needs no capability to listen there, and restricted pod security allows it.
      ...(lowPort ? { sysctls: [{ name: "net.ipv4.ip_unprivileged_port_start", value: "0" }] } : {}),
    },
    terminationGracePeriodSeconds: secondsOf(stopTimeout) + drainSeconds,
    ...pullSecrets(layout.spec),
    ...(spread ? { topologySpreadConstraints: spreadOver(layout, component) } : {}),
    containers: services.map((service, position) =>
      position === 0 ? mainContainer(layout, service, parts) : container(layout, service),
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

function mainContainer(layout: Layout, service: PlannedService, parts: PodParts): Container {
  const { mounts, environment = [], drainSeconds = 0 } = parts;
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
    ...(entryPoint === undefined ? {} : { command: entryPoint.map(unexpanded) }),
    ...(command.length === 0 ? {} : { args: command.map(unexpanded) }),
    ports: ports.map(({ name: purpose, port }) => ({ name: purpose, containerPort: port })),
    resources: { requests: requestsOf(limits), limits: { cpu: limits.cpu, memory: limits.memory } },
    securityContext: { runAsUser: user.uid, runAsGroup: user.gid, ...containerSecurity },
    ...probesOf(service.healthCheck),
  } satisfies Container;
}

/**
 * Ready as soon as the check says so and no longer. A container is started again only after twice as many failures: what
 * is slow isn't helped by that.
 */
function probesOf(check: PlannedService["healthCheck"]): {
  [probe in `${"startup" | "readiness" | "liveness"}Probe`]?: Probe;
} {
  if (check.command.length === 0) return {};
  const probe = {
    ...(check.port === undefined
      ? { exec: { command: check.command.map(unexpanded) } }
      : { tcpSocket: { port: check.port } }),
    periodSeconds: secondsOf(check.interval),
    timeoutSeconds: secondsOf(check.timeout),
  };
  const startPeriod = Math.max(startSeconds, secondsOf(check.startPeriod));
  return {
    startupProbe: { ...probe, periodSeconds: 2, failureThreshold: Math.ceil(startPeriod / 2) },
    readinessProbe: { ...probe, failureThreshold: check.retries },
    livenessProbe: { ...probe, failureThreshold: 2 * check.retries },
  };
}

/** Zones first, then machines; two pods on one machine are better than one pod. */
function spreadOver({ spec }: Layout, component: PodComponent): types.input.core.v1.TopologySpreadConstraint[] {
  return ["topology.kubernetes.io/zone", "kubernetes.io/hostname"].map((topologyKey) => ({
    maxSkew: 1,
    topologyKey,
    whenUnsatisfiable: "ScheduleAnyway",
    labelSelector: { matchLabels: selectorLabels(spec, component) },
    matchLabelKeys: ["pod-template-hash"],
  }));
}

/** What is kept free on a machine: limits are for the worst hour, and these programs idle in most others. */
function requestsOf({ cpu, memory }: PlannedService["limits"]): { cpu: string; memory: string } {
  const thousandths = cpu.endsWith("m") ? Number(cpu.slice(0, -1)) : Number(cpu) * 1_000;
  return { cpu: `${Math.ceil(thousandths / 10)}m`, memory: `${Math.ceil(parseSize(memory) / 2 ** 20 / 4)}Mi` };
}

/** Sizes of directories in memory are those of Docker: `64m` is 64 MiB, where Kubernetes would read 64 thousandths. */
function mebibytes(size: string): number {
  return Math.ceil(
    parseSize(size.replace(/^(\d+)([kmg])$/, (_, number: string, unit: string) => `${number}${unit.toUpperCase()}i`)) /
      2 ** 20,
  );
}
