/** Policies for a cluster's objects: restricted pod security, secrets only in Secrets, and a default-deny network. Pure. */
import { isMap, listOptions, mapAt, nodeConfigSchema, snakeCase } from "@quorumkit/schema";
import { matchesSelector } from "@quorumkit/components/internal/plan/label-selector.ts";
import { contentOf, readConfigText } from "../configs/pods.ts";
import type { Finding, Policy } from "../policy.ts";
import { at, holdsUnknown, listAt, textsAt, unknownValue, type Values } from "../resource.ts";
import {
  clusterOf,
  hasUnknownPodLabels,
  isOurs,
  type KubernetesObject,
  objectOf,
  objectsOf,
  podTemplateOf,
  titleOf,
} from "./object.ts";

/** The volume types that restricted pod security allows. */
const volumeKinds = [
  "configMap",
  "csi",
  "downwardAPI",
  "emptyDir",
  "ephemeral",
  "persistentVolumeClaim",
  "projected",
  "secret",
];

export const restrictedPods: Policy = {
  name: "pods-are-restricted",
  description:
    "Every pod of a cluster meets restricted pod security and has a read-only root: no root, no privileges, no capabilities, nothing of the machine.",
  severity: "error",
  each: (resource) => {
    const object = objectOf(resource);
    const template = object === undefined ? undefined : podTemplateOf(object);
    if (object === undefined || template === undefined || !isOurs(object)) return [];
    return podProblems(template).map((problem) => ({ urn: resource.urn, message: `${titleOf(object)}: ${problem}` }));
  },
};

function podProblems(template: Values): string[] {
  const pod = at(template, "spec");
  const security = at(pod, "securityContext");
  const shared = ["hostNetwork", "hostPID", "hostIPC"].filter((name) => at(pod, name) === true);
  const volumes = listAt(pod, "volumes").flatMap((volume) =>
    isMap(volume)
      ? Object.keys(volume)
          .filter((key) => key !== "name" && !volumeKinds.includes(key) && volume[key] !== null)
          .map((key) => `volume ${String(volume["name"])} is a ${key}; use one of ${volumeKinds.join(", ")}`)
      : [],
  );
  const containers = ["initContainers", "containers", "ephemeralContainers"].flatMap((list) =>
    listAt(pod, list).flatMap((container) => containerProblems(container, security)),
  );
  return [...shared.map((name) => `spec.${name} is true; leave it out`), ...volumes, ...containers];
}

function containerProblems(container: unknown, pod: unknown): string[] {
  const own = at(container, "securityContext");
  const either = (...path: string[]) => at(own, ...path) ?? at(pod, ...path);
  const seccomp = either("seccompProfile", "type");
  const dropped = listAt(own, "capabilities", "drop");
  const added = listAt(own, "capabilities", "add").filter(
    (name) => name !== "NET_BIND_SERVICE" && name !== unknownValue,
  );
  const hostPorts = listAt(container, "ports")
    .map((port) => at(port, "hostPort") ?? 0)
    .some((port) => port !== unknownValue && Number(port) > 0);
  const checks: [boolean, string][] = [
    [is(either("runAsNonRoot"), true), "securityContext.runAsNonRoot isn't true; set it on the pod or the container"],
    [either("runAsUser") !== 0, "securityContext.runAsUser is 0; name an account that isn't root"],
    [is(at(own, "allowPrivilegeEscalation"), false), "securityContext.allowPrivilegeEscalation isn't false; set it"],
    [at(own, "privileged") !== true, "securityContext.privileged is true; leave it out"],
    [
      is(at(own, "readOnlyRootFilesystem"), true),
      "securityContext.readOnlyRootFilesystem isn't true; set it, and mount an emptyDir where it writes",
    ],
    [
      dropped.includes("ALL") || dropped.includes(unknownValue) || at(own, "capabilities", "drop") === unknownValue,
      "securityContext.capabilities.drop hasn't ALL; add it",
    ],
    [added.length === 0, `securityContext.capabilities.add has ${added.join(", ")}; leave it out`],
    [
      seccomp === "RuntimeDefault" || seccomp === "Localhost" || seccomp === unknownValue,
      "securityContext.seccompProfile.type is neither RuntimeDefault nor Localhost; set RuntimeDefault",
    ],
    [
      [undefined, "Default"].includes(textOf(at(own, "procMount"))),
      "securityContext.procMount isn't Default; leave it out",
    ],
    [!hostPorts, "a port has a hostPort; use a Service"],
  ];
  const name = textOf(at(container, "name")) ?? "";
  return checks.filter(([holds]) => !holds).map(([, message]) => `container ${name}: ${message}`);
}

/** An unknown value passes, and is checked once it is known. */
function is(value: unknown, wanted: boolean): boolean {
  return value === wanted || value === unknownValue;
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}

/** Shorter strings could occur elsewhere by chance. */
const leastLength = 8;

