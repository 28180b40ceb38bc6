/** The parts of Kubernetes objects that the provider reads. */
import * as z from "zod";
import { KubernetesError, type KubernetesRequests } from "./requests.ts";

/** The API omits empty strings. */
const text = z.string().default("");
const condition = z.object({ type: z.string(), status: z.string(), reason: text, message: text });

const containerState = z.object({
  waiting: z.object({ reason: text, message: text }).optional(),
  running: z.object({}).optional(),
  terminated: z.object({ exitCode: z.number(), reason: text, message: text }).optional(),
});

const containerStatus = z.object({
  name: z.string(),
  image: text,
  restartCount: z.number().default(0),
  ready: z.boolean().default(false),
  state: containerState.default({}),
  lastState: containerState.default({}),
});

const pod = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    labels: z.record(z.string(), z.string()).default({}),
    annotations: z.record(z.string(), z.string()).default({}),
    deletionTimestamp: z.string().optional(),
  }),
  spec: z
    .object({
      nodeName: z.string().optional(),
      containers: z.array(z.object({ name: z.string(), image: text })).default([]),
      volumes: z.array(z.object({ persistentVolumeClaim: z.object({ claimName: z.string() }).optional() })).default([]),
    })
    .prefault({}),
  status: z
    .object({
      phase: z.string().default("Pending"),
      reason: text,
      message: text,
      conditions: z.array(condition).default([]),
      initContainerStatuses: z.array(containerStatus).default([]),
      containerStatuses: z.array(containerStatus).default([]),
    })
    .prefault({}),
});

export type Pod = z.output<typeof pod>;

export type ContainerStatus = z.output<typeof containerStatus>;

const statefulSet = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    generation: z.number().default(0),
    annotations: z.record(z.string(), z.string()).optional(),
    deletionTimestamp: z.string().optional(),
  }),
  spec: z.object({
    replicas: z.number().default(1),
    updateStrategy: z.object({ type: z.string() }).default({ type: "RollingUpdate" }),
    template: z
      .object({ spec: z.object({ terminationGracePeriodSeconds: z.number().default(30) }).prefault({}) })
      .prefault({}),
  }),
  status: z
    .object({
      observedGeneration: z.number().default(0),
      replicas: z.number().default(0),
      readyReplicas: z.number().default(0),
      availableReplicas: z.number().default(0),
      updatedReplicas: z.number().default(0),
      updateRevision: text,
    })
    .prefault({}),
});

export type StatefulSet = z.output<typeof statefulSet>;

const kubernetesNode = z.object({
  status: z.object({
    conditions: z.array(z.object({ type: z.string(), status: z.string(), lastTransitionTime: text })).default([]),
  }),
});

const events = z.object({
  items: z.array(
    z.object({
      type: text,
      reason: text,
      message: text,
      lastTimestamp: z.string().nullish(),
      eventTime: z.string().nullish(),
    }),
  ),
});

/** A pod annotation that is changed to make the kubelet sync updated ConfigMaps immediately. */
export const nudgeAnnotation = "quorumkit.io/config-nudge";

/** The pod label with the StatefulSet revision that the pod was created from. */
export const revisionLabel = "controller-revision-hash";

/** Returns the API path of a core object, or of its collection if there is no name. */
export function corePath(namespace: string, kind: string, name?: string): string {
  const collection = `/api/v1/namespaces/${encodeURIComponent(namespace)}/${kind}`;
  return name === undefined ? collection : `${collection}/${encodeURIComponent(name)}`;
}

/** Returns undefined if the pod does not exist. */
export async function readPod(
  { get }: KubernetesRequests,
  namespace: string,
  name: string,
  signal: AbortSignal,
): Promise<Pod | undefined> {
  return pod.optional().parse(await get(corePath(namespace, "pods", name), signal));
}

/** Returns undefined if the StatefulSet does not exist. */
export async function readStatefulSet(
  { get }: KubernetesRequests,
  namespace: string,
  name: string,
  signal: AbortSignal,
): Promise<StatefulSet | undefined> {
  const path = `/apis/apps/v1/namespaces/${encodeURIComponent(namespace)}/statefulsets/${encodeURIComponent(name)}`;
  return statefulSet.optional().parse(await get(path, signal));
}

/** Returns when a Kubernetes node stopped being Ready. Undefined if it is ready or this user may not read it. */
export async function readNotReadySince(
  { get }: KubernetesRequests,
  name: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const found = await get(`/api/v1/nodes/${encodeURIComponent(name)}`, signal).catch((error: unknown) => {
    if (error instanceof KubernetesError) return undefined;
    throw error;
  });
  if (found === undefined) return undefined;
  const ready = kubernetesNode.parse(found).status.conditions.find(({ type }) => type === "Ready");
  return ready === undefined || ready.status === "True" ? undefined : ready.lastTransitionTime;
}

export async function readLatestWarning(
  { get }: KubernetesRequests,
  namespace: string,
  { kind, name }: { kind: string; name: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  const selector = `involvedObject.kind=${kind},involvedObject.name=${name},type=Warning`;
  const path = `${corePath(namespace, "events")}?fieldSelector=${encodeURIComponent(selector)}`;
  const { items } = events.parse((await get(path, signal)) ?? { items: [] });
  const time = (event: (typeof items)[number]) => event.lastTimestamp ?? event.eventTime ?? "";
  const last = items.toSorted((a, b) => time(a).localeCompare(time(b))).at(-1);
  return last === undefined ? undefined : `${last.reason}: ${last.message}`;
}

/** Whether Karpenter, which EKS Auto Mode uses, or the Cluster Autoscaler is adding a Kubernetes node for a pod. */
export async function isScalingUpFor(
  { get }: KubernetesRequests,
  namespace: string,
  pod: string,
  signal: AbortSignal,
): Promise<boolean> {
  const selector = `involvedObject.kind=Pod,involvedObject.name=${pod},type=Normal`;
  const path = `${corePath(namespace, "events")}?fieldSelector=${encodeURIComponent(selector)}`;
  const { items } = events.parse((await get(path, signal)) ?? { items: [] });
  return items.some(({ reason }) => reason === "Nominated" || reason === "TriggeredScaleUp");
}

export function isPodReady({ metadata, status }: Pod): boolean {
  return (
    metadata.deletionTimestamp === undefined &&
    status.conditions.some((each) => each.type === "Ready" && each.status === "True")
  );
}

export function getPodRevision({ metadata: { labels } }: Pod): string {
  return labels[revisionLabel] ?? "";
}
