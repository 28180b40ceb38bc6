/**
 * `quorumkit:kubernetes:ClusterPreflight`: checks the target Kubernetes cluster for known problems before anything is
 * created, including in previews.
 */
import { canonicalJson, shellQuote } from "@quorumkit/schema";
import * as z from "zod";
import { instanceLabel } from "../../plan/kubernetes-names.ts";
import { kubernetesPreflightInputs } from "../../resources/host/inputs/kubernetes.ts";
import { Claims } from "../core/ownership.ts";
import type { CheckFailure, Context, Handler, Properties } from "../core/handler.ts";
import { checkInputs, pickPreviousInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";
import type { ConnectKubernetes, KubernetesClient } from "./connection.ts";
import {
  discover,
  findClusterUid,
  findDefaultClass,
  findExistingObject,
  findObject,
  findZones,
  type FoundObject,
  isServed,
  listNames,
} from "./discovery.ts";
import { readStatefulSet } from "./objects.ts";
import { checkLoadBalancerClasses, rejectCloudChange } from "./preflight-cloud.ts";
import { checkCsiDriver, checkEnvironment } from "./preflight-environment.ts";
import { refreshCommand } from "./refresh-command.ts";
import { isForbidden, KubernetesError, unlessForbidden } from "./requests.ts";

const inputSchema = kubernetesPreflightInputs.extend({
  /** Identifies the Kubernetes cluster. Computed by the provider and recorded. */
  clusterUid: z.string().optional(),
});

type Inputs = z.output<typeof inputSchema>;

/** The oldest supported Kubernetes version. */
const minVersion = [1, 31] as const;

interface CheckContext extends Pick<Context, "urn" | "log" | "signal"> {
  kubernetes: KubernetesClient;
  inputs: Inputs;
  /** The previous inputs; undefined for a new component. */
  olds: Partial<Inputs> | undefined;
}

/**
 * Creates the handler for one provider run. A kubelet lists its images every 30 s and reports its status every 10 s, hence the
 * default of `imageWaitMs`.
 */
export function preflight(connect: ConnectKubernetes, imageWaitMs = 50_000): Handler {
  const claims = new Claims();
  const observe = async (inputs: Inputs): Promise<Properties> => {
    const { version, operator, certManager } = await discover(await connect(inputs.connection));
    return { kubernetesVersion: version, operator, certManager };
  };

  return createHandler(inputSchema, {
    replacing: ["namespace"],
    outputs: ["kubernetesVersion", "operator", "certManager"],
    getId: ({ namespace }) => namespace,
    // Every check looks up the required objects again, and they do not affect the outputs, so they are not diffed.
    isCompared: (name) => name === "connection" || name === "namespace",
    check: (_context, olds, news) => checkRecordedInputs(olds, news),

    async checkLive({ urn, log, signal }, olds, news) {
      const parsed = inputSchema.safeParse(news);
      // Nothing can be checked while some inputs are unknown; the update checks again.
      if (!parsed.success) return [];
      const { connection, namespace, statefulSet } = parsed.data;
      if (statefulSet !== undefined) {
        const cluster = canonicalJson([connection, namespace, statefulSet]);
        const reason = claims.claimOrExplain(cluster, urn, `cluster ${statefulSet} in namespace ${namespace}`);
        if (reason !== undefined) return [{ property: "statefulSet", reason }];
      }
      try {
        const kubernetes = await connect(connection);
        const checkContext = { urn, log, signal, kubernetes, inputs: parsed.data, olds };
        // If this is the wrong Kubernetes cluster, other problems in it are irrelevant.
        const clusterFailures = await rejectDifferentCluster(checkContext);
        if (clusterFailures.length > 0) return clusterFailures;
        const problems = await findProblems(checkContext, imageWaitMs);
        if (problems.length > 0 || olds !== undefined) return problems;
        return (await logIfForbidden(log, "an existing StatefulSet", () => rejectMovedComponent(checkContext))) ?? [];
      } catch (error) {
        if (error instanceof KubernetesError) throw error;
        return [{ property: "connection", reason: (error as Error).message }];
      }
    },

    completeInputs: (_context, olds) => pickPreviousInputs(olds, "clusterUid"),

    async completeInputsLive(_context, olds, news) {
      const parsed = inputSchema.safeParse(news);
      if (!parsed.success) return {};
      const kubernetes = await connect(parsed.data.connection);
      // Keep the recorded UID if the user may no longer read it.
      const clusterUid = (await unlessForbidden(() => findClusterUid(kubernetes))) ?? olds?.["clusterUid"];
      return clusterUid === undefined ? {} : { clusterUid };
    },

    async diffLive(_context, { old, inputs, changes }) {
      if (changes.length > 0) return {};
      const found = await observe(inputs);
      // A Kubernetes upgrade is not a diff.
      const differing = ["operator", "certManager"].filter((name) => old[name] !== found[name]);
      return { changes: differing.map((path) => ({ path, kind: "update", input: false })) };
    },

    update: async (_context, inputs) => ({ ...inputs, ...(await observe(inputs)) }),
  });
}

function checkRecordedInputs(olds: Properties | undefined, news: Properties): CheckFailure[] {
  return [...checkInputs(inputSchema, news), ...rejectCloudChange(olds?.["cloudProvider"], news["cloudProvider"])];
}

/**
 * Pulumi assumes that recorded objects exist. In a different Kubernetes cluster an update would change objects that do not
 * exist, and the data would be left behind.
 */
async function rejectDifferentCluster({ urn, kubernetes, inputs, olds }: CheckContext): Promise<CheckFailure[]> {
  if (olds === undefined) return [];
  const {
    clusterUid,
    connection = {},
    namespace = inputs.namespace,
    statefulSet = inputs.statefulSet ?? namespace,
  } = olds;
  if (clusterUid === undefined && canonicalJson(connection) === canonicalJson(inputs.connection)) return [];
  const uid = clusterUid === undefined ? undefined : await unlessForbidden(() => findClusterUid(kubernetes));
  // Without two UIDs to compare, only the members show that this is the same Kubernetes cluster.
  const isSame =
    uid === undefined
      ? (await findExistingObject(
          kubernetes,
          { apiVersion: "apps/v1", kind: "StatefulSet", name: statefulSet },
          namespace,
        )) !== undefined
      : uid === clusterUid;
  if (isSame) return [];
  const points = uid === undefined ? `has no StatefulSet ${namespace}/${statefulSet}, so it may point` : "points";
  const reason =
    `target.kubernetes.context: the context ${kubernetes.context} ${points} to a different Kubernetes cluster than at the last update, and that cluster does not have the data. ` +
    "Fix: set target.kubernetes.context and kubeconfig to the previous Kubernetes cluster. To use the new one, move the data to a new stack (docs/move.md). " +
    `If the previous one is permanently gone and this one replaces it, pulumi up --refresh --replace ${shellQuote(urn)} recreates everything; also set restore.from, because the data is missing there`;
  return [{ property: "connection", reason }];
}

async function findProblems(checkContext: CheckContext, imageWaitMs: number): Promise<CheckFailure[]> {
  const { kubernetes, inputs } = checkContext;
  const { version } = await discover(kubernetes);
  if (!isSupported(version)) {
    const reason =
      `target.kubernetes.context: the Kubernetes cluster of the context ${kubernetes.context} runs version ${version}, but ${minVersion.join(".")} or later is required. ` +
      "Fix: upgrade it, or set target.kubernetes.context to a different cluster";
    return [{ property: "connection", reason }];
  }
  await warnAboutDataLoss(checkContext);
  await reportMissing(checkContext);
  const groups = await Promise.all([
    ...inputs.definitions.map((definition, index) => checkCrd(checkContext, definition, index)),
    checkDefaultStorageClass(checkContext),
    ...inputs.objects.map((object, index) => checkObject(checkContext, object, index)),
    checkNamespace(checkContext),
    checkEnvironment(checkContext, imageWaitMs),
    checkLoadBalancerClasses(checkContext),
  ]);
  return groups.flat();
}

/**
 * If an update changes a deleted object, the Kubernetes provider fails with "not found" before DriftRepair can name the fix. This
 * is only a hint: the preflight cannot tell a deleted object from one that a failed update never created.
 */
async function reportMissing({ urn, log, kubernetes, inputs, olds }: CheckContext): Promise<void> {
  const former = new Set(olds?.made?.map((object) => canonicalJson(object)));
  const expected = inputs.made.filter((object) => former.has(canonicalJson(object)));
  const exists = await Promise.all(
    expected.map((object) =>
      unlessForbidden(async () => (await findExistingObject(kubernetes, object, inputs.namespace)) !== undefined),
    ),
  );
  const missing = expected.filter((_, index) => exists[index] === false).map(({ kind, name }) => `${kind} ${name}`);
  if (missing.length === 0) return;
  const more = missing.length > 3 ? ` and ${missing.length - 3} more` : "";
  await log(
    "info",
    `missing in namespace ${inputs.namespace}: ${missing.slice(0, 3).join(", ")}${more}. To recreate deleted objects, use ${refreshCommand(urn)}`,
  );
}

/** Warns when the option changes, because the preview of `pulumi destroy` does not call providers. */
async function warnAboutDataLoss({ log, inputs, olds }: CheckContext): Promise<void> {
  const { keepData, createNamespace, namespace, statefulSet } = inputs;
  if (keepData || olds?.keepData === false) return;
  const volumes = `the volumes of cluster ${statefulSet ?? namespace} with all their data`;
  const all = createNamespace ? `${volumes}, and namespace ${namespace} with everything in it` : volumes;
  await log(
    "warning",
    `after this update, pulumi destroy will delete ${all} (target.kubernetes.keep_data is false). Fix: set it to true to keep them`,
  );
}

/** The objects of a moved component cannot be created a second time. */
async function rejectMovedComponent({ kubernetes, inputs, signal }: CheckContext): Promise<CheckFailure[]> {
  const { namespace, statefulSet } = inputs;
  if (statefulSet === undefined) return [];
  const found = await readStatefulSet(kubernetes, namespace, statefulSet, signal);
  if (found === undefined) return [];
  const reason =
    `cluster ${statefulSet} already exists in namespace ${namespace}, but it is not in this component's state. ` +
    'If the component was renamed, moved or wrapped, add its old URN (pulumi stack --show-urns) to its options: aliases: ["urn:…"]. ' +
    "If the state was lost, restore it (pulumi stack import). If it is a different cluster, rename one of the two";
  return [{ property: "statefulSet", reason }];
}

function isSupported(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major > minVersion[0] || (major === minVersion[0] && minor >= minVersion[1]);
}

async function checkNamespace(checkContext: CheckContext): Promise<CheckFailure[]> {
  const { kubernetes, inputs, olds, log } = checkContext;
  const { namespace, createNamespace, statefulSet } = inputs;
  const found = await logIfForbidden(log, `Namespace ${namespace}`, async () => ({
    value: await findObject(kubernetes, { kind: "Namespace", name: namespace }, namespace),
  }));
  if (found === undefined) return [];
  const labels = found.value?.labels;
  const isKnown = olds?.namespace === namespace && olds.createNamespace === createNamespace;
  if (createNamespace) {
    // Adopt a namespace that the cluster left behind with its volumes. Any other would be deleted with the cluster.
    if (isKnown || labels === undefined || belongsToCluster(inputs, labels)) return [];
    const reason =
      `namespace ${namespace} already exists and was not created for cluster ${statefulSet} (target.kubernetes.create_namespace is true). ` +
      "Fix: set create_namespace to false to use the existing namespace, or set target.kubernetes.namespace to a different name";
    return [{ property: "namespace", reason }];
  }
  if (labels === undefined) {
    const reason =
      `namespace ${namespace} does not exist (target.kubernetes.create_namespace is false). ` +
      "Fix: create it, set target.kubernetes.namespace to an existing namespace, or set create_namespace to true";
    return [{ property: "namespace", reason }];
  }
  const level = labels["pod-security.kubernetes.io/enforce"];
  if (!isKnown && level !== "restricted") {
    await log(
      "info",
      `namespace ${namespace} ${level === undefined ? "does not enforce a Pod Security Standard" : `enforces only the Pod Security Standard ${level}`}: ` +
        "the cluster's pods comply with restricted, but other pods in the namespace need not. " +
        `To enforce it for all pods, run kubectl label namespace ${namespace} pod-security.kubernetes.io/enforce=restricted`,
    );
  }
  if (isKnown) return [];
  const groups = await Promise.all(inputs.made.map((object, index) => checkNameCollision(checkContext, object, index)));
  return groups.flat();
}

/** Returns whether an object was created for this cluster, and retained when it was destroyed. */
function belongsToCluster({ statefulSet, witness }: Inputs, labels: Readonly<Record<string, string>>): boolean {
  if (statefulSet === undefined) return true;
  const instances = witness === undefined ? [statefulSet] : [statefulSet, witness];
  return labels["app.kubernetes.io/part-of"] === "quorumkit" && instances.includes(labels[instanceLabel] ?? "");
}

/** An unrelated object with the same name would be changed and deleted with the cluster. */
async function checkNameCollision(
  { kubernetes, inputs }: CheckContext,
  object: Inputs["made"][number],
  index: number,
): Promise<CheckFailure[]> {
  const { namespace, statefulSet } = inputs;
  const found = await unlessForbidden(() => findExistingObject(kubernetes, object, namespace));
  if (found === undefined || belongsToCluster(inputs, found.labels)) return [];
  const reason =
    `${kindToWords(object.kind)} ${object.name} already exists in namespace ${namespace} and was not created for cluster ${statefulSet}. ` +
    "Fix: rename the cluster, set target.kubernetes.namespace to a different namespace, or delete the existing object";
  return [{ property: `made[${index}]`, reason }];
}

async function checkCrd(
  { kubernetes, log }: CheckContext,
  definition: Inputs["definitions"][number],
  index: number,
): Promise<CheckFailure[]> {
  if (await isServed(kubernetes, definition)) return [];
  const { name, version, option, value, remedy, loss } = definition;
  if (loss !== undefined) {
    await log(
      "warning",
      `the API ${name} (${version}) is not available, so ${loss} (${option}: ${value}). Fix: ${remedy}`,
    );
    return [];
  }
  const reason = `the CRD ${name} (${version}) is not installed (${option}: ${value}). Fix: ${remedy}`;
  return [{ property: `definitions[${index}]`, reason }];
}

async function checkDefaultStorageClass(checkContext: CheckContext): Promise<CheckFailure[]> {
  const { kubernetes, inputs, log } = checkContext;
  if (!inputs.defaultStorageClass) return [];
  const found = await logIfForbidden(log, "StorageClass", () => findDefaultClass(kubernetes));
  if (found === undefined) return [];
  if (found.storageClass !== undefined) return checkStorageClass(checkContext, found.storageClass);
  const reason =
    `there is no default storage class (target.kubernetes.storage_class is not set). ${describeAvailable(found.names)} ` +
    "Fix: set target.kubernetes.storage_class to one of them, or annotate one with storageclass.kubernetes.io/is-default-class=true";
  return [{ property: "defaultStorageClass", reason }];
}

async function checkStorageClass(checkContext: CheckContext, storageClass: FoundObject): Promise<CheckFailure[]> {
  await warnAboutZones(checkContext, storageClass);
  return checkCsiDriver(checkContext, storageClass);
}

/** A volume that is provisioned before its pod is scheduled may be in a zone where the pod cannot run. */
async function warnAboutZones(checkContext: CheckContext, { name, volumeBindingMode }: FoundObject): Promise<void> {
  const { kubernetes, inputs, signal, log } = checkContext;
  if (volumeBindingMode !== "Immediate") return;
  const zones = await logIfForbidden(log, "multiple zones", () => findZones(kubernetes));
  if (zones === undefined || zones.length < 2) return;
  const { namespace, statefulSet } = inputs;
  // The storage class cannot change, so there is nothing to fix once all members run.
  const members = await unlessForbidden(() => readStatefulSet(kubernetes, namespace, statefulSet ?? namespace, signal));
  if (members !== undefined && members.status.readyReplicas >= members.spec.replicas) return;
  await log(
    "warning",
    `storage class ${name} provisions a volume before its pod is scheduled (volumeBindingMode: Immediate), and the Kubernetes nodes span several zones (${zones.join(", ")}, …): ` +
      "a pod may be unschedulable in its volume's zone. Fix: set target.kubernetes.storage_class to a class with volumeBindingMode: WaitForFirstConsumer",
  );
}

async function checkObject(
  checkContext: CheckContext,
  object: Inputs["objects"][number],
  index: number,
): Promise<CheckFailure[]> {
  const { kubernetes, inputs, log } = checkContext;
  const { name, option, keys } = object;
  const property = `objects[${index}]`;
  const found = await logIfForbidden(log, `${object.kind} ${name}`, async () => ({
    value: await findObject(kubernetes, object, inputs.namespace),
  }));
  if (found === undefined) return [];
  const subject = `${kindToWords(object.kind)} ${name}`;
  if (found.value === undefined) {
    const names = await listNames(kubernetes, object, inputs.namespace).catch(() => undefined);
    const remedy = object.remedy ?? `create it, or set ${option} to an existing one`;
    const others = names === undefined ? "" : ` ${describeAvailable(names)}`;
    return [{ property, reason: `${subject} does not exist (${option}).${others} Fix: ${remedy}` }];
  }
  if (object.kind === "StorageClass") return checkStorageClass(checkContext, found.value);
  const { keys: presentKeys } = found.value;
  const absent = keys.filter((key) => !presentKeys.includes(key));
  if (absent.length === 0) return [];
  const reason =
    `${subject} has no key ${absent.join(", ")} (${option}). Its keys: ${presentKeys.length === 0 ? "none" : presentKeys.join(", ")}. ` +
    `Fix: add ${absent.length === 1 ? "the key" : "the keys"}, or set ${option} to a different object`;
  return [{ property, reason }];
}

/** Logs and skips a check that RBAC denies. Creating the object would report the same problem later. */
async function logIfForbidden<Result>(
  log: CheckContext["log"],
  subject: string,
  read: () => Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!isForbidden(error)) throw error;
    await log("info", `could not check for ${subject}: ${error.message}`);
    return undefined;
  }
}

/** Converts a kind such as `StorageClass` to `storage class`. */
function kindToWords(kind: string): string {
  if (kind === "ConfigMap") return "ConfigMap";
  return kind.replaceAll(/([a-z])([A-Z])/g, "$1 $2").toLowerCase();
}

function describeAvailable(names: readonly string[]): string {
  return names.length === 0 ? "None are available." : `Available: ${names.join(", ")}.`;
}
