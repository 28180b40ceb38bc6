/** Validates the args of a KubernetesCluster and plans its objects. Reports all errors at once, and warnings separately. Pure. */
import { createHmac } from "node:crypto";
import {
  canonicalJson,
  checksumOf,
  readClusterArgs,
  show,
  type ClusterSpec,
  type Problem,
  type Validation,
} from "@quorumkit/schema";
import { applyOverride, checkOverrides, type Override, overrideProblem } from "../../plan/args/overrides.ts";
import { configProblems, getMaxGateways } from "../../plan/clustered.ts";
import { onDataVolume, withUsableDirectories } from "../../plan/optional-directories.ts";
import { planCluster } from "../../plan/plan.ts";
import { cloudProblems, withCloudDefaults } from "../../plan/regions/clouds.ts";
import { getCurrentRegion } from "../../plan/regions/hosts.ts";
import { type RegionPart, getRegionParts } from "../../plan/regions/parts.ts";
import { regionProblems } from "../../plan/regions/problems.ts";
import { objectName, rolloutAnnotation } from "../../plan/kubernetes-names.ts";
import { endDrainWithServices } from "./addons/drain.ts";
import { addonProblems, clientProblems, planAddons, policyProblems } from "./addons/index.ts";
import { ignoredReceiverWarnings } from "./addons/operator.ts";
import {
  deferred,
  type DeferredName,
  type KubernetesObject,
  type Layout,
  type PlannedObject,
  resolveManifests,
} from "./object.ts";
import { nameProblems } from "./name-problems.ts";
import { nodeProblems, planAdmission, planNodes } from "./nodes/index.ts";
import { certificateSubjects } from "./preflight.ts";
import { kubernetesPlacement, type CertificateSource } from "./placement.ts";

/** The capabilities of a Kubernetes cluster that resolve `auto` options. */
export interface Discovered {
  /** Whether the Prometheus operator's CRDs are installed. */
  operator: boolean;
  /** Whether cert-manager's CRDs are installed. */
  certManager: boolean;
}

export interface KubernetesPlan extends Layout {
  /** In dependency order. */
  objects: PlannedObject[];
  /** The witness that runs next to a region's nodes. */
  witness?: KubernetesPlan;
}

/** Prefix of the witness's object and child keys, in overrides and resource names. */
export const witnessPrefix = "witness-";

/** Validates the args (camelCase, all Outputs resolved) and plans all objects. */
export function planKubernetes(
  args: Readonly<Record<string, unknown>>,
  discovered: Discovered = { operator: false, certManager: false },
  overrides: Readonly<Record<string, Override>> = {},
): Validation<KubernetesPlan> {
  const { value: spec, errors, warnings } = withUsableDirectories(readClusterArgs(args, "kubernetes"), onDataVolume);
  if (spec === undefined) return { value: undefined, errors, warnings };
  const reject = (problems: Problem[]) => ({ value: undefined, errors: problems, warnings });
  const regionErrors = [...regionProblems(spec), ...cloudProblems(spec)];
  if (regionErrors.length > 0) return reject(regionErrors);
  const region = getCurrentRegion(spec.regions);
  const [part, witnessPart] = region === undefined ? [] : getRegionParts(spec, region);
  const layout = planLayout(part?.spec ?? withCloudDefaults(spec), discovered, part);
  const witness = witnessPart && planLayout(witnessPart.spec, discovered, witnessPart);
  const layouts = witness === undefined ? [layout] : [layout, witness];
  const problems = [
    ...nameProblems(spec.name, layouts),
    ...layouts.flatMap((each) => [
      ...certificateProblems(each.spec, discovered),
      ...nodeProblems(each.spec),
      ...addonProblems(each),
    ]),
  ];
  if (problems.length > 0) return reject(problems);
  const planned: KubernetesPlan = { ...withObjects(layout), ...(witness && { witness: withObjects(witness) }) };
  const unknown = checkOverrides(overrides, getChildNames(planned));
  if (unknown.length > 0) {
    return reject([
      ...configProblems(layout.plan),
      ...unknown.map(({ path, message }) => overrideProblem(path, message)),
    ]);
  }
  const { plan, problems: further } = overrideAll(planned, overrides);
  const found = [...further, ...clientProblems(plan), ...ignoredReceiverWarnings(plan)];
  const fatal = found.filter(({ severity }) => severity === "error");
  if (fatal.length > 0) return reject(fatal);
  return { value: plan, errors: [], warnings: [...warnings, ...found] };
}

function withObjects(layout: Layout): KubernetesPlan {
  return {
    ...layout,
    objects: [...planAdmission(layout), ...planNodes(layout), ...planAddons(layout)].map(addRolloutAnnotation),
  };
}

function planLayout(spec: ClusterSpec, discovered: Discovered, part: RegionPart | undefined): Layout {
  const { by } = spec.target.kubernetes.monitoring;
  const certificates = resolveCertificateSource(spec, discovered);
  return {
    spec,
    plan: planCluster({ ...spec, gateways: getMaxGateways(spec) }, kubernetesPlacement(spec, certificates, part)),
    ...(part === undefined ? {} : { part }),
    certificates,
    monitoring: by === "operator" || (by === "auto" && discovered.operator) ? "operator" : "bundled",
  };
}

function resolveCertificateSource({ p2p, target }: ClusterSpec, { certManager }: Discovered): CertificateSource {
  const { from, issuer } = target.kubernetes.certificates;
  if (p2p.tls.enabled) return "own";
  return from === "cert-manager" || (from === "auto" && certManager && issuer !== undefined) ? "cert-manager" : "kit";
}

