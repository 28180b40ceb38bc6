/** Creates the child resources of a KubernetesCluster. */
import * as kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { getNamespace, objectName } from "../../plan/kubernetes-names.ts";
import { deriveCaKey, type SharedToken, deriveSharedToken } from "../../plan/regions/keys.ts";
import type { RegionPart } from "../../plan/regions/parts.ts";
import { checkBootstrap } from "../../resources/bootstrap-check.ts";
import { createToken, generatedBackupPassword, issueCertificates, override } from "../../resources/children.ts";
import type { ClusterCertificates, RandomToken } from "../../resources/host/keys.ts";
import {
  KubernetesAddress,
  KubernetesDriftRepair,
  KubernetesMembersBefore,
  KubernetesMembersReady,
  KubernetesPreflight,
  type KubernetesPreflightArgs,
} from "../../resources/host/kubernetes.ts";
import { type KubernetesContext, required } from "./context.ts";
import { withLateValues } from "./late-values.ts";
import { declareObject, outputsAsJson } from "./object-resources.ts";
import { deferred, type DeferredName, type PlannedObject, resolveDeferred } from "./object.ts";
import {
  type KubernetesPlan,
  getRequiredMaterials,
  computeSecretName,
  computeRolloutChecksum,
  witnessPrefix,
} from "./plan.ts";
import {
  certificateSubjects,
  getRemoteMembers,
  getMemberArgs,
  getPreflightInputs,
  getMemberVolumes,
  getVolumeGrowth,
} from "./preflight.ts";

/** The resources of a cluster on Kubernetes. */
export interface Children {
  preflight: KubernetesPreflight;
  /** The shared join token. Undefined if the spec refers to an existing Secret. */
  token?: RandomToken;
  /** The API's admin token, used if the spec sets none. Always generated. */
  adminToken: RandomToken;
  /** Password for encrypted backups, used if the spec sets no file. Always generated, and kept if backups are disabled. */
  backupPassword: RandomToken;
  /** Undefined for a single node, and if the kit does not issue the certificates. */
  certificates?: ClusterCertificates;
  /** Grafana's password. Undefined if there is no Grafana or the spec sets one. */
  password?: RandomToken;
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
  const { component, name, plan, shape, known, overrides } = context;
  const args = override(context, "preflight", withLateOptions(context, preflightArgs(plan)), []);
  const preflight = new KubernetesPreflight(`${name}-preflight`, args, { parent: component });
  const children = createPart(context, preflight, []);
  if (shape.witness === undefined) return children;
  const own = Object.entries(overrides).filter(([key]) => key.startsWith(witnessPrefix));
  const witnessContext: KubernetesContext = {
    ...context,
    name: `${name}-witness`,
    overrides: Object.fromEntries(own.map(([key, value]) => [key.slice(witnessPrefix.length), value])),
    shape: shape.witness,
    usesBackups: false,
    known: known?.witness,
    plan: plan.apply(({ witness }) => required(witness, "witness")),
  };
  const namespace = children.objects["namespace"];
  return { ...children, witness: createPart(witnessContext, preflight, namespace === undefined ? [] : [namespace]) };
}

