/** Creates the Pulumi resource of a planned Kubernetes object. */
import { isDeepStrictEqual } from "node:util";
import * as kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { mapAt } from "@quorumkit/schema";
import { managedRollout } from "../../plan/kubernetes-names.ts";
import { type KubernetesContext, required } from "./context.ts";
import { nodeSet } from "./nodes/index.ts";
import {
  type DeferredName,
  type PlannedObject,
  resolveDeferred,
  type DeferredSources,
  lookUpDeferred,
} from "./object.ts";
import type { KubernetesPlan } from "./plan.ts";

/** A resource class. The object's kind determines its args. */
type ResourceClass = new (name: string, args: never, options: pulumi.CustomResourceOptions) => pulumi.CustomResource;

const { admissionregistration, apps, autoscaling, batch, core, networking, policy } = kubernetes;

/** Kinds with a dedicated class, so that users of a cluster's objects get their typed fields. */
const classes: Readonly<Record<string, ResourceClass>> = {
  "v1/Namespace": core.v1.Namespace,
  "v1/ServiceAccount": core.v1.ServiceAccount,
  "v1/ConfigMap": core.v1.ConfigMap,
  "v1/Secret": core.v1.Secret,
  "v1/Service": core.v1.Service,
  "v1/PersistentVolumeClaim": core.v1.PersistentVolumeClaim,
  "apps/v1/StatefulSet": apps.v1.StatefulSet,
  "apps/v1/Deployment": apps.v1.Deployment,
  "batch/v1/CronJob": batch.v1.CronJob,
  "policy/v1/PodDisruptionBudget": policy.v1.PodDisruptionBudget,
  "autoscaling/v2/HorizontalPodAutoscaler": autoscaling.v2.HorizontalPodAutoscaler,
  "networking.k8s.io/v1/NetworkPolicy": networking.v1.NetworkPolicy,
  "networking.k8s.io/v1/Ingress": networking.v1.Ingress,
  "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy": admissionregistration.v1.ValidatingAdmissionPolicy,
  "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicyBinding":
    admissionregistration.v1.ValidatingAdmissionPolicyBinding,
};

export function declareObject(
  { component, name, plan, known, shape }: KubernetesContext,
  { key, manifest, keep, secret }: PlannedObject,
  sources: DeferredSources,
  dependsOn: pulumi.Resource[],
): pulumi.CustomResource {
  const { apiVersion, kind } = manifest;
  const resolveValue = (deferredName: DeferredName) => lookUpDeferred(sources, deferredName);
  // If all args are plain, the shape's manifest is final.
  const resolved =
    known === undefined
      ? Object.fromEntries(
          Object.keys(manifest).map((field) => [
            field,
            plan.apply((planned) => pulumi.output(resolveDeferred(getManifest(planned, key)[field], resolveValue))),
          ]),
        )
      : (resolveDeferred(manifest, resolveValue) as Record<string, unknown>);
  const fields = { ...resolved, ...(secret === true ? secretFields(resolved) : {}) };
  const args = { ...(key === "nodes" ? withManagedRollout(fields) : fields), apiVersion, kind };
  const annotations = {
    // After `kubectl edit` or `kubectl scale` another field manager owns the field, and an apply would fail with a conflict.
    "pulumi.com/patchForce": "true",
    ...(shouldAwait(key, kind, shape.spec.restore !== undefined) ? {} : { "pulumi.com/skipAwait": "true" }),
  };
  // Third-party kinds, such as monitors and certificates, have no class.
  const Resource = classes[`${apiVersion}/${kind}`] ?? kubernetes.apiextensions.CustomResource;
  return new Resource(`${name}-${key}`, annotate(args, annotations) as never, {
    parent: component,
    dependsOn,
    // Pods start from these objects, so only the member resources can determine when they are unused.
    ...(keep === true || key === "config-cold" || key === "secret" ? { retainOnDelete: true } : {}),
    // The templates are immutable, so a change would replace the set and all its pods. Existing volumes are expanded
    // separately.
    ...(kind === "StatefulSet" ? { ignoreChanges: ["spec.volumeClaimTemplates"] } : {}),
  });
}

/** The object as the API server returned it to Pulumi. Like the ID, it is unknown in a preview that creates the object. */
export function outputsAsJson({ manifest }: PlannedObject, resource: pulumi.CustomResource): pulumi.Output<string> {
  const outputs = resource as unknown as pulumi.Inputs;
  // The API server stores `stringData` as `data`.
  const fields = Object.keys(manifest).map((field) => (field === "stringData" ? "data" : field));
  const object = Object.fromEntries(fields.map((field) => [field, outputs[field]]));
  return pulumi.all([object, resource.id]).apply(([values]) => JSON.stringify(values));
}

/** Switches to `OnDelete`, so that the kit replaces the pods. Without Pulumi, Kubernetes rolls them automatically. */
function withManagedRollout(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const spec = mergeInto(fields["spec"], ({ updateStrategy }) => ({
    // Keep a strategy that an override sets.
    updateStrategy: pulumi
      .output(updateStrategy as object)
      .apply((strategy) => (isDeepStrictEqual(strategy, nodeSet.updateStrategy) ? { type: "OnDelete" } : strategy)),
  }));
  return { ...annotate(fields, { [managedRollout.key]: managedRollout.value }), spec };
}

/**
 * Whether Pulumi awaits an object. The kit waits for the members and the client address instead: Pulumi would mistake old
 * pods for new ones, and wait ten minutes for an address that is never assigned. A claim may not be bound until its pod
 * exists.
 */
function shouldAwait(key: string, kind: string, restores: boolean): boolean {
  // Gateways become ready only after a restore, which can take hours. MembersReady then waits for them.
  if (key === "gateways") return !restores;
  return key !== "nodes" && kind !== "Service" && kind !== "PersistentVolumeClaim";
}

function annotate<Fields extends pulumi.Inputs>(fields: Fields, annotations: Record<string, string>): Fields {
  const metadata = mergeInto(fields["metadata"], (given) => ({
    annotations: mergeInto(given["annotations"], () => annotations),
  }));
  return { ...fields, metadata };
}

/**
 * Adds entries to a map. An `apply` on a plain map would make all of it unknown or secret as soon as one value is, and policies
 * could not check it in a first preview.
 */
function mergeInto(input: unknown, entries: (map: Record<string, unknown>) => object): unknown {
  const merge = (map: unknown) => ({ ...mapAt(map), ...entries(mapAt(map)) });
  return pulumi.Output.isInstance(input) ? input.apply(merge) : merge(input);
}

function secretFields(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(
    ["data", "stringData"].flatMap((field) =>
      fields[field] === undefined ? [] : [[field, pulumi.secret(fields[field])]],
    ),
  );
}

function getManifest({ objects }: KubernetesPlan, key: string): PlannedObject["manifest"] {
  const found = objects.find((object) => object.key === key);
  return required(found, key).manifest;
}
