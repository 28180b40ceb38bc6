/** What the resources of a KubernetesCluster are created from. */
import * as pulumi from "@pulumi/pulumi";
import type { KubernetesConnection } from "../../resources/host/kubernetes.ts";
import type { TargetContext } from "../context.ts";
import type { LateValues } from "./late-values.ts";
import type { KubernetesPlan, OtherChild } from "./plan.ts";

export interface KubernetesContext extends TargetContext<OtherChild, KubernetesPlan> {
  /** The plan that determines which resources exist. */
  shape: KubernetesPlan;
  /** Override values that are substituted when objects are created, by placeholder name. */
  lateValues: LateValues["values"];
  /** The images that are Outputs, by placeholder name. */
  lateImages: LateValues["values"];
  /** Not part of the plan, because the kubeconfig may be secret or unknown. */
  connection: pulumi.Output<KubernetesConnection>;
}

export function required<Value>(value: Value | undefined, what: string): Value {
  if (value === undefined) throw new Error(`the plan is missing ${what}`);
  return value;
}
