/** Policies for a cluster's objects: restricted pod security, secrets only in Secrets, and a default-deny network. Pure. */
import { isMap, mapAt, snakeCase } from "@quorumkit/schema";
import { matchesSelector } from "@quorumkit/components/internal/plan/label-selector.ts";
import { secretPaths } from "../configs/node-configs.ts";
import { getKeyContent, readConfigFile } from "../configs/pods.ts";
import type { Policy } from "../policy.ts";
import { at, containsUnknown, listAt, stringAt, stringMapAt, unknownValue, type Values } from "../resource.ts";
import {
  describeObject,
  eachKitObject,
  getClusterName,
  getPodTemplate,
  hasUnknownPodLabels,
  isKitObject,
  type KubernetesObject,
  listKubernetesObjects,
} from "./object.ts";

/** The volume types that restricted pod security allows. */
const allowedVolumeTypes = [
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
    "Every pod of a cluster must meet the restricted Pod Security Standard and have a read-only root filesystem: no root user, privileges, capabilities or host access.",
  severity: "error",
  each: eachKitObject((object) =>
    checkPod(getPodTemplate(object) ?? {}).map((problem) => `${describeObject(object)}: ${problem}`),
  ),
};

function checkPod(template: Values): string[] {
  const pod = at(template, "spec");
  const security = at(pod, "securityContext");
  const shared = ["hostNetwork", "hostPID", "hostIPC"].filter((name) => at(pod, name) === true);
  const volumes = listAt(pod, "volumes").flatMap((volume) =>
    isMap(volume)
      ? Object.keys(volume)
          .filter((key) => key !== "name" && !allowedVolumeTypes.includes(key) && volume[key] !== null)
          .map((key) => `volume ${String(volume["name"])} has type ${key}; use one of ${allowedVolumeTypes.join(", ")}`)
      : [],
  );
  const containers = ["initContainers", "containers", "ephemeralContainers"].flatMap((list) =>
    listAt(pod, list).flatMap((container) => checkContainer(container, security)),
  );
  return [...shared.map((name) => `spec.${name} is true; remove it`), ...volumes, ...containers];
}

function checkContainer(container: unknown, pod: unknown): string[] {
  const containerSecurity = at(container, "securityContext");
  const getEffective = (...path: string[]) => at(containerSecurity, ...path) ?? at(pod, ...path);
  const seccomp = getEffective("seccompProfile", "type");
  const dropped = listAt(containerSecurity, "capabilities", "drop");
  const added = listAt(containerSecurity, "capabilities", "add").filter(
    (name) => name !== "NET_BIND_SERVICE" && name !== unknownValue,
  );
  const hostPorts = listAt(container, "ports")
    .map((port) => at(port, "hostPort") ?? 0)
    .some((port) => port !== unknownValue && Number(port) > 0);
  const checks: [boolean, string][] = [
    [
      equalsOrUnknown(getEffective("runAsNonRoot"), true),
      "securityContext.runAsNonRoot is not true; set it to true on the pod or the container",
    ],
    [getEffective("runAsUser") !== 0, "securityContext.runAsUser is 0; use a non-root UID"],
    [
      equalsOrUnknown(at(containerSecurity, "allowPrivilegeEscalation"), false),
      "securityContext.allowPrivilegeEscalation is not false; set it to false",
    ],
    [at(containerSecurity, "privileged") !== true, "securityContext.privileged is true; remove it"],
    [
      equalsOrUnknown(at(containerSecurity, "readOnlyRootFilesystem"), true),
      "securityContext.readOnlyRootFilesystem is not true; set it to true, and mount an emptyDir for each writable path",
    ],
    [
      dropped.includes("ALL") ||
        dropped.includes(unknownValue) ||
        at(containerSecurity, "capabilities", "drop") === unknownValue,
      "securityContext.capabilities.drop does not include ALL; add it",
    ],
    [added.length === 0, `securityContext.capabilities.add includes ${added.join(", ")}; remove it`],
    [
      seccomp === "RuntimeDefault" || seccomp === "Localhost" || seccomp === unknownValue,
      "securityContext.seccompProfile.type is neither RuntimeDefault nor Localhost; set RuntimeDefault",
    ],
    [
      [undefined, "Default"].includes(stringAt(containerSecurity, "procMount")),
      "securityContext.procMount is not Default; remove it",
    ],
    [!hostPorts, "a port has a hostPort; use a Service"],
  ];
  const name = stringAt(container, "name") ?? "";
  return checks.filter(([passes]) => !passes).map(([, message]) => `container ${name}: ${message}`);
}

/** An unknown value passes, and is checked once it is known. */
function equalsOrUnknown(value: unknown, expected: boolean): boolean {
  return value === expected || value === unknownValue;
}

/** Shorter strings could occur elsewhere by chance. */
const minSecretLength = 8;