/** Creates the resources of one member StatefulSet. `first` are prerequisites that another part creates. */
function createPart(
  context: KubernetesContext,
  preflight: KubernetesPreflight,
  first: readonly pulumi.Resource[],
): Children {
  const { component, name, plan, shape, lateValues, lateImages, connection } = context;
  const parent = { parent: component };
  const materials = getRequiredMaterials(shape);
  // Regions derive the secrets that a single-region cluster generates.
  const derived = (derive: (part: RegionPart) => string) =>
    pulumi.secret(plan.apply(({ part }) => derive(required(part, "region"))));
  const given = (purpose: SharedToken | undefined) =>
    purpose === undefined ? {} : { given: derived(({ keys }) => deriveSharedToken(keys, purpose)) };
  const { part } = shape;

  const token = materials.drawn.includes("join-token")
    ? createToken(context, "token", parent, given(part?.tokens.join))
    : undefined;
  const joinToken = token?.token ?? adoptedToken(context, preflight);
  const adminToken = createToken(context, "admin-token", parent, given(part?.tokens.admin));
  const backupPassword = createToken(context, "backup-password", parent, given(part && "backup-password"));
  const certificates = materials.certificates
    ? issueCertificates(
        context,
        {
          clusterName: plan.apply((planned) => planned.part?.keys.name ?? planned.spec.name),
          nodes: plan.apply(certificateSubjects),
          ...(part === undefined ? {} : { authorityKey: derived(({ keys }) => deriveCaKey(keys)) }),
        },
        parent,
      )
    : undefined;
  const password = materials.drawn.includes("grafana-password")
    ? createToken(context, "password", parent, { length: 32 })
    : undefined;

  const complete = pulumi
    .all([plan, pulumi.all(lateValues)])
    .apply(([planned, values]) => withLateValues(planned, values));
  const secretName = pulumi
    .all([complete, joinToken])
    .apply(([planned, generated]) => computeSecretName(planned, generated));
  const rolloutChecksum = pulumi
    .all([complete, pulumi.all(lateImages), secretName])
    .apply(([planned, images, named]) => computeRolloutChecksum(withLateValues(planned, images), named));
  // The cluster's identity never depends on Outputs.
  const identity = {
    cluster: shape.plan.name,
    namespace: getNamespace(shape.spec),
    statefulSet: objectName(shape.spec),
  };
  const elsewhere = getRemoteMembers(shape) && { elsewhere: plan.apply((planned) => getRemoteMembers(planned) ?? []) };
  const members = {
    ...getMemberArgs(plan),
    connection,
    ...identity,
    ...elsewhere,
    joinToken: pulumi.secret(joinToken),
  };
  const config = plan.apply(({ plan: { nodes } }) => nodes[0]?.content.config ?? {});
  const resolveValue = (wanted: DeferredName): unknown => {
    const [kind = "", id = ""] = wanted.split("/");
    const issued = certificates?.certificates[id] as pulumi.Output<{ certificate: string; key: string }> | undefined;
    switch (kind) {
      case "join-token":
        return joinToken;
      case "grafana-password":
        return password?.token;
      case "backup-password":
        return backupPassword.token;
      case "admin-token":
        return adminToken.token;
      case "secret-name":
        return secretName;
      case "rolls":
        return rolloutChecksum;
      case "certificate-authority":
        return certificates?.caCertificate;
      case "certificate":
        return issued?.certificate;
      case "certificate-key":
        return issued?.key;
      case "image":
        return lateImages[wanted];
      case "override":
        return lateValues[wanted];
      case "admission":
        return before.admissions.apply((admissions) =>
          admissions[id] === undefined ? undefined : JSON.stringify({ admitted_at: admissions[id] }),
        );
      default:
        throw new Error(`unknown value ${wanted}`);
    }
  };
  const storage = pulumi.output({ ...getMemberArgs(plan), connection }).apply(({ nodes, ...location }) => ({
    kubernetes: { ...location, members: nodes.map(({ id, port, secure }) => ({ id, port, secure })) },
  }));
  const checked = checkBootstrap(context, { members: storage, paths: "none", password: backupPassword });
  const objects: Children["objects"] = {};
  const declare = (planned: PlannedObject, needed: pulumi.Resource[]) => {
    objects[planned.key] = declareObject(context, planned, resolveValue, [
      ...first,
      ...checked,
      ...needed,
      ...planned.after.flatMap((key) => objects[key] ?? []),
    ]);
  };
  // The namespace is deleted last, because deleting it with terminating pods takes minutes.
  const isNamespace = ({ key }: PlannedObject) => key === "namespace";
  for (const planned of shape.objects.filter(isNamespace)) declare(planned, [preflight]);
  const beforeArgs = { ...members, rolls: rolloutChecksum, config };
  const before = new KubernetesMembersBefore(
    `${name}-before`,
    override(context, "before", beforeArgs, ["cluster", "nodes", "joinToken", "rolls"]),
    { ...parent, dependsOn: [preflight, ...first, ...Object.values(objects)] },
  );
  for (const planned of shape.objects.filter((planned) => !isNamespace(planned))) {
    declare(planned, planned.key === "nodes" ? [preflight, before] : [preflight]);
  }
  const applied = shape.objects.map((planned) => outputsAsJson(planned, required(objects[planned.key], planned.key)));
  const driftArgs = { connection: members.connection, objects: pulumi.secret(applied) };
  const drift = new KubernetesDriftRepair(`${name}-drift`, driftArgs, parent);
  const readyArgs = {
    ...members,
    rolls: rolloutChecksum,
    ...(part?.multiRegion?.mode === "standby" ? { standby: true } : {}),
    backupPassword: pulumi.secret(generatedBackupPassword(plan, backupPassword)),
    volumes: plan.apply(getMemberVolumes),
    ...(getVolumeGrowth(shape) && { growth: plan.apply(getVolumeGrowth) }),
    statefulSetUid: (objects["nodes"] as kubernetes.apps.v1.StatefulSet).metadata.uid,
    readyTimeout: plan.apply((planned) => planned.spec.target.kubernetes.startTimeout),
  };
  const ready = new KubernetesMembersReady(
    `${name}-ready`,
    override(context, "ready", readyArgs, ["cluster", "nodes", "joinToken"]),
    { ...parent, dependsOn: [...Object.values(objects), drift] },
  );
  const waitForAddress = (key: string, resourceName: string) => {
    const service = (objects[key] as kubernetes.core.v1.Service).metadata.name;
    const addressArgs = { connection: members.connection, namespace: identity.namespace, service };
    const args = override(context, "address", addressArgs, ["namespace", "service"]);
    return new KubernetesAddress(resourceName, args, { ...parent, dependsOn: [drift] });
  };
  const isExposed = shape.spec.loadBalancer.serviceType === "LoadBalancer";
  const address = isExposed ? waitForAddress("public", `${name}-address`) : undefined;
  // Other regions cannot reach a voter whose Service has no address.
  const voterAddresses = shape.objects
    .filter(({ key }) => key.startsWith("voter-"))
    .map(({ key }) => waitForAddress(key, `${name}-${key}-address`));
  return {
    preflight,
    adminToken,
    backupPassword,
    ...(token === undefined ? {} : { token }),
    ...(certificates === undefined ? {} : { certificates }),
    ...(password === undefined ? {} : { password }),
    before,
    ready,
    ...(address === undefined ? {} : { address }),
    voterAddresses,
    objects,
  };
}

