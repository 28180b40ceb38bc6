/** Turns a planned service into Kubernetes objects. Pure. */
import type { types } from "@pulumi/kubernetes";
import { checksumOf } from "@quorumkit/schema";
import type { PlannedService } from "../../../plan/service.ts";
import { objectName, selectorLabels, type PodComponent } from "../../../plan/kubernetes-names.ts";
import type { Layout, PlannedObject } from "../object.ts";
import { claimSpec, planObject, podMetadata, escapeExpansion, servicePort } from "../common.ts";
import { planFiles, planMounts } from "./files.ts";
import { podSpec } from "./pod.ts";

/** Pod annotation with a checksum of the service and of the files that it cannot reload. */
export const filesAnnotation = "quorumkit.io/files";

export interface WorkloadOptions {
  /** Default 1. */
  replicas?: number;
  sidecars?: readonly PlannedService[];
  /** Maps file names to the ConfigMaps that already contain them under that key. */
  existingConfigMaps?: Readonly<Record<string, string>>;
  /** Size of each volume. Default: 1Gi. */
  volumeSize?: string;
  /** Seconds that a terminating pod keeps serving. Default: 0. */
  drainSeconds?: number;
  /** Annotations of the Deployment or StatefulSet. */
  annotations?: Readonly<Record<string, string>>;
  /** Keys of the objects that it depends on. */
  after?: readonly string[];
  /** The Service's port numbers, by port name. Default: the container's numbers. */
  ports?: Readonly<Record<string, number>>;
  /** Whether the Service is headless and resolves to every pod, ready or not. */
  headless?: boolean;
}

/**
 * Plans a service's objects, keyed by its kind: a Deployment, or a StatefulSet if it has a volume; `<key>-config` and
 * `<key>-secret` for its files; and `<key>-service`.
 */
export function planWorkload(layout: Layout, service: PlannedService, options: WorkloadOptions = {}): PlannedObject[] {
  const component = getComponent(service);
  const files = planFiles(layout, component, service, options.existingConfigMaps);
  const environment = planEnvironment(layout, component, service);
  const mounted = planMounts(
    layout.spec,
    service.hostPaths.map(({ path }) => path),
  );
  const { replicas = 1, sidecars = [], drainSeconds = 0, annotations = {}, after = [], volumeSize = "1Gi" } = options;
  const selector = { matchLabels: selectorLabels(layout.spec, component) };
  const template = {
    metadata: podMetadata(layout.spec, component, {
      annotations: { [filesAnnotation]: checksumOf([service.checksum, files.checksum ?? null]) },
    }),
    spec: podSpec(layout, {
      component,
      services: [service, ...sidecars],
      volumes: [...files.volumes, ...mounted.volumes],
      mounts: [
        ...files.mounts,
        ...mounted.mounts,
        ...service.volumes.map(({ path }, position) => ({ name: claimName(position), mountPath: path })),
      ],
      environment: environment.variables,
      drainSeconds,
      replicas,
    }),
  };
  const before = [...files.objects, ...environment.objects];
  const head = { key: component, component, annotations, after: [...before.map(({ key }) => key), ...after] };
  const deployment = {
    replicas,
    selector,
    // A new pod is ready before an old one is stopped.
    strategy: { type: "RollingUpdate", rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } },
    template,
  } satisfies types.input.apps.v1.DeploymentSpec;
  const statefulSet = {
    replicas,
    serviceName: objectName(layout.spec, component),
    // Otherwise a pod that never becomes ready would block the update that fixes it.
    podManagementPolicy: "Parallel",
    selector,
    template,
    volumeClaimTemplates: service.volumes.map((_, position) => ({
      metadata: { name: claimName(position), labels: selectorLabels(layout.spec) },
      spec: claimSpec(layout.spec, volumeSize),
    })),
    persistentVolumeClaimRetentionPolicy: {
      whenDeleted: service.volumes.some(({ keep }) => keep) ? "Retain" : "Delete",
      whenScaled: "Retain",
    },
  } satisfies types.input.apps.v1.StatefulSetSpec;
  const workload =
    service.volumes.length === 0
      ? planObject(layout, { ...head, kind: "Deployment" }, { spec: deployment })
      : planObject(layout, { ...head, kind: "StatefulSet" }, { spec: statefulSet });
  return [...before, workload, planService(layout, [service, ...sidecars], options)];
}

/** The Service comes after the pods, because its creator waits until it has endpoints. */
function planService(
  layout: Layout,
  services: readonly [PlannedService, ...PlannedService[]],
  { ports: given, headless = false }: WorkloadOptions,
): PlannedObject {
  const component = getComponent(services[0]);
  const all = services.flatMap(({ ports }) => ports);
  const exposed = given === undefined ? all : all.filter(({ name }) => given[name] !== undefined);
  const name = objectName(layout.spec, component);
  const spec = {
    type: "ClusterIP",
    ...(headless ? { clusterIP: "None", publishNotReadyAddresses: true } : {}),
    selector: selectorLabels(layout.spec, component),
    ports: exposed.map(({ name, port }) => servicePort(name, given?.[name] ?? port)),
  } satisfies types.input.core.v1.ServiceSpec;
  const head = { key: `${component}-service`, kind: "Service", name, component, after: [component] } as const;
  return planObject(layout, head, { spec });
}

function planEnvironment(
  layout: Layout,
  component: PodComponent,
  { environment }: PlannedService,
): { objects: PlannedObject[]; variables: types.input.core.v1.EnvVar[] } {
  const entries = Object.entries(environment);
  const secrets = entries.filter(([, { secret }]) => secret === true);
  const key = `${component}-environment`;
  const name = objectName(layout.spec, key);
  const fields = {
    type: "Opaque",
    stringData: Object.fromEntries(secrets.map(([variable, { text }]) => [variable, text])),
  };
  return {
    objects: secrets.length === 0 ? [] : [planObject(layout, { key, component, kind: "Secret", secret: true }, fields)],
    variables: entries.map(([variable, { text, secret }]) =>
      secret === true
        ? { name: variable, valueFrom: { secretKeyRef: { name, key: variable } } }
        : { name: variable, value: escapeExpansion(text) },
    ),
  };
}

function claimName(position: number): string {
  return position === 0 ? "data" : `data-${position + 1}`;
}

function getComponent({ kind, name }: PlannedService): PodComponent {
  switch (kind) {
    case "load-balancer":
    case "prometheus":
    case "alertmanager":
    case "grafana":
      return kind;
    default:
      throw new Error(`service ${name} of kind ${kind} has no Kubernetes workload of its own`);
  }
}
