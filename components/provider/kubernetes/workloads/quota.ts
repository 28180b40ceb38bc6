/** Checks a namespace's ResourceQuotas for what an update needs beyond the pods that already run. */
import { mapAt } from "@quorumkit/schema";
import * as z from "zod";
import { corePath } from "../objects.ts";
import { type KubernetesRequests, unlessForbidden } from "../requests.ts";
import { parseQuantity } from "../volumes.ts";
import type { Admission } from "./admission.ts";
import {
  type ContainerDefaults,
  getPlannedUsage,
  getPodUsage,
  sumUsage,
  toUsageName,
  type Usage,
} from "./pod-usage.ts";
import { describePods, listPodNames, type LivePod, type PodSpec, quantities, type WorkloadUpdate } from "./workload.ts";

const scopeExpression = z.object({
  scopeName: z.string(),
  operator: z.string().default("Exists"),
  values: z.array(z.string()).default([]),
});

const quotaSchema = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z
    .object({
      scopes: z.array(z.string()).default([]),
      scopeSelector: z.object({ matchExpressions: z.array(scopeExpression).default([]) }).prefault({}),
    })
    .prefault({}),
  status: z.object({ hard: quantities, used: quantities }).prefault({}),
});

const limitRangeSchema = z.object({
  spec: z.object({
    limits: z.array(z.object({ type: z.string(), default: quantities, defaultRequest: quantities })).nullish(),
  }),
});

type Quota = z.output<typeof quotaSchema>;

export interface CheckedWorkload {
  update: WorkloadUpdate;
  admission: Admission;
}

interface MeasuredWorkload {
  update: WorkloadUpdate;
  /** Of one planned pod. */
  usage: Usage;
  /** Of the PVCs that the update creates. */
  claims: Usage;
}

export interface Findings {
  errors: string[];
  warnings: string[];
}

export async function checkQuotas(
  { get, names }: KubernetesRequests,
  namespace: string,
  workloads: readonly CheckedWorkload[],
): Promise<Findings> {
  const list = async <Item>(kind: string, item: z.ZodType<Item>) =>
    z.array(item).parse(mapAt(await get(corePath(namespace, kind)))["items"] ?? []);
  const quotas = await unlessForbidden(() => list("resourcequotas", quotaSchema));
  if (quotas === undefined) return checkWithoutQuotas(namespace, workloads);
  if (quotas.length === 0) return { errors: [], warnings: [] };
  const defaults = getContainerDefaults((await unlessForbidden(() => list("limitranges", limitRangeSchema))) ?? []);
  const claimNames = await unlessForbidden(() => names(corePath(namespace, "persistentvolumeclaims")));
  const measured = workloads.map(({ update, admission }) => ({
    update,
    usage: getPlannedUsage(update, admission, defaults),
    claims: claimNames === undefined ? {} : getNewClaimsUsage(update, claimNames),
  }));
  const findings = quotas.flatMap((quota) =>
    Object.keys(quota.status.hard).map((resource) => checkResource(namespace, quota, resource, measured)),
  );
  return {
    errors: findings.flatMap(({ error }) => error ?? []),
    warnings: findings.flatMap(({ warning }) => warning ?? []),
  };
}

/** If this user may not read the quotas, a dry run still shows whether one more pod fits. */
function checkWithoutQuotas(namespace: string, workloads: readonly CheckedWorkload[]): Findings {
  const findings: Findings = { errors: [], warnings: [] };
  for (const { update, admission } of workloads) {
    if (admission.kind !== "quota-exceeded" || !update.createsPods) continue;
    const problem = `namespace ${namespace} has no capacity for one more of ${describePods(update)}: ${admission.reason}`;
    if (update.added > 0) findings.errors.push(`${problem}. Fix: raise the quota`);
    else findings.warnings.push(`${problem}. This user may not read the quota, so the update may not fit`);
  }
  return findings;
}

function getContainerDefaults(ranges: readonly z.output<typeof limitRangeSchema>[]): ContainerDefaults {
  const limits = ranges.flatMap(({ spec }) => spec.limits ?? []).filter(({ type }) => type === "Container");
  return {
    requests: Object.fromEntries(limits.flatMap((limit) => Object.entries(limit.defaultRequest))),
    limits: Object.fromEntries(limits.flatMap((limit) => Object.entries(limit.default))),
  };
}

function getNewClaimsUsage(update: WorkloadUpdate, existing: readonly string[]): Usage {
  if (update.added === 0) return {};
  // The templates are immutable, so those of a live StatefulSet apply.
  const claims = (update.live ?? update.planned).spec.volumeClaimTemplates.flatMap(({ metadata, spec }) => {
    const size = parseQuantity(spec.resources.requests["storage"] ?? "0");
    const prefixes =
      spec.storageClassName === undefined ? [""] : ["", `${spec.storageClassName}.storageclass.storage.k8s.io/`];
    const usages = prefixes.map((prefix) => ({
      [`${prefix}persistentvolumeclaims`]: 1,
      [`${prefix}requests.storage`]: size,
    }));
    return listPodNames(update).flatMap((pod) => (existing.includes(`${metadata.name}-${pod}`) ? [] : usages));
  });
  return sumUsage(claims);
}

/** Sums of fractional CPUs are not exact. */
const tolerance = 1e-6;