/** Returns the preflight args, with one Output per field. */
function preflightArgs(plan: pulumi.Output<KubernetesPlan>): KubernetesPreflightArgs {
  const inputs = plan.apply(getPreflightInputs);
  return {
    connection: inputs.connection,
    namespace: inputs.namespace,
    statefulSet: inputs.statefulSet,
    createNamespace: inputs.createNamespace,
    keepData: inputs.keepData,
    defaultStorageClass: inputs.defaultStorageClass,
    objects: inputs.objects,
    definitions: inputs.definitions,
    pods: inputs.pods,
    made: inputs.made,
    unpublishedImages: inputs.unpublishedImages,
    placeholderHosts: inputs.placeholderHosts,
    cloudProvider: inputs.cloudProvider,
    loadBalancers: inputs.loadBalancers,
    dnsNames: inputs.dnsNames,
    nodeSelector: inputs.nodeSelector,
  };
}

/** Substitutes field by field, so that an unknown image does not make the namespace unknown, which would be a replacement. */
function withLateOptions(
  { connection, lateImages }: KubernetesContext,
  args: KubernetesPreflightArgs,
): KubernetesPreflightArgs {
  const substitute = (value: unknown) =>
    pulumi.output(resolveDeferred(value, (name) => lateImages[name] ?? deferred(name)));
  const fields = Object.entries(args).map(
    ([field, value]) => [field, pulumi.output(value as object).apply(substitute)] as const,
  );
  return { ...args, ...Object.fromEntries(fields), connection };
}

/** Reads the token from the Secret that the spec refers to, using the same provider as all other objects. */
function adoptedToken(
  { component, name, plan }: KubernetesContext,
  preflight: KubernetesPreflight,
): pulumi.Output<string> {
  const id = plan.apply(
    ({ spec }) => `${getNamespace(spec)}/${spec.target.kubernetes.joinTokenSecret ?? objectName(spec, "join-token")}`,
  );
  const secret = kubernetes.core.v1.Secret.get(`${name}-join-token`, id, { parent: component, dependsOn: [preflight] });
  return pulumi.secret(secret.data.apply((data) => Buffer.from(data["join-token"] ?? "", "base64").toString()));
}