function certificateProblems(spec: ClusterSpec, discovered: Discovered): Problem[] {
  const { issuer, from } = spec.target.kubernetes.certificates;
  if (resolveCertificateSource(spec, discovered) !== "cert-manager" || issuer !== undefined) return [];
  const path = "target.kubernetes.certificates.issuer";
  const message = `${path} is required if ${path.replace("issuer", "from")} is ${show(from)}`;
  return [{ severity: "error", path, message, want: "the name of an issuer", rule: "cert-manager-needs-an-issuer" }];
}

/**
 * Annotates member pods with a checksum of their template and the name of their startup Secret. That name is known only at
 * deployment.
 */
function addRolloutAnnotation(object: PlannedObject): PlannedObject {
  if (object.key !== "nodes") return object;
  const spec = object.manifest["spec"] as { template: KubernetesObject };
  const { metadata, ...rest } = spec.template;
  const annotations = { ...metadata.annotations, [rolloutAnnotation]: deferred("rolls") };
  const template = { ...rest, metadata: { ...metadata, annotations } };
  return { ...object, manifest: { ...object.manifest, spec: { ...spec, template } } };
}

/** Computes the value of `rolls`: a checksum of the member pod template and the name of the startup Secret. */
export function computeRolloutChecksum({ objects }: Pick<KubernetesPlan, "objects">, secretName: string): string {
  const nodes = objects.find(({ key }) => key === "nodes");
  return checksumOf({
    template: (nodes?.manifest["spec"] as { template?: unknown } | undefined)?.template,
    secretName,
  });
}

/** Returns the names that overrides may refer to. */
function getChildNames({ objects, witness }: KubernetesPlan): string[] {
  const witnessKeys = witness === undefined ? [] : [...witness.objects.map(({ key }) => key), "before", "ready"];
  return [...objects.map(({ key }) => key), ...otherChildren, ...witnessKeys.map((key) => `${witnessPrefix}${key}`)];
}

/** Applies the overrides and validates the result. */
function overrideAll(
  planned: KubernetesPlan,
  overrides: Readonly<Record<string, Override>>,
  prefix = "",
): { plan: KubernetesPlan; problems: Problem[] } {
  const problems = configProblems(planned.plan);
  const objects = planned.objects.map((object) => {
    const key = `${prefix}${object.key}`;
    const { args, problems: wrong } = applyOverride(object.manifest, overrides[key], []);
    problems.push(...wrong.map((message) => overrideProblem(`overrides.${key}`, message)));
    return endDrainWithServices(planned.spec, { ...object, manifest: args });
  });
  const witnessResult = planned.witness && overrideAll(planned.witness, overrides, witnessPrefix);
  const plan = { ...planned, objects, ...(witnessResult && { witness: witnessResult.plan }) };
  return { plan, problems: [...problems, ...policyProblems(plan), ...(witnessResult?.problems ?? [])] };
}

/** Children that are not Kubernetes objects. */
export const otherChildren = [
  "token",
  "admin-token",
  "certificates",
  "password",
  "backup-password",
  "preflight",
  "workload-preflight",
  "before",
  "ready",
  "address",
] as const;

export type OtherChild = (typeof otherChildren)[number];

/**
 * The startup Secret is named after its content, so a pod never starts with a mix of old and new values. The hash is keyed
 * so that the content cannot be brute-forced.
 */
export function computeSecretName(plan: KubernetesPlan, key: string): string {
  if (key === "") throw new Error("a key is required to compute the Secret's name");
  const secret = plan.objects.find((object) => object.key === "secret");
  const content = canonicalJson(secret?.manifest["stringData"] ?? {});
  const digest = createHmac("sha256", key).update(content).digest("hex").slice(0, 10);
  return objectName(plan.spec, `secret-${digest}`);
}

/** Secrets that are generated once per cluster. */
const generatedSecretNames = ["join-token", "admin-token", "grafana-password", "backup-password"] as const;

/** Returns the secrets to generate, and whether certificates must be issued. */
export function getRequiredMaterials(plan: KubernetesPlan): {
  secretNames: (typeof generatedSecretNames)[number][];
  certificates: boolean;
} {
  const text = JSON.stringify(plan.objects.map(({ manifest }) => manifest));
  const adopted = plan.spec.target.kubernetes.joinTokenSecret !== undefined;
  return {
    // A single member does not use the token, but it is also the key for the Secret's name.
    secretNames: generatedSecretNames.filter((name) =>
      name === "join-token" ? !adopted : text.includes(JSON.stringify(deferred(name))),
    ),
    certificates: certificateSubjects(plan).length > 0,
  };
}

/**
 * Substitutes all placeholders with values from `texts`. If the join token is not generated, `name-key` is the key for the
 * Secret's name.
 */
export function resolveObjects(plan: KubernetesPlan, texts: Readonly<Record<string, string>>): PlannedObject[] {
  const secretName = computeSecretName(plan, texts["join-token"] ?? texts["name-key"] ?? "");
  const resolveValue = (name: DeferredName): unknown => {
    if (name === "secret-name") return secretName;
    if (name === "rolls") return computeRolloutChecksum(plan, secretName);
    // Without Pulumi, no member has been removed, so there are no admissions.
    if (name.startsWith("admission/")) return undefined;
    const text = texts[name];
    if (text === undefined) throw new Error(`no value was generated for ${name}`);
    return text;
  };
  return resolveManifests(plan.objects, resolveValue);
}
