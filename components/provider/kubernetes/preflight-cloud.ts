/** The preflight checks for what the clouds' load balancer classes require. */
import * as z from "zod";
import { findReadinessGateLabel, gkeExternalClass } from "../../plan/regions/clouds.ts";
import { moveAdvice } from "../../plan/move-advice.ts";
import type { CheckFailure } from "../core/handler.ts";
import { findObject } from "./discovery.ts";
import { corePath } from "./objects.ts";
import type { CheckContext } from "./preflight-environment.ts";
import { unlessForbidden } from "./requests.ts";

export async function checkLoadBalancerClasses(context: CheckContext): Promise<CheckFailure[]> {
  await warnAboutReadinessGate(context);
  return [...(await checkClassChanges(context)), ...(await checkGkeVersion(context))];
}

/**
 * Without its cloud's annotations, a private load balancer becomes public. A cluster may adopt a cloud's defaults, though: the
 * checks of its storage class and load balancer class cover that.
 */
export function rejectCloudChange(before: unknown, after: unknown): CheckFailure[] {
  if (typeof before !== "string" || typeof after !== "string" || [after, "on_premises"].includes(before)) return [];
  const reason =
    `target.kubernetes.cloud, or the region's provider, cannot change from ${before} to ${after}, because the volumes and load balancers depend on it. ` +
    `Fix: revert the change. ${moveAdvice}`;
  return [{ property: "cloudProvider", reason }];
}

const serviceSchema = z.object({ spec: z.object({ type: z.string(), loadBalancerClass: z.string().optional() }) });

/** The API server would reject the change too, but only in the middle of the update. */
async function checkClassChanges({ kubernetes, inputs }: CheckContext): Promise<CheckFailure[]> {
  const failures: CheckFailure[] = [];
  for (const { service, className } of inputs.loadBalancers) {
    const live = await unlessForbidden(() => kubernetes.get(corePath(inputs.namespace, "services", service)));
    const { type, loadBalancerClass: current } = serviceSchema.safeParse(live).data?.spec ?? {};
    if (type !== "LoadBalancer" || current === className) continue;
    const reason =
      `the loadBalancerClass of Service ${service} cannot change from ${current ?? "unset"} to ${className}. ` +
      "Fix: keep its load balancer with an override of spec.loadBalancerClass, or delete the Service and run pulumi up --refresh, " +
      "which interrupts its clients and changes its address";
    failures.push({ property: "loadBalancers", reason });
  }
  return failures;
}

/** The label affects every workload in the namespace, so it is not added to a namespace that belongs to someone else. */
async function warnAboutReadinessGate({ kubernetes, inputs, log }: CheckContext): Promise<void> {
  const { namespace, createNamespace, loadBalancers } = inputs;
  const label = findReadinessGateLabel(loadBalancers.find(({ service }) => service.endsWith("-public"))?.className);
  if (createNamespace || label === undefined) return;
  const found = await unlessForbidden(() => findObject(kubernetes, { kind: "Namespace", name: namespace }, namespace));
  if (found?.labels[label] === "enabled") return;
  await log(
    "warning",
    `namespace ${namespace} ${found === undefined ? "may lack" : "lacks"} the label ${label}. ` +
      "Without it, a rolling update stops the old pods before the NLB routes to the new ones, and clients lose access. " +
      `Fix: kubectl label namespace ${namespace} ${label}=enabled`,
  );
}

const minGkeVersion = "1.33.1-gke.1779000";

async function checkGkeVersion({ kubernetes, inputs }: CheckContext): Promise<CheckFailure[]> {
  const service = inputs.loadBalancers.find(({ className }) => className === gkeExternalClass)?.service;
  if (service === undefined) return [];
  const { gitVersion } = z.object({ gitVersion: z.string() }).parse(await kubernetes.get("/version"));
  const version = gitVersion.replace(/^v/, "");
  if (!version.includes("-gke.") || version.localeCompare(minGkeVersion, "en", { numeric: true }) >= 0) return [];
  const reason =
    `Service ${service} would get no address: its loadBalancerClass ${gkeExternalClass} requires GKE ${minGkeVersion} or later, but the cluster runs ${version}. ` +
    "Fix: upgrade GKE, or remove spec.loadBalancerClass with an override of public";
  return [{ property: "loadBalancers", reason }];
}