export const noSecretsInConfigMaps: Policy = {
  name: "no-secrets-in-config-maps",
  description: "No ConfigMap of a cluster has a secret option, a private key, or what a Secret of the stack has.",
  severity: "error",
  each: (resource) => {
    const object = objectOf(resource);
    return object === undefined || !isOpen(object)
      ? []
      : Object.keys(textsAt(object.manifest, "data")).flatMap((key) => revealed(object, key));
  },
  all: (resources) => {
    const objects = objectsOf(resources);
    const open = objects.filter(isOpen);
    const secrets = objects.filter(({ kind }) => kind === "Secret");
    const contents = secrets.flatMap((secret) => secretTexts(secret).map((entry) => ({ ...entry, secret })));
    return open.flatMap((object) =>
      Object.entries(textsAt(object.manifest, "data")).flatMap(([key, text]) =>
        contents
          .filter(({ value }) => text.includes(value))
          .map(({ secret, key: from }) => ({
            urn: object.resource.urn,
            message: `${titleOf(object)}, ${key} has the content of ${titleOf(secret)}, ${from}; take it out and mount the Secret`,
          })),
      ),
    );
  },
};

function isOpen(object: KubernetesObject): boolean {
  return object.kind === "ConfigMap" && isOurs(object);
}

/** Finds the secrets in a file that are recognizable by their format or option name. */
function revealed(object: KubernetesObject, key: string): Finding[] {
  const text = contentOf(object, key) ?? "";
  const where = `${titleOf(object)}, ${key}`;
  const fix = "put it into a Secret that the pod mounts";
  const { urn } = object.resource;
  const values = /\.(?:ya?ml|json)$/.test(key) ? readConfigText(text) : undefined;
  return [
    ...(/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text)
      ? [{ urn, message: `${where} has a private key; ${fix}` }]
      : []),
    ...secretPaths
      .filter((path) => values !== undefined && isGiven(values, path))
      .map((path) => ({ urn, message: `${where} has ${path.map(snakeCase).join(".")}, which is secret; ${fix}` })),
  ];
}

const secretPaths = listOptions(nodeConfigSchema)
  .filter(({ details }) => details.secret === true)
  .map(({ path }) => path);

/** Returns whether a path has a value. `[]` matches any list item and `*` any map key. */
function isGiven(value: unknown, [name, ...rest]: readonly string[]): boolean {
  if (name === undefined) return value !== undefined && value !== null && value !== "";
  if (name === "[]") return Array.isArray(value) && value.some((item) => isGiven(item, rest));
  if (!isMap(value)) return false;
  return name === "*"
    ? Object.values(value).some((item) => isGiven(item, rest))
    : isGiven(value[snakeCase(name)], rest);
}

/** Lists a Secret's sensitive values: secret options in config files, otherwise single-line strings. Certificates are public. */
function secretTexts(secret: KubernetesObject): { key: string; value: string }[] {
  const keys = new Set(["data", "stringData"].flatMap((field) => Object.keys(mapAt(secret.manifest, field))));
  return [...keys].flatMap((key) => {
    const text = contentOf(secret, key)?.trim() ?? "";
    const values = /\.(?:ya?ml|json)$/.test(key) ? readConfigText(text) : undefined;
    const found = values === undefined ? [text] : secretPaths.flatMap((path) => textsIn(values, path));
    return found
      .filter((value) => value.length >= leastLength && !value.includes("\n"))
      .map((value) => ({ key, value }));
  });
}

function textsIn(value: unknown, [name, ...rest]: readonly string[]): string[] {
  if (name === undefined) return typeof value === "string" ? [value] : [];
  if (name === "[]") return Array.isArray(value) ? value.flatMap((item) => textsIn(item, rest)) : [];
  if (!isMap(value)) return [];
  const below: Values = value;
  return name === "*"
    ? Object.values(below).flatMap((item) => textsIn(item, rest))
    : textsIn(below[snakeCase(name)], rest);
}

/** Traffic that no network policy allows must be denied. */
export const deniedByDefault: Policy = {
  name: "network-denied-by-default",
  description:
    "Where a cluster has network policies, one denies every pod of it all traffic in both directions that no other allows.",
  severity: "error",
  all: (resources) => {
    const objects = objectsOf(resources).filter(isOurs);
    const policies = objects.filter(({ kind }) => kind === "NetworkPolicy");
    const guarded = new Set(policies.map(keyOf));
    return objects
      .filter((object) => guarded.has(keyOf(object)) && podTemplateOf(object) !== undefined)
      .filter((object) => !hasUnknownPodLabels(object))
      .filter((object) => !policies.some((policy) => denies(policy, object)))
      .map((object) => ({
        urn: object.resource.urn,
        message: `no NetworkPolicy of ${clusterOf(object) ?? "the cluster"} denies the pods of ${titleOf(object)} what isn't allowed; add one that selects them, with policyTypes Ingress and Egress and no rules`,
      }));
  },
};

function keyOf(object: KubernetesObject): string {
  return `${object.namespace}/${clusterOf(object) ?? ""}`;
}

function denies(policy: KubernetesObject, workload: KubernetesObject): boolean {
  const spec = at(policy.manifest, "spec");
  const types = listAt(spec, "policyTypes");
  const labels = textsAt(podTemplateOf(workload), "metadata", "labels");
  if (holdsUnknown(spec) && listAt(spec, "ingress").length + listAt(spec, "egress").length === 0) return true;
  return (
    policy.namespace === workload.namespace &&
    types.includes("Ingress") &&
    types.includes("Egress") &&
    listAt(spec, "ingress").length === 0 &&
    listAt(spec, "egress").length === 0 &&
    matchesSelector(mapAt(spec, "podSelector"), labels)
  );
}
