/**
 * Finds node configs on Kubernetes as pods read them: the container's `--config` files, each from the volume mounted at its
 * path. This works regardless of what created the objects or how they are named. Pure.
 */
import { isMap, layer, listOptions, mapAt, nodeConfigSchema, readLocated } from "@quorumkit/schema";
import {
  getContainers,
  isKitObject,
  getPodTemplate,
  getReplicas,
  describeObject,
  type KubernetesObject,
} from "../kubernetes/object.ts";
import { listAt, stringAt, stringMapAt, type Values } from "../resource.ts";
import type { Finding } from "../policy.ts";
import { type ConfigPart, type DiscoveredConfig, secretOptions, withoutUnknown } from "./node-configs.ts";

export interface PodConfigs {
  configs: DiscoveredConfig[];
  invalidFiles: Finding[];
  /** The objects that a pod reads its config from. */
  read: ReadonlySet<KubernetesObject>;
}

/** The origin of a path in a container. */
type FileSource = { object: KubernetesObject; key: string } | { unreadable: "secret" | "other" };

/** A container, with everything that is needed to resolve its files. */
interface ContainerScope {
  container: Values;
  template: Values;
  workload: KubernetesObject;
  objects: readonly KubernetesObject[];
}

export function findPodConfigs(objects: readonly KubernetesObject[]): PodConfigs {
  const configs: DiscoveredConfig[] = [];
  const invalidFiles = new Map<string, Finding>();
  const read = new Set<KubernetesObject>();
  for (const workload of objects) {
    const template = getPodTemplate(workload);
    if (template === undefined) continue;
    for (const container of getContainers(template)) {
      const files = getConfigArguments(workload, container);
      if (files.length === 0) continue;
      const scope = { container, template, workload, objects };
      for (const pod of listPodNames(scope, files)) {
        const sources = files.map((file) => resolveFileSource(scope, expandVariables(file, container, pod)));
        for (const source of sources) if ("object" in source) read.add(source.object);
        const config = mergeConfigFiles(scope, pod ?? describeObject(workload), sources, invalidFiles);
        if (config !== undefined) configs.push(config);
      }
    }
  }
  return { configs, invalidFiles: [...invalidFiles.values()], read };
}

/** Returns the config files that a container starts a node with; empty if it runs something else. */
function getConfigArguments(workload: KubernetesObject, container: Values): string[] {
  const words = [...listAt(container, "command"), ...listAt(container, "args")].filter(
    (word): word is string => typeof word === "string",
  );
  const image = stringAt(container, "image") ?? "";
  const runsNode =
    isKitObject(workload) || image.includes("quorumkit") || words.some((word) => word.includes("quorumkit-node"));
  if (!runsNode || !words.includes("start")) return [];
  return words.flatMap((word, index) => {
    if (word.startsWith("--config=")) return [word.slice("--config=".length)];
    const next = words[index + 1];
    return word === "--config" && next !== undefined ? [next] : [];
  });
}

/** Returns the pod names. Undefined represents pods that all read the same files. */
function listPodNames(scope: ContainerScope, files: readonly string[]): (string | undefined)[] {
  const { workload, container } = scope;
  const { kind, name, manifest } = workload;
  if (kind === "Pod") return [name];
  const varying = files.filter((file) => expandVariables(file, container, "") !== file);
  if (kind !== "StatefulSet" || name === undefined || varying.length === 0) return [undefined];
  const { start = 0 } = mapAt(manifest, "spec", "ordinals");
  const first = typeof start === "number" ? start : 0;
  const named = Array.from({ length: getReplicas(workload) ?? 0 }, (_, index) => `${name}-${first + index}`);
  // With autoscaling, there may be as many pods as there are files.
  const podsWithFiles = varying.flatMap((file) => {
    const source = resolveFileSource(scope, expandVariables(file, container, "*"));
    if (!("object" in source)) return [];
    const [before = "", after = ""] = source.key.split("*");
    return Object.keys(mapAt(source.object.manifest, "data"))
      .filter((key) => key.startsWith(before) && key.endsWith(after))
      .map((key) => key.slice(before.length, key.length - after.length))
      .filter((pod) => pod.startsWith(`${name}-`) && /^\d+$/.test(pod.slice(name.length + 1)));
  });
  return [...new Set([...named, ...podsWithFiles])];
}

/** Expands `$(VAR)` references to the pod's name or the variable's literal value. */
function expandVariables(file: string, container: Values, pod: string | undefined): string {
  return file.replace(/\$\(([A-Za-z_][A-Za-z0-9_]*)\)/g, (reference, variable: string) => {
    const entry = listAt(container, "env").find((candidate) => stringAt(candidate, "name") === variable);
    const isName = stringAt(entry, "valueFrom", "fieldRef", "fieldPath") === "metadata.name";
    return (isName ? pod : stringAt(entry, "value")) ?? reference;
  });
}