export const noSecretsInConfigMaps: Policy = {
  name: "no-secrets-in-config-maps",
  description:
    "A cluster's ConfigMaps must not contain a secret option, a private key, or a value from one of the stack's Secrets.",
  severity: "error",
  each: eachKitObject((object) => {
    const keys = object.kind === "ConfigMap" ? Object.keys(stringMapAt(object.manifest, "data")) : [];
    return keys.flatMap((key) => findExposedSecrets(object, key));
  }),
  all: (resources) => {
    const objects = listKubernetesObjects(resources);
    const configMaps = objects.filter((object) => object.kind === "ConfigMap" && isKitObject(object));
    const secrets = objects.filter(({ kind }) => kind === "Secret");
    const contents = secrets.flatMap((secret) => listSecretValues(secret).map((entry) => ({ ...entry, secret })));
    return configMaps.flatMap((object) =>
      Object.entries(stringMapAt(object.manifest, "data")).flatMap(([key, text]) =>
        contents
          .filter(({ value }) => text.includes(value))
          .map(({ secret, key: from }) => ({
            urn: object.resource.urn,
            message: `${describeObject(object)}, ${key} contains the value of ${describeObject(secret)}, ${from}; remove it and mount the Secret`,
          })),
      ),
    );
  },
};

/** Finds the secrets in a file that are recognizable by their format or option name. */
function findExposedSecrets(object: KubernetesObject, key: string): string[] {
  const text = getKeyContent(object, key) ?? "";
  const values = readConfigFile(key, text);
  const options = secretPaths.filter((path) => collectValuesAt(values, path).length > 0);
  return [
    ...(/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text) ? ["a private key"] : []),
    ...options.map((path) => `the secret option ${path.map(snakeCase).join(".")}`),
  ].map((secret) => `${describeObject(object)}, ${key} contains ${secret}; move it to a Secret that the pod mounts`);
}

/** Returns the values at a path. `[]` matches any list item and `*` any map key. */
function collectValuesAt(value: unknown, [name, ...rest]: readonly string[]): unknown[] {
  if (name === undefined) return value === undefined || value === null || value === "" ? [] : [value];
  if (name === "[]") return Array.isArray(value) ? value.flatMap((item) => collectValuesAt(item, rest)) : [];
  if (!isMap(value)) return [];
  return name === "*"
    ? Object.values(value).flatMap((item) => collectValuesAt(item, rest))
    : collectValuesAt(value[snakeCase(name)], rest);
}

/** Lists a Secret's sensitive values: secret options in config files, otherwise single-line strings. Certificates are public. */
function listSecretValues(secret: KubernetesObject): { key: string; value: string }[] {
  const keys = new Set(["data", "stringData"].flatMap((field) => Object.keys(mapAt(secret.manifest, field))));
  return [...keys].flatMap((key) => {
    const text = getKeyContent(secret, key)?.trim() ?? "";
    const values = readConfigFile(key, text);
    const found = values === undefined ? [text] : secretPaths.flatMap((path) => collectValuesAt(values, path));
    return found
      .filter((value) => typeof value === "string")
      .filter((value) => value.length >= minSecretLength && !value.includes("\n"))
      .map((value) => ({ key, value }));
  });
}

export const deniedByDefault: Policy = {
  name: "network-denied-by-default",
  description:
    "If a cluster has network policies, one of them must deny all ingress and egress for all of its pods by default.",
  severity: "error",
  all: (resources) => {
    const objects = listKubernetesObjects(resources).filter(isKitObject);
    const policies = objects.filter(({ kind }) => kind === "NetworkPolicy");
    const guarded = new Set(policies.map(getClusterKey));
    return objects
      .filter((object) => guarded.has(getClusterKey(object)) && getPodTemplate(object) !== undefined)
      .filter((object) => !hasUnknownPodLabels(object))
      .filter((object) => !policies.some((policy) => isDefaultDenyFor(policy, object)))
      .map((object) => ({
        urn: object.resource.urn,
        message: `no default-deny NetworkPolicy of ${getClusterName(object) ?? "the cluster"} selects the pods of ${describeObject(object)}; add one that selects them, with policyTypes Ingress and Egress and no rules`,
      }));
  },
};

function getClusterKey(object: KubernetesObject): string {
  return `${object.namespace}/${getClusterName(object) ?? ""}`;
}

function isDefaultDenyFor(policy: KubernetesObject, workload: KubernetesObject): boolean {
  const spec = at(policy.manifest, "spec");
  const types = listAt(spec, "policyTypes");
  const labels = stringMapAt(getPodTemplate(workload), "metadata", "labels");
  if (listAt(spec, "ingress").length > 0 || listAt(spec, "egress").length > 0) return false;
  if (containsUnknown(spec)) return true;
  return (
    policy.namespace === workload.namespace &&
    types.includes("Ingress") &&
    types.includes("Egress") &&
    matchesSelector(mapAt(spec, "podSelector"), labels)
  );
}
