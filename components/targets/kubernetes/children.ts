/** Creates the child resources of a KubernetesCluster. */
import type * as kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { mapAt } from "@quorumkit/schema";
import { commonLabels, getNamespace, objectName } from "../../plan/kubernetes-names.ts";
import { generatedBackupPassword, override } from "../../resources/children.ts";
import { type DataGuard, guardData, type IdentityChildren } from "../../resources/data-guard.ts";
import type { RandomToken } from "../../resources/host/keys.ts";
import {
  KubernetesAddress,
  KubernetesDriftRepair,
  KubernetesMembersBefore,
  KubernetesMembersReady,
  KubernetesPreflight,
  type KubernetesWorkloadPreflight,
} from "../../resources/host/kubernetes.ts";
import { type KubernetesContext, required } from "./context.ts";
import { createCredentials, type Credentials, readJoinToken } from "./credentials.ts";
import { withLateValues } from "./late-values.ts";
import { mountedNames } from "./nodes/config.ts";
import { declareObject, outputsAsJson } from "./object-resources.ts";
import { deferred, resolveDeferred, type DeferredSources } from "./object.ts";
import { type KubernetesPlan, computeSecretName, computeRolloutChecksum, witnessPrefix } from "./plan.ts";
import { getRemoteMembers, getPreflightInputs, getMemberVolumes, getVolumeGrowth, getMembers } from "./preflight.ts";
import { createWorkloadPreflight } from "./workload-preflight.ts";

/** The resources of a cluster on Kubernetes. */
export interface Children extends Credentials, Partial<IdentityChildren> {
  preflight: KubernetesPreflight;
  /** Checks that the pods that an update creates can start, before any workload changes. */
  workloadPreflight: KubernetesWorkloadPreflight;
  /** Runs before the members change: removes surplus members and prepares the rollout. */
  before: KubernetesMembersBefore;
  /** Runs after the members change: replaces their pods and waits until they form a healthy cluster. */
  ready: KubernetesMembersReady;
  /** The external address of the clients' Service. Undefined if it has none. */
  address?: KubernetesAddress;
  /** The addresses of the members that vote across regions, in the order of their IDs. */
  voterAddresses: KubernetesAddress[];
  /** All objects by key: `nodes`, `config`, `public`, … */
  objects: Record<string, pulumi.CustomResource>;
  /** The resources of the witness that runs next to a region's nodes. */
  witness?: Children;
}

export function createChildren(context: KubernetesContext): Children {
  const preflight = createPreflight(context);
  const main = preparePart(context, preflight);
  const witness = context.shape.witness && preparePart(getWitnessContext(context, context.shape.witness), preflight);
  const namespace = main.namespace === undefined ? [] : [main.namespace];
  const workloadPreflight = createWorkloadPreflight(context, witness ? [main, witness] : [main], [
    preflight,
    ...namespace,
  ]);
  const children = createPart(main, { preflight, workloadPreflight }, [], guardMembers);
  if (witness === undefined) return children;
  // A witness is not guarded. If the witnesses lose their record of the primary, a failover needs `--force`.
  return { ...children, witness: createPart(witness, { preflight, workloadPreflight }, namespace) };
}

function getWitnessContext(context: KubernetesContext, shape: KubernetesPlan): KubernetesContext {
  const overrides = Object.entries(context.overrides).filter(([key]) => key.startsWith(witnessPrefix));
  return {
    ...context,
    name: `${context.name}-witness`,
    overrides: Object.fromEntries(overrides.map(([key, value]) => [key.slice(witnessPrefix.length), value])),
    shape,
    known: context.known?.witness,
    plan: context.plan.apply(({ witness }) => required(witness, "witness")),
  };
}

/** Each arg is its own Output, so that an unknown image does not make the namespace unknown, which would be a replacement. */
function createPreflight(context: KubernetesContext): KubernetesPreflight {
  const { component, name, plan, shape, connection, lateImages } = context;
  const inputs = plan.apply(getPreflightInputs);
  const withImages = (value: unknown) =>
    pulumi.output(resolveDeferred(value, (image) => lateImages[image] ?? deferred(image)));
  const shapeInputs = getPreflightInputs(shape);
  const fields = Object.keys(shapeInputs).map(
    (field) => [field, inputs.apply((all) => withImages(mapAt(all)[field]))] as const,
  );
  const args = { ...shapeInputs, ...Object.fromEntries(fields), connection };
  return new KubernetesPreflight(`${name}-preflight`, override(context, "preflight", args, []), { parent: component });
}

