/** Proves that Kubernetes nodes can pull an image, with a short-lived pod that runs nothing. */
import { randomBytes } from "node:crypto";
import { canonicalJson, mapAt, parseDuration } from "@quorumkit/schema";
import { componentLabel, instanceLabel, nodeLabel } from "../../../plan/kubernetes-names.ts";
import type { Context } from "../../core/handler.ts";
import { poll } from "../../core/requests.ts";
import { corePath, type Pod, readLatestWarning, readPod } from "../objects.ts";
import { imagePullReasons } from "../pod-diagnosis.ts";
import { type KubernetesRequests, unlessForbidden } from "../requests.ts";
import { type Admission, type PodManifest, submitPod } from "./admission.ts";
import { type Container, describePods, type Workload, type WorkloadUpdate } from "./workload.ts";

export interface ImageCheckContext extends Pick<Context, "log" | "signal"> {
  kubernetes: KubernetesRequests;
  namespace: string;
  /** For each pull, as a duration. */
  timeout: string;
  /** How long a quota may take to release the previous check's pod. */
  quotaWaitMs: number;
}

interface ImageCheck {
  update: WorkloadUpdate;
  container: Container;
  /** Undefined if the scheduler chooses the Kubernetes node. */
  nodeName: string | undefined;
}

type Outcome = { kind: "pulled" } | { kind: "failed" | "unknown"; reason: string };

const component = "image-check";

/** Enough for all members. There may be many more gateways. */
const maxNodesPerWorkload = 7;

/** Returns a workload's containers, each with a key that covers what decides whether its image can be pulled. */
export function listPulls({ spec: { template } }: Workload): { key: string; container: Container }[] {
  const { initContainers, containers, imagePullSecrets } = template.spec;
  return [...initContainers, ...containers].map((container) => ({
    key: canonicalJson([container.image, container.imagePullPolicy ?? "IfNotPresent", imagePullSecrets]),
    container,
  }));
}

/**
 * Checks the images that are new to existing workloads, on the Kubernetes nodes where their pods run.
 * @param known the keys of pulls that an earlier update has accepted
 * @throws if an image cannot be pulled
 */
export async function checkImages(
  context: ImageCheckContext,
  updates: readonly WorkloadUpdate[],
  known: readonly string[],
): Promise<void> {
  const { log } = context;
  const checks = planChecks(updates, known);
  if (checks.length > 0) await deleteLeftovers(context, checks);
  const unchecked = new Set<string>();
  // One at a time, so that the checks need only one pod of a quota.
  for (const check of checks) {
    const { update, container, nodeName } = check;
    const subject = `image ${container.image} for container ${container.name} of ${describePods(update)}`;
    const where = nodeName === undefined ? "" : ` on Kubernetes node ${nodeName}`;
    await log("info", `waiting for the pull of ${container.image}${where}`);
    const outcome = await runCheck(context, check);
    if (outcome.kind === "failed") {
      throw new Error(`${subject} cannot be pulled${where}, so no pod was changed: ${outcome.reason}`);
    }
    if (outcome.kind === "unknown" && !unchecked.has(container.image)) {
      unchecked.add(container.image);
      await log("warning", `${subject} was not checked, because no test pod could start${where}: ${outcome.reason}`);
    }
  }
}

function planChecks(updates: readonly WorkloadUpdate[], known: readonly string[]): ImageCheck[] {
  const checks = updates.flatMap((update) => {
    if (update.live === undefined) return [];
    const deployed = [...known, ...listPulls(update.live).map(({ key }) => key)];
    // The Kubernetes node of an unready pod may be down.
    const ready = update.pods.filter(({ status }) =>
      status.conditions.some((condition) => condition.type === "Ready" && condition.status === "True"),
    );
    const nodeNames = [...new Set(ready.map(({ spec }) => spec.nodeName))].slice(0, maxNodesPerWorkload);
    return listPulls(update.planned)
      .filter(({ key }) => !deployed.includes(key))
      .flatMap((pull) =>
        (nodeNames.length > 0 ? nodeNames : [undefined]).map((nodeName) => ({ ...pull, update, nodeName })),
      );
  });
  return checks.filter(
    ({ key, nodeName }, index) =>
      !checks
        .slice(0, index)
        .some((other) => other.key === key && (nodeName === undefined || other.nodeName === nodeName)),
  );
}

/** An update that was killed could not delete its pod. */
async function deleteLeftovers({ kubernetes, namespace, signal }: ImageCheckContext, checks: readonly ImageCheck[]) {
  const instances = new Set(checks.map(({ update }) => update.planned.spec.template.metadata.labels[instanceLabel]));
  const selector = `${componentLabel}=${component},${instanceLabel} in (${[...instances].join(",")})`;
  const names = await kubernetes.names(
    `${corePath(namespace, "pods")}?labelSelector=${encodeURIComponent(selector)}`,
    signal,
  );
  for (const name of names)
    await unlessForbidden(() => kubernetes.remove(corePath(namespace, "pods", name), undefined, signal));
}

