/** Creates the check of a cluster's pods. One resource covers the nodes and the witness, because they share a quota. */
import * as pulumi from "@pulumi/pulumi";
import { getNamespace } from "../../plan/kubernetes-names.ts";
import { override } from "../../resources/children.ts";
import { KubernetesWorkloadPreflight } from "../../resources/host/kubernetes.ts";
import type { KubernetesContext } from "./context.ts";
import { type DeferredName, type DeferredSources, lookUpDeferred, resolveDeferred } from "./object.ts";

interface Part {
  context: KubernetesContext;
  sources: DeferredSources;
}

const workloadKinds = new Set(["StatefulSet", "Deployment", "CronJob"]);

/** These depend on generated secrets, so substituting them would hide the workloads from a first preview. */
const generatedNames: readonly DeferredName[] = ["secret-name", "rolls"];

export function createWorkloadPreflight(
  context: KubernetesContext,
  parts: readonly Part[],
  dependsOn: pulumi.Resource[],
): KubernetesWorkloadPreflight {
  const { component, name, plan, shape, connection } = context;
  const placeholders = parts.flatMap((part) =>
    generatedNames.map((generated) => [toPlaceholder(part, generated), lookUpDeferred(part.sources, generated)]),
  );
  const planned = {
    connection,
    namespace: getNamespace(shape.spec),
    workloads: pulumi.all(parts.map(getWorkloads)).apply((lists) => lists.flat()),
    placeholders: pulumi.secret(Object.fromEntries(placeholders) as Record<string, pulumi.Output<string>>),
    userIds: plan.apply(({ spec }) => spec.target.kubernetes.userIds),
    pullTimeout: plan.apply(({ spec }) => spec.target.kubernetes.startTimeout),
  };
  const args = override(context, "workload-preflight", planned, []);
  return new KubernetesWorkloadPreflight(`${name}-workload-preflight`, args, {
    parent: component,
    dependsOn,
  });
}

function getWorkloads(part: Part) {
  const resolveValue = (name: DeferredName) =>
    generatedNames.includes(name) ? toPlaceholder(part, name) : lookUpDeferred(part.sources, name);
  return part.context.plan.apply(({ objects }) => {
    const manifests = objects.map(({ manifest }) => manifest).filter(({ kind }) => workloadKinds.has(kind));
    return pulumi.output(resolveDeferred(manifests, resolveValue) as Record<string, unknown>[]);
  });
}

/** A valid object name, so that a dry run accepts it. */
function toPlaceholder({ context }: Part, name: DeferredName): string {
  return `${name}.${context.shape.spec.name}.invalid`;
}