/** Creates what the check of a part's pods needs: their credentials, and the namespace if it is the part's. */
function preparePart(context: KubernetesContext, preflight: KubernetesPreflight) {
  const credentials = createCredentials(context);
  const joinToken = credentials.token?.token ?? readJoinToken(context, preflight);
  const sources = getDeferredSources(context, credentials, joinToken);
  const planned = context.shape.objects.find(({ key }) => key === "namespace");
  const namespace = planned && declareObject(context, planned, sources, [preflight]);
  return { context, credentials, joinToken, sources, namespace };
}

/** Creates one member StatefulSet and all that belongs to it, in the order of an update. Another part creates `shared`. */
function createPart(
  { context, credentials, joinToken, sources, namespace }: ReturnType<typeof preparePart>,
  { preflight, workloadPreflight }: Pick<Children, "preflight" | "workloadPreflight">,
  shared: pulumi.Resource[],
  createGuard?: typeof guardMembers,
): Children {
  const members = getMembersArgs(context, joinToken, sources.rolls());
  const password = credentials.backupPassword;

  // The namespace is deleted last, because deleting it with terminating pods takes minutes.
  const objects: Children["objects"] = namespace === undefined ? {} : { namespace };

  const place = [preflight, workloadPreflight, ...shared, ...Object.values(objects)];
  const guard = createGuard?.(context, password, place);
  const checks = guard?.checks ?? [];
  const prerequisites = [preflight, workloadPreflight, ...shared, ...checks];
  const before = createMembersBefore(context, members, [...place, ...checks]);
  const allSources = { ...sources, admission: (id: string) => getAdmissionFile(before, id) };
  for (const object of context.shape.objects.filter(({ key }) => key !== "namespace")) {
    const dependsOn = [...prerequisites, ...object.after.flatMap((key) => objects[key] ?? [])];
    if (object.key === "nodes") dependsOn.push(before);
    objects[object.key] = declareObject(context, object, allSources, dependsOn);
  }

  const drift = createDriftRepair(context, objects);
  const ready = createMembersReady(context, members, password, objects, drift);
  // Members that wait for other regions have no cluster ID yet.
  const identity = guard?.confirm(ready, members.elsewhere === undefined || ready.clusterId.apply((id) => id !== ""));
  return {
    preflight,
    workloadPreflight,
    ...credentials,
    before,
    ready,
    ...identity,
    ...createAddresses(context, objects, drift),
    objects,
  };
}

function getDeferredSources(
  { plan, lateValues, lateImages }: KubernetesContext,
  { adminToken, backupPassword, password, certificates }: Credentials,
  joinToken: pulumi.Output<string>,
) {
  const overridden = pulumi
    .all([plan, pulumi.all(lateValues)])
    .apply(([planned, values]) => withLateValues(planned, values));
  const secretName = pulumi.all([overridden, joinToken]).apply(([planned, key]) => computeSecretName(planned, key));
  const rolloutChecksum = pulumi
    .all([overridden, pulumi.all(lateImages), secretName])
    .apply(([planned, images, secret]) => computeRolloutChecksum(withLateValues(planned, images), secret));
  return {
    "join-token": () => joinToken,
    "admin-token": () => adminToken.token,
    "backup-password": () => backupPassword.token,
    "grafana-password": () => password?.token,
    "secret-name": () => secretName,
    rolls: () => rolloutChecksum,
    "certificate-authority": () => certificates?.caCertificate,
    certificate: (id) => certificates?.certificates[id]?.certificate,
    "certificate-key": (id) => certificates?.certificates[id]?.key,
    image: (id) => lateImages[`image/${id}`],
    override: (id) => lateValues[`override/${id}`],
    // No member is admitted until MembersBefore has run.
    admission: () => undefined,
  } satisfies DeferredSources;
}

function getAdmissionFile({ admissions }: KubernetesMembersBefore, id: string): pulumi.Output<string | undefined> {
  return admissions.apply((times) =>
    times[id] === undefined ? undefined : JSON.stringify({ admitted_at: times[id] }),
  );
}

/** The args that MembersBefore and MembersReady share. */
type MembersArgs = ReturnType<typeof getMembersArgs>;

