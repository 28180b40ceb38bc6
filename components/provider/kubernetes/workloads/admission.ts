/** Asks a namespace's admission control whether it accepts a workload's pod, and finds the option that fixes a rejection. */
import { mapAt } from "@quorumkit/schema";
import * as z from "zod";
import { corePath } from "../objects.ts";
import { isTransient, KubernetesError, type KubernetesRequests } from "../requests.ts";
import { type PodSpec, podSpecSchema, type Workload } from "./workload.ts";

export type Admission =
  /** `spec` includes defaults and injected containers. It is undefined if a pod already has the name. */
  | { kind: "admitted"; spec: PodSpec | undefined }
  /** Quotas are checked last, so everything else has accepted the pod. */
  | { kind: "quota-exceeded" | "rejected"; reason: string }
  /** The response says nothing about the pod, for example because this user may not create pods. */
  | { kind: "unknown"; reason: string };

export interface PodManifest {
  metadata: object;
  spec: object;
}

const createdPod = z.object({ spec: podSpecSchema });

/** Creates a pod, with the query `?dryRun=All` if it is only to be checked. */
export async function submitPod(
  { post }: KubernetesRequests,
  namespace: string,
  pod: PodManifest,
  query: "" | "?dryRun=All",
): Promise<Admission> {
  const submit = async (spec: object): Promise<Admission> => {
    try {
      const body = { apiVersion: "v1", kind: "Pod", metadata: pod.metadata, spec };
      return {
        kind: "admitted",
        spec: createdPod.parse(await post(`${corePath(namespace, "pods")}${query}`, body)).spec,
      };
    } catch (error) {
      if (!(error instanceof KubernetesError)) throw error;
      // A webhook that is down rejects real pods too.
      if (isTransient(error) && !error.message.includes("failed calling webhook")) throw error;
      return classifyRejection(error);
    }
  };
  const admission = await submit(pod.spec);
  // The update may create the service account later. Every namespace has `default`.
  if (admission.kind !== "unknown" || !missingAccount.test(admission.reason)) return admission;
  return submit({ ...pod.spec, serviceAccountName: "default" });
}

const missingAccount = /error looking up service account/;

function classifyRejection(error: KubernetesError): Admission {
  const reason = error.message.replace(/^POST \S+: (?:pods "[^"]*" is forbidden: )?/, "");
  if (error.status === 409) return { kind: "admitted", spec: undefined };
  if (/exceeded quota: /.test(reason)) return { kind: "quota-exceeded", reason };
  if (/cannot create resource/.test(reason) || missingAccount.test(reason)) return { kind: "unknown", reason };
  return { kind: "rejected", reason };
}

/** Returns the pod that a workload creates. */
export function toPod({ metadata: { name }, spec: { template, volumeClaimTemplates } }: Workload): PodManifest {
  // A StatefulSet adds its claimed volumes to each pod.
  const claimed = volumeClaimTemplates.map(({ metadata }) => ({
    name: metadata.name,
    persistentVolumeClaim: { claimName: `${metadata.name}-${name}-0` },
  }));
  const volumes = [...template.spec.volumes, ...claimed];
  return { metadata: { ...template.metadata, name }, spec: { ...template.spec, volumes } };
}

export function hasSecurityId(spec: PodSpec, id: "runAsUser" | "fsGroup"): boolean {
  return mapAt(spec, "securityContext")[id] !== undefined;
}

export const platformIdsFix = "set target.kubernetes.user_ids to platform";

/** Chooses the fix by the wording of Kubernetes' own admission plugins, and by keywords for policy engines. */
export function suggestFix(reason: string, { kind, metadata, spec: { template } }: Workload): string {
  const { containers, initContainers } = template.spec;
  const own = [...containers, ...initContainers].map(({ name }) => name);
  const named = [...reason.matchAll(/(?:containers? "|must specify \S+ for: )([a-z0-9-]+)/g)].map(
    ([, name = ""]) => name,
  );
  const injected = named.find((name) => !own.includes(name));
  if (injected !== undefined) {
    return `make the injected container ${injected} comply, or disable its injection with target.kubernetes.pod_labels or pod_annotations`;
  }
  const lacksCpuLimit = containers.some(({ resources }) => resources.limits["cpu"] === undefined);
  if (
    lacksCpuLimit &&
    /limits\W+cpu|cpu (?:and memory )?(?:resource )?(?:max )?limit|maximum cpu usage/i.test(reason)
  ) {
    return "set target.kubernetes.limit_cpu to true, and resources.limits.cpu to a value that the namespace allows";
  }
  if (hasSecurityId(template.spec, "runAsUser") && /runAsUser|runAsGroup|fsGroup/.test(reason)) {
    return `if the platform assigns user IDs, ${platformIdsFix}`;
  }
  if (/usage per (?:Container|Pod)|limit to request ratio|resources\.(?:requests|limits)/.test(reason)) {
    return `change the LimitRange, or the pod's resources: resources.requests and resources.limits for nodes, otherwise an override of ${kind} ${metadata.name}`;
  }
  if (/\b(?:label|annotation)s?\b/i.test(reason)) return "set target.kubernetes.pod_labels or pod_annotations";
  return "change the namespace's policy, or the options or overrides that violate it";
}