function resolveFileSource({ container, template, workload, objects }: ContainerScope, file: string): FileSource {
  const mounts = listAt(container, "volumeMounts").filter((mount) => isInDirectory(stringAt(mount, "mountPath"), file));
  const depth = (mount: unknown) => (stringAt(mount, "mountPath") ?? "").length;
  const [mount] = mounts.sort((one, other) => depth(other) - depth(one));
  const volume = listAt(template, "spec", "volumes").find(
    (candidate) => stringAt(candidate, "name") === stringAt(mount, "name"),
  );
  const rest = file.slice(depth(mount)).replace(/^\/+/, "");
  const path = [stringAt(mount, "subPath"), rest].filter((part) => part !== undefined && part !== "").join("/");
  const projected = listAt(volume, "projected", "sources");
  const candidates = (projected.length > 0 ? projected : [volume]).map((entry) => resolveVolumeSource(entry, path));
  const match = candidates.find((candidate) => candidate !== undefined);
  if (match === undefined) return { unreadable: "other" };
  const { kind, name, key } = match;
  const object = objects.find(
    (candidate) => candidate.kind === kind && candidate.name === name && candidate.namespace === workload.namespace,
  );
  const unreadable = kind === "Secret" ? "secret" : "other";
  if (object === undefined) return { unreadable };
  const hasKey = key in stringMapAt(object.manifest, "data") || key in stringMapAt(object.manifest, "stringData");
  // A name with `*` matches all keys of that form.
  return hasKey || key.includes("*") ? { object, key } : { unreadable };
}

function isInDirectory(directory: string | undefined, file: string): boolean {
  return directory !== undefined && (file === directory || file.startsWith(`${directory.replace(/\/+$/, "")}/`));
}

/** Returns the object and key that a volume source provides for a path in the volume. */
function resolveVolumeSource(
  entry: unknown,
  path: string,
): { kind: string; name: string | undefined; key: string } | undefined {
  if (!isMap(entry) || !("secret" in entry || "configMap" in entry)) return undefined;
  const isSecret = "secret" in entry;
  const source = mapAt(entry, isSecret ? "secret" : "configMap");
  const items = listAt(source, "items");
  const item = items.find((candidate) => stringAt(candidate, "path") === path);
  const key = items.length === 0 ? path : stringAt(item, "key");
  if (key === undefined) return undefined;
  const name = stringAt(source, "name") ?? stringAt(source, "secretName");
  return { kind: isSecret ? "Secret" : "ConfigMap", name, key };
}

/** Returns the decoded content of a key. */
export function getKeyContent({ manifest, kind }: KubernetesObject, key: string): string | undefined {
  const plaintext = stringMapAt(manifest, kind === "Secret" ? "stringData" : "data")[key];
  if (plaintext !== undefined || kind !== "Secret") return plaintext;
  const encoded = stringMapAt(manifest, "data")[key];
  return encoded === undefined ? undefined : Buffer.from(encoded, "base64").toString("utf8");
}

/** Merges the files. Returns undefined if a file that is not from a Secret is unavailable. */
function mergeConfigFiles(
  { workload, container }: ContainerScope,
  node: string,
  sources: readonly FileSource[],
  invalidFiles: Map<string, Finding>,
): DiscoveredConfig | undefined {
  const parts: ConfigPart[] = [];
  const unreadable: string[] = listOptionsSetByEnv(container);
  for (const source of sources) {
    if ("unreadable" in source) {
      if (source.unreadable === "other") return undefined;
      unreadable.push(...secretOptions);
      continue;
    }
    const { object, key } = source;
    const title = describeObject(object);
    const values = readConfigText(getKeyContent(object, key) ?? "");
    if (values === undefined) {
      const message = `${title}, ${key} is not a YAML map, so a node cannot start with it; write options as KEY: VALUE`;
      invalidFiles.set(`${object.resource.urn} ${key}`, { urn: object.resource.urn, message });
      return undefined;
    }
    parts.push({ urn: object.resource.urn, title, file: key, values });
  }
  const { wire, unknown } = withoutUnknown(parts.reduce<Values>((below, { values }) => layer(below, values), {}));
  const cluster = `${workload.namespace}/${stringAt(wire, "cluster", "name") ?? workload.labels["app.kubernetes.io/instance"] ?? ""}`;
  return { node, cluster, parts, wire, unknown: [...new Set([...unknown, ...unreadable])] };
}

/** Parses a file if its name marks it as YAML or JSON. */
export function readConfigFile(name: string, text: string): Values | undefined {
  return /\.(?:ya?ml|json)$/.test(name) ? readConfigText(text) : undefined;
}

const parseCache = new Map<string, Values | undefined>();

/** Parses a config file, or returns undefined if it is invalid. An empty file has no options. Cached across policies. */
function readConfigText(text: string): Values | undefined {
  if (!parseCache.has(text)) parseCache.set(text, parseConfig(text));
  return parseCache.get(text);
}

function parseConfig(text: string): Values | undefined {
  const { value, syntaxErrors } = readLocated(text);
  if (syntaxErrors.length > 0) return undefined;
  return value === null ? {} : isMap(value) ? value : undefined;
}

const optionsByVariable = listOptions(nodeConfigSchema).flatMap(({ path, details }) =>
  (details.env ?? []).map((variable) => ({ variable, path: path.join(".") })),
);

/** Lists the options set by the container's environment. They override files, and their values may come from a Secret. */
function listOptionsSetByEnv(container: Values): string[] {
  const variables = listAt(container, "env").map((entry) => stringAt(entry, "name"));
  return optionsByVariable.filter(({ variable }) => variables.includes(variable)).map(({ path }) => path);
}