function checkResource(
  namespace: string,
  quota: Quota,
  resource: string,
  workloads: readonly MeasuredWorkload[],
): { error?: string; warning?: string } {
  const hard = quota.status.hard[resource] ?? "0";
  const used = quota.status.used[resource] ?? "0";
  const free = parseQuantity(hard) - parseQuantity(used) + tolerance;
  const demands = workloads.map((workload) => ({ update: workload.update, ...getDemand(workload, quota, resource) }));
  // The backup job must still fit after growth. If it does not fit today, an update that needs no more is not the cause.
  const grows = demands.some(({ growth }) => growth > tolerance);
  const needs = demands.flatMap(({ update, peak, standby }) => {
    const amount = peak ?? (grows ? standby : undefined);
    return amount === undefined ? [] : { update, amount };
  });
  const needed = getWorstCase(needs.map(({ amount }) => amount));
  const state = `ResourceQuota ${quota.metadata.name} in namespace ${namespace} allows ${resource}=${hard}, of which ${used} is in use`;
  const raiseBy = (amount: number) => `raise it to ${formatAmount(resource, parseQuantity(used) + amount)}`;
  if (needed !== undefined && needed > free) {
    const growing = needs.filter(({ amount }) => amount > tolerance);
    const shares = growing.map(({ update, amount }) => `${formatAmount(resource, amount)} for ${describePods(update)}`);
    const consequence =
      growing.length > 0
        ? `the update needs more: ${shares.join(", ")}`
        : `${needs.map(({ update }) => describePods(update)).join(" and ")} could not be recreated`;
    const options = "resources, members, gateways or target.kubernetes.balancers";
    return { error: `${state}, and ${consequence}. Fix: ${raiseBy(needed)}, or lower ${options}` };
  }
  const job = demands.find(({ standby }) => standby !== undefined && standby > free);
  if (job?.standby === undefined) return {};
  return { warning: `${state}, so ${describePods(job.update)} cannot start. Fix: ${raiseBy(job.standby)}` };
}

interface Demand {
  /** How much more the workload uses after the update. */
  growth: number;
  /** How much must be free during the update. It is negative if each pod frees more than its successor needs. */
  peak?: number;
  /** What an existing CronJob needs for its next run. */
  standby?: number;
}

function getDemand({ update, usage, claims }: MeasuredWorkload, quota: Quota, resource: string): Demand {
  const { planned, live, pods, replaced, removed, added } = update;
  const name = toUsageName(resource);
  const claimed = claims[name];
  if (claimed !== undefined) return { growth: claimed, peak: claimed };
  const perPod = isInScope(quota, planned.spec.template.spec) ? (usage[name] ?? 0) : 0;
  if (perPod === 0) return { growth: 0 };
  if (planned.kind === "CronJob") {
    if (live === undefined) return { growth: perPod, peak: perPod };
    return pods.length === 0 ? { growth: 0, standby: perPod } : { growth: 0 };
  }
  const getUse = ({ spec }: LivePod) => (isInScope(quota, spec) ? (getPodUsage(spec)[name] ?? 0) : 0);
  const steps = [...replaced.map((pod) => perPod - getUse(pod)), ...Array.from({ length: added }, () => perPod)];
  const freed = sum(removed.map(getUse));
  // A Deployment that allows no unavailable pod starts a new one before it stops an old one.
  const surges = replaced.length > 0 && mapAt(planned.spec.strategy, "rollingUpdate")["maxUnavailable"] === 0;
  const worstCase = getWorstCase(surges ? [...steps.slice(1), perPod] : steps);
  return { growth: sum(steps) - freed, ...(worstCase === undefined ? {} : { peak: worstCase - freed }) };
}

/** The steps may happen in any order, so none can rely on what another one frees. Undefined if there are none. */
function getWorstCase(steps: readonly number[]): number | undefined {
  if (steps.length === 0) return undefined;
  const growing = steps.filter((step) => step > 0);
  return growing.length > 0 ? sum(growing) : Math.max(...steps);
}

function sum(amounts: readonly number[]): number {
  return amounts.reduce((total, amount) => total + amount, 0);
}

/** The cluster's pods have requests, no deadline and no affinity across namespaces, so the other scopes exclude them. */
function isInScope({ spec }: Quota, { priorityClassName = "" }: PodSpec): boolean {
  const plain = spec.scopes.map((scopeName) => scopeExpression.parse({ scopeName }));
  return [...plain, ...spec.scopeSelector.matchExpressions].every(({ scopeName, operator, values }) => {
    if (scopeName !== "PriorityClass") return scopeName === "NotTerminating" || scopeName === "NotBestEffort";
    if (operator === "In" || operator === "NotIn") return values.includes(priorityClassName) === (operator === "In");
    return (priorityClassName !== "") === (operator === "Exists");
  });
}

/** Rounds up, so that a quota of the printed size is enough. */
function formatAmount(resource: string, amount: number): string {
  if (!/(?:memory|[.-]storage|hugepages-.+)$/.test(resource)) return String(Number(amount.toFixed(3)));
  const mebibytes = Math.ceil(amount / 2 ** 20);
  return mebibytes % 1_024 === 0 ? `${mebibytes / 1_024}Gi` : `${mebibytes}Mi`;
}