async function runCheck(context: ImageCheckContext, check: ImageCheck): Promise<Outcome> {
  const { kubernetes, namespace, timeout, signal } = context;
  const name = `${check.update.planned.metadata.name}-${component}-${randomBytes(3).toString("hex")}`;
  try {
    const admission = await createPod(context, check, name);
    if (admission.kind !== "admitted") return { kind: "unknown", reason: admission.reason };
    const observe = async () => getOutcome(await readPod(kubernetes, namespace, name, signal));
    const { seen } = await poll(observe, (outcome) => outcome !== undefined, parseDuration(timeout), signal);
    if (seen !== undefined) return seen;
    const warning = await unlessForbidden(() =>
      readLatestWarning(kubernetes, namespace, { kind: "Pod", name }, signal),
    );
    const reason =
      `the pull did not finish within ${timeout}${warning === undefined ? "" : ` (${warning})`}. ` +
      "Fix: if the image is large, raise target.kubernetes.start_timeout";
    return { kind: "failed", reason };
  } finally {
    // Without the signal, so that a cancelled update also deletes it. A request that failed may still have created it.
    await unlessForbidden(() => kubernetes.remove(corePath(namespace, "pods", name), undefined));
  }
}

/** The container never starts, so it needs no CPU or memory. If a LimitRange has a minimum, it gets the real container's. */
async function createPod(context: ImageCheckContext, check: ImageCheck, name: string): Promise<Admission> {
  const { kubernetes, namespace, timeout, quotaWaitMs, signal } = context;
  const submit = (resources: object) =>
    submitPod(kubernetes, namespace, toCheckPod(check, name, resources, timeout), "");
  const attempt = async () => {
    const none = { cpu: "0", memory: "0" };
    const admission = await submit({ requests: none, limits: none });
    if (admission.kind !== "rejected") return admission;
    const { requests, limits } = check.container.resources;
    // A GPU is in use by the real pod.
    return submit({ requests: pick(requests, standardResources), limits: pick(limits, standardResources) });
  };
  return (await poll(attempt, ({ kind }) => kind !== "quota-exceeded", quotaWaitMs, signal)).seen;
}

const standardResources = ["cpu", "memory", "ephemeral-storage"];

/** What a pull, the choice of a Kubernetes node and admission control depend on. */
const inheritedFields = [
  "imagePullSecrets",
  "serviceAccountName",
  "automountServiceAccountToken",
  "securityContext",
  "nodeSelector",
  "tolerations",
  "runtimeClassName",
  "priorityClassName",
];

function toCheckPod(
  { update, container, nodeName }: ImageCheck,
  name: string,
  resources: object,
  timeout: string,
): PodManifest {
  const { apiVersion, kind, metadata: owner, spec } = update.planned;
  const { labels, annotations } = spec.template.metadata;
  // The runtime fails to start a missing program only after the pull. This works with every image, and runs none of its code.
  const check = {
    ...pick(container, ["image", "imagePullPolicy", "securityContext"]),
    command: ["/quorumkit-image-check"],
    resources,
  };
  return {
    metadata: {
      name,
      // A policy may require the workload's labels, but no Service or disruption budget may select this pod.
      labels: { ...labels, [componentLabel]: component, [nodeLabel]: "false", "sidecar.istio.io/inject": "false" },
      annotations: { ...annotations, "linkerd.io/inject": "disabled" },
      ownerReferences: [{ apiVersion, kind, name: owner.name, uid: update.live?.metadata.uid }],
    },
    spec: {
      ...pick(spec.template.spec, inheritedFields),
      affinity: pick(mapAt(spec.template.spec, "affinity"), ["nodeAffinity"]),
      nodeName,
      restartPolicy: "Never",
      terminationGracePeriodSeconds: 0,
      activeDeadlineSeconds: 2 * Math.ceil(parseDuration(timeout) / 1_000),
      // A failed init container ends the pod before an injected sidecar starts.
      initContainers: [{ ...check, name: component }],
      containers: [{ ...check, name: "unused" }],
    },
  };
}

/** Returns undefined while the pull is in progress. */
function getOutcome(pod: Pod | undefined): Outcome | undefined {
  if (pod === undefined) return { kind: "unknown", reason: "the pod was deleted" };
  const { phase, reason, message, conditions, initContainerStatuses } = pod.status;
  const { waiting, running, terminated } = initContainerStatuses.find(({ name }) => name === component)?.state ?? {};
  if (waiting !== undefined && imagePullReasons.includes(waiting.reason)) {
    const fix = "correct or push the image, or list the registry's credentials in target.kubernetes.image_pull_secrets";
    return { kind: "failed", reason: `${waiting.reason}: ${waiting.message}. Fix: ${fix}` };
  }
  // The kubelet reports ContainerStatusUnknown for a container that it never created.
  const wasCreated =
    running !== undefined || (terminated !== undefined && terminated.reason !== "ContainerStatusUnknown");
  if (wasCreated || /^(?:Create|Run)Container/.test(waiting?.reason ?? "")) return { kind: "pulled" };
  if (phase === "Failed") return { kind: "unknown", reason: `${reason}: ${message}` };
  const unscheduled = conditions.find(({ type, status }) => type === "PodScheduled" && status === "False");
  return unscheduled?.reason === "Unschedulable" ? { kind: "unknown", reason: unscheduled.message } : undefined;
}

function pick(object: object, keys: readonly string[]): Record<string, unknown> {
  return Object.fromEntries(Object.entries(object).filter(([key]) => keys.includes(key)));
}
