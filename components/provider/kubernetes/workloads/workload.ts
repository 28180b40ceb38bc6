/** A planned StatefulSet, Deployment or CronJob, and what an update does to its live pods. */
import { isMap, mapAt } from "@quorumkit/schema";
import * as z from "zod";
import { componentLabel, instanceLabel } from "../../../plan/kubernetes-names.ts";
import { objectPath } from "../discovery.ts";
import { corePath, revisionLabel } from "../objects.ts";
import type { KubernetesRequests } from "../requests.ts";
import { parseQuantity } from "../volumes.ts";

const strings = z.record(z.string(), z.string()).default({});

/** An override may give a quantity as a number. */
const quantityMap = z.record(z.string(), z.coerce.string());

export const quantities = quantityMap.default({});

const container = z.looseObject({
  name: z.string(),
  image: z.string(),
  imagePullPolicy: z.string().optional(),
  restartPolicy: z.string().optional(),
  resources: z.looseObject({ requests: quantities, limits: quantities }).prefault({}),
});

export const podSpecSchema = z.looseObject({
  containers: z.array(container),
  initContainers: z.array(container).default([]),
  volumes: z.array(z.unknown()).default([]),
  imagePullSecrets: z.array(z.object({ name: z.string() })).default([]),
  nodeName: z.string().optional(),
  priorityClassName: z.string().optional(),
  // Kubernetes rejects an empty overhead.
  overhead: quantityMap.optional(),
});

const template = z.object({ metadata: z.object({ labels: strings, annotations: strings }), spec: podSpecSchema });

const claimTemplate = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ storageClassName: z.string().optional(), resources: z.object({ requests: quantities }) }),
});

const workloadSpec = z.object({
  template,
  replicas: z.number().optional(),
  ordinals: z.object({ start: z.number().default(0) }).prefault({}),
  strategy: z.unknown().optional(),
  volumeClaimTemplates: z.array(claimTemplate).default([]),
});

export const workloadSchema = z.object({
  apiVersion: z.string(),
  kind: z.enum(["StatefulSet", "Deployment", "CronJob"]),
  metadata: z.object({ name: z.string(), uid: z.string().optional() }),
  spec: z.preprocess((spec) => mapAt(spec, "jobTemplate")["spec"] ?? spec, workloadSpec),
  status: z.object({ updateRevision: z.string().optional() }).prefault({}),
});

const livePod = z.object({
  metadata: z.object({ name: z.string(), labels: strings, ownerReferences: z.array(z.unknown()).default([]) }),
  spec: podSpecSchema,
  status: z.object({
    phase: z.string(),
    conditions: z.array(z.object({ type: z.string(), status: z.string() })).default([]),
  }),
});

const podList = z.object({ items: z.array(livePod) });

export type Workload = z.output<typeof workloadSchema>;
export type PodSpec = z.output<typeof podSpecSchema>;
export type Container = z.output<typeof container>;
export type LivePod = z.output<typeof livePod>;

export interface WorkloadUpdate {
  planned: Workload;
  /** Undefined if the update creates the workload. */
  live: Workload | undefined;
  /** Its pods that have not ended. */
  pods: LivePod[];
  /** The pods that the update recreates. */
  replaced: LivePod[];
  /** The pods that a scale-down deletes. */
  removed: LivePod[];
  /** The number of pods that the update adds. */
  added: number;
  /** Whether the update depends on the namespace admitting the planned pod. */
  createsPods: boolean;
}

/** Compares with the live objects instead of the state, because an earlier update may have stopped halfway. */
export async function readWorkloadUpdate(
  { get }: KubernetesRequests,
  namespace: string,
  planned: Workload,
  signal: AbortSignal,
): Promise<WorkloadUpdate> {
  const path = objectPath({ ...planned, name: planned.metadata.name }, namespace);
  const live = workloadSchema.optional().parse(await get(path, signal));
  const { labels } = planned.spec.template.metadata;
  const selector = [instanceLabel, componentLabel].map((key) => `${key}=${labels[key] ?? ""}`).join(",");
  const list = await get(`${corePath(namespace, "pods")}?labelSelector=${encodeURIComponent(selector)}`, signal);
  // The one-off pods of `quorumkit recover` have the same labels, but no owner.
  const pods = podList
    .parse(list ?? { items: [] })
    .items.filter(({ metadata }) => metadata.ownerReferences.length > 0)
    .filter(({ status }) => status.phase !== "Succeeded" && status.phase !== "Failed");
  return planWorkloadUpdate(planned, live, pods);
}

function planWorkloadUpdate(planned: Workload, live: Workload | undefined, pods: LivePod[]): WorkloadUpdate {
  const isChanged = live === undefined || !isContainedIn(planned.spec.template, live.spec.template);
  if (planned.kind === "CronJob") {
    return { planned, live, pods, replaced: [], removed: [], added: 0, createsPods: isChanged };
  }
  const replicas = countReplicas({ planned, live });
  const names = listPodNames({ planned, live });
  const kept =
    planned.kind === "StatefulSet"
      ? pods.filter(({ metadata }) => names.includes(metadata.name))
      : pods.slice(0, replicas);
  const revision = live?.status.updateRevision;
  const replaced = kept.filter(({ metadata }) => isChanged || metadata.labels[revisionLabel] !== revision);
  // A pod that is already missing does not block an update that leaves its workload unchanged.
  const isAffected = isChanged || replaced.length > 0 || replicas > (live.spec.replicas ?? 1);
  const added = isAffected ? replicas - kept.length : 0;
  const removed = pods.filter((pod) => !kept.includes(pod));
  return { planned, live, pods, replaced, removed, added, createsPods: replaced.length + added > 0 };
}

/** An autoscaled workload has no planned number. */
function countReplicas({ planned, live }: Pick<WorkloadUpdate, "planned" | "live">): number {
  return planned.spec.replicas ?? live?.spec.replicas ?? 1;
}

/** Returns the names of a StatefulSet's pods after the update. */
export function listPodNames(update: Pick<WorkloadUpdate, "planned" | "live">): string[] {
  const { metadata, spec } = update.planned;
  return Array.from({ length: countReplicas(update) }, (_, index) => `${metadata.name}-${spec.ordinals.start + index}`);
}

export function describePods(update: WorkloadUpdate): string {
  const { kind, metadata } = update.planned;
  if (kind !== "StatefulSet") return `the pods of ${kind} ${metadata.name}`;
  const [first = metadata.name, ...others] = listPodNames(update);
  return others.length === 0 ? `pod ${first}` : `pods ${first} to ${others.at(-1) ?? ""}`;
}

/** The API server adds defaults, omits empty values, and rewrites quantities: `0.5` becomes `500m`. */
function isContainedIn(planned: unknown, live: unknown): boolean {
  if (Array.isArray(planned)) {
    const items: unknown[] = Array.isArray(live) ? live : [];
    return planned.length === items.length && planned.every((item, index) => isContainedIn(item, items[index]));
  }
  if (isMap(planned)) return Object.entries(planned).every(([key, value]) => isContainedIn(value, mapAt(live)[key]));
  if (live === undefined) return planned === undefined || planned === "" || planned === false || planned === 0;
  if (planned === live) return true;
  return typeof planned === "string" && typeof live === "string" && parseQuantity(planned) === parseQuantity(live);
}
