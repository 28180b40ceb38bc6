/**
 * `quorumkit:kubernetes:WorkloadPreflight`: checks that the pods that an update creates can start, before any workload
 * changes. A rule that the pods violate is only a warning as long as the update creates none of them.
 */
import { canonicalJson } from "@quorumkit/schema";
import * as z from "zod";
import { kubernetesWorkloadPreflightInputs } from "../../../resources/host/inputs/kubernetes.ts";
import { createHandler } from "../../core/create-handler.ts";
import type { Context, Handler, Properties } from "../../core/handler.ts";
import type { ConnectKubernetes } from "../connection.ts";
import { findObject, isServed } from "../discovery.ts";
import { isForbidden, type KubernetesRequests, unlessForbidden } from "../requests.ts";
import { hasSecurityId, platformIdsFix, submitPod, suggestFix, toPod } from "./admission.ts";
import { checkImages, listPulls } from "./image-check.ts";
import { type CheckedWorkload, checkQuotas, type Findings } from "./quota.ts";
import { describePods, readWorkloadUpdate, type Workload, workloadSchema, type WorkloadUpdate } from "./workload.ts";

const inputSchema = kubernetesWorkloadPreflightInputs;

type Inputs = z.output<typeof inputSchema>;

const openShiftApi = { name: "securitycontextconstraints.security.openshift.io", version: "v1" };

export function workloadPreflight(connect: ConnectKubernetes, quotaWaitMs = 5_000): Handler {
  return createHandler(inputSchema, {
    secrets: ["placeholders"],
    getId: ({ namespace }) => namespace,
    // Every check compares the workloads with the live ones. Only the image check needs an update.
    isCompared: () => false,

    async checkLive(context, _olds, news) {
      const { data: inputs } = inputSchema.safeParse(news);
      // Nothing can be checked while the workloads are unknown; the update checks again.
      if (inputs === undefined) return [];
      const { errors, warnings } = await checkNamespaceRules(await connect(inputs.connection), inputs, context);
      for (const warning of warnings) await context.log("warning", warning);
      return errors.map((reason) => ({ property: "pods", reason }));
    },

    diff(_context, { old, inputs }) {
      const known = listRecordedPulls(old);
      const added = getWorkloads(inputs)
        .flatMap(listPulls)
        .filter(({ key }) => !known.includes(key));
      const images = [...new Set(added.map(({ container }) => container.image))];
      if (images.length === 0) return {};
      return { drift: "images", notes: [`checks that ${images.join(", ")} can be pulled, before any pod changes`] };
    },

    async update(context, inputs, old) {
      const { namespace, pullTimeout: timeout } = inputs;
      const kubernetes = await connect(inputs.connection);
      try {
        const updates = await readUpdates(kubernetes, inputs, context.signal);
        if (inputs.checkImages) {
          await checkImages(
            { ...context, kubernetes, namespace, timeout, quotaWaitMs },
            updates,
            listRecordedPulls(old),
          );
        }
      } catch (error) {
        if (!isForbidden(error)) throw error;
        await context.log("warning", `the images were not checked: ${error.message}`);
      }
      return inputs;
    },
  });
}

/** While the placeholders' values are unknown, the templates that have one count as changed. */
function getWorkloads({ workloads, placeholders }: Inputs): Workload[] {
  const values = new Map(Object.entries(placeholders));
  const substitute = (_key: string, value: unknown) =>
    typeof value === "string" ? (values.get(value) ?? value) : value;
  const parsed = z.array(workloadSchema).safeParse(JSON.parse(canonicalJson(workloads), substitute));
  if (parsed.success) return parsed.data;
  throw new Error(`an override has made a workload invalid: ${z.prettifyError(parsed.error)}`);
}

function listRecordedPulls(old: Properties): string[] {
  const { data: inputs } = inputSchema.safeParse(old);
  return inputs === undefined
    ? []
    : getWorkloads(inputs)
        .flatMap(listPulls)
        .map(({ key }) => key);
}

function readUpdates(kubernetes: KubernetesRequests, inputs: Inputs, signal: AbortSignal): Promise<WorkloadUpdate[]> {
  return Promise.all(
    getWorkloads(inputs).map((planned) => readWorkloadUpdate(kubernetes, inputs.namespace, planned, signal)),
  );
}

async function checkNamespaceRules(
  kubernetes: KubernetesRequests,
  inputs: Inputs,
  { log, signal }: Context,
): Promise<Findings> {
  const { namespace } = inputs;
  const findings: Findings = { errors: [], warnings: [] };
  const skip = (reason: string) => log("info", `could not check all rules of namespace ${namespace}: ${reason}`);
  const isOpenShift = await isServed(kubernetes, openShiftApi, signal);
  try {
    const updates = await readUpdates(kubernetes, inputs, signal);
    // A dry run proves nothing here if this user, unlike the pods' service account, may choose any ID.
    if (
      isOpenShift &&
      updates.some(({ live, planned }) => !live && hasSecurityId(planned.spec.template.spec, "runAsUser"))
    ) {
      findings.warnings.push(`OpenShift rejects fixed user IDs, unless an SCC allows them. Fix: ${platformIdsFix}`);
    }
    // A namespace that the update creates has no rules yet.
    const lookup = { kind: "Namespace", name: namespace } as const;
    if (await unlessForbidden(async () => (await findObject(kubernetes, lookup, namespace)) === undefined))
      return findings;
    const workloads = await Promise.all(
      updates.map(async (update) => ({
        update,
        admission: await submitPod(kubernetes, namespace, toPod(update.planned), "?dryRun=All"),
      })),
    );
    for (const workload of workloads) {
      const problem = describeRejection(workload, inputs, isOpenShift);
      if (problem === undefined) continue;
      if (workload.update.createsPods) findings.errors.push(problem);
      else findings.warnings.push(`a pod that stops cannot be recreated: ${problem}`);
    }
    const unknown = workloads.map(({ admission }) => admission).find((admission) => admission.kind === "unknown");
    if (unknown !== undefined) await skip(unknown.reason);
    const quotas = await checkQuotas(kubernetes, namespace, workloads);
    findings.errors.push(...quotas.errors);
    findings.warnings.push(...quotas.warnings);
  } catch (error) {
    if (!isForbidden(error)) throw error;
    await skip(error.message);
  }
  return findings;
}

function describeRejection(
  { update, admission }: CheckedWorkload,
  inputs: Inputs,
  isOpenShift: boolean,
): string | undefined {
  const { namespace, userIds } = inputs;
  if (admission.kind === "rejected") {
    return `namespace ${namespace} rejects ${describePods(update)}: ${admission.reason}. Fix: ${suggestFix(admission.reason, update.planned)}`;
  }
  // OpenShift assigns the IDs by the user who creates a pod, so an administrator's dry run may get none.
  if (userIds === "fixed" || isOpenShift || admission.kind !== "admitted") return undefined;
  if (admission.spec === undefined || hasSecurityId(admission.spec, "fsGroup")) return undefined;
  return (
    `namespace ${namespace} assigns no fsGroup to ${describePods(update)}, so the mounted files would be unreadable. ` +
    "Fix: set target.kubernetes.user_ids to fixed"
  );
}