function getMembersArgs(
  { plan, shape, connection }: KubernetesContext,
  joinToken: pulumi.Output<string>,
  rolloutChecksum: pulumi.Output<string>,
) {
  return {
    connection,
    // The cluster's identity never depends on Outputs.
    cluster: shape.plan.name,
    namespace: getNamespace(shape.spec),
    statefulSet: objectName(shape.spec),
    nodes: plan.apply(getMembers),
    ...(getRemoteMembers(shape) && { elsewhere: plan.apply((planned) => getRemoteMembers(planned) ?? []) }),
    joinToken: pulumi.secret(joinToken),
    rolls: rolloutChecksum,
  };
}

function guardMembers(context: KubernetesContext, password: RandomToken, dependsOn: pulumi.Resource[]): DataGuard {
  const { plan, connection } = context;
  const members = pulumi.all([plan, connection]).apply(([planned, known]) => ({
    kubernetes: {
      connection: known,
      namespace: getNamespace(planned.spec),
      members: getMembers(planned).map(({ id, port, secure }) => ({ id, port, secure })),
      record: { name: mountedNames.record(planned), labels: commonLabels(planned.spec, "node") },
    },
  }));
  const readyTimeout = plan.apply(({ spec }) => spec.target.kubernetes.startTimeout);
  return guardData(context, { members, paths: "none", password, readyTimeout, dependsOn });
}

function createMembersBefore(
  context: KubernetesContext,
  members: MembersArgs,
  dependsOn: pulumi.Resource[],
): KubernetesMembersBefore {
  const { component, name, plan } = context;
  const config = plan.apply(({ plan: { nodes } }) => nodes[0]?.content.config ?? {});
  const secretConfig = pulumi.secret(plan.apply(({ plan: { nodes } }) => nodes[0]?.content.secretConfig ?? {}));
  const args = override(context, "before", { ...members, config, secretConfig }, [
    "cluster",
    "nodes",
    "joinToken",
    "rolls",
  ]);
  return new KubernetesMembersBefore(`${name}-before`, args, { parent: component, dependsOn });
}

function createDriftRepair(context: KubernetesContext, objects: Children["objects"]): KubernetesDriftRepair {
  const { component, name, shape, connection } = context;
  const applied = shape.objects.map((object) => outputsAsJson(object, required(objects[object.key], object.key)));
  const args = { connection, objects: pulumi.secret(applied) };
  return new KubernetesDriftRepair(`${name}-drift`, args, { parent: component });
}

function createMembersReady(
  context: KubernetesContext,
  members: MembersArgs,
  backupPassword: RandomToken,
  objects: Children["objects"],
  drift: KubernetesDriftRepair,
): KubernetesMembersReady {
  const { component, name, plan, shape } = context;
  const planned = {
    ...members,
    ...(shape.part?.multiRegion?.mode === "standby" && { standby: true }),
    backupPassword: pulumi.secret(generatedBackupPassword(plan, backupPassword)),
    volumes: plan.apply(getMemberVolumes),
    ...(getVolumeGrowth(shape) && { growth: plan.apply(getVolumeGrowth) }),
    statefulSetUid: (objects["nodes"] as kubernetes.apps.v1.StatefulSet).metadata.uid,
    readyTimeout: plan.apply(({ spec }) => spec.target.kubernetes.startTimeout),
  };
  const args = override(context, "ready", planned, ["cluster", "nodes", "joinToken"]);
  const dependsOn = [...Object.values(objects), drift];
  return new KubernetesMembersReady(`${name}-ready`, args, { parent: component, dependsOn });
}

/** Waits for the external addresses of Services. Other regions cannot reach a voter whose Service has none. */
function createAddresses(
  context: KubernetesContext,
  objects: Children["objects"],
  drift: KubernetesDriftRepair,
): Pick<Children, "address" | "voterAddresses"> {
  const { component, name, shape, connection } = context;
  const namespace = getNamespace(shape.spec);
  const create = (key: string, resourceName: string) => {
    const service = (objects[key] as kubernetes.core.v1.Service).metadata.name;
    const args = override(context, "address", { connection, namespace, service }, ["namespace", "service"]);
    return new KubernetesAddress(resourceName, args, { parent: component, dependsOn: [drift] });
  };
  const voters = Object.keys(objects).filter((key) => key.startsWith("voter-"));
  return {
    ...(shape.spec.loadBalancer.serviceType === "LoadBalancer" && { address: create("public", `${name}-address`) }),
    voterAddresses: voters.map((key) => create(key, `${name}-${key}-address`)),
  };
}
