/**
 * Node configs on Kubernetes, as pods read them: the files that a container is started with (`--config`), each from the
 * volume that is mounted there. So they are found whoever made the objects, and whatever those are named. Pure.
 */
import { isMap, layer, listOptions, mapAt, nodeConfigSchema, readLocated } from "@quorumkit/schema";
import {
  containersOf,
  isOurs,
  podTemplateOf,
  replicasOf,
  titleOf,
  type KubernetesObject,
} from "../kubernetes/object.ts";
import { listAt, textAt, textsAt, type Values } from "../resource.ts";
import { type ConfigPart, type FoundConfig, secretOptions, withoutUnknown } from "./found.ts";

/** A file that can't be read as a config. */
export interface BadFile {
  urn: string;
  message: string;
}

/** Configs of pods, and the files that are none. */
interface PodConfigs {
  configs: FoundConfig[];
  bad: BadFile[];
  /** Objects that a pod's config comes from. */
  read: ReadonlySet<KubernetesObject>;
}

/** What a path in a container leads to. */
type Source = { object: KubernetesObject; key: string } | { unseen: "secret" | "other" };

/** Finds the configs of all pods among objects. */
export function podConfigsOf(objects: readonly KubernetesObject[]): PodConfigs {
  const configs: FoundConfig[] = [];
  const bad = new Map<string, BadFile>();
  const read = new Set<KubernetesObject>();
  for (const workload of objects) {
    const template = podTemplateOf(workload);
    if (template === undefined) continue;
    for (const container of containersOf(template)) {
      const files = configArguments(workload, container);
      if (files.length === 0) continue;
      for (const pod of podsOf(workload, container, template, files, objects)) {
        const sources = files.map((file) =>
          sourceOf(expand(file, container, pod), container, template, workload, objects),
        );
        for (const source of sources) if ("object" in source) read.add(source.object);
        const config = configOf(workload, pod ?? titleOf(workload), container, sources, bad);
        if (config !== undefined) configs.push(config);
      }
    }
  }
  return { configs, bad: [...bad.values()], read };
}

/** The files that a container starts a node with; none where it starts something else. */
function configArguments(workload: KubernetesObject, container: Values): string[] {
  const words = [...listAt(container, "command"), ...listAt(container, "args")].filter(
    (word): word is string => typeof word === "string",
  );
  const image = textAt(container, "image") ?? "";
  const ours = isOurs(workload) || image.includes("quorumkit") || words.some((word) => word.includes("quorumkit-node"));
  if (!ours || !words.includes("start")) return [];
  return words.flatMap((word, index) => {
    if (word.startsWith("--config=")) return [word.slice("--config=".length)];
    const next = words[index + 1];
    return word === "--config" && next !== undefined ? [next] : [];
  });
}

/** Names of the pods; undefined stands for pods that all read the same. */
function podsOf(
  workload: KubernetesObject,
  container: Values,
  template: Values,
  files: readonly string[],
  objects: readonly KubernetesObject[],
): (string | undefined)[] {
  const { kind, name, manifest } = workload;
  if (kind === "Pod") return [name];
  const varying = files.filter((file) => expand(file, container, "") !== file);
  if (kind !== "StatefulSet" || name === undefined || varying.length === 0) return [undefined];
  const { start = 0 } = mapAt(manifest, "spec", "ordinals");
  const first = typeof start === "number" ? start : 0;
  const named = Array.from({ length: replicasOf(workload) ?? 0 }, (_, index) => `${name}-${first + index}`);
  // Where they are scaled by load there may be as many as there are files.
  const filed = varying.flatMap((file) => {
    const source = sourceOf(expand(file, container, "*"), container, template, workload, objects);
    if (!("object" in source)) return [];
    const [before = "", after = ""] = source.key.split("*");
    return Object.keys(mapAt(source.object.manifest, "data"))
      .filter((key) => key.startsWith(before) && key.endsWith(after))
      .map((key) => key.slice(before.length, key.length - after.length))
      .filter((pod) => pod.startsWith(`${name}-`) && /^\d+$/.test(pod.slice(name.length + 1)));
  });
  return [...new Set([...named, ...filed])];
}

/** Puts the pod's name in the place of a variable that holds it, and what others hold in theirs. */
function expand(file: string, container: Values, pod: string | undefined): string {
  return file.replace(/\$\(([A-Za-z_][A-Za-z0-9_]*)\)/g, (reference, variable: string) => {
    const entry = listAt(container, "env").find((candidate) => textAt(candidate, "name") === variable);
    const isName = textAt(entry, "valueFrom", "fieldRef", "fieldPath") === "metadata.name";
    return (isName ? pod : textAt(entry, "value")) ?? reference;
  });
}

/** Where a file of a container comes from. */
function sourceOf(
  file: string,
  container: Values,
  template: Values,
  workload: KubernetesObject,
  objects: readonly KubernetesObject[],
): Source {
  const mounts = listAt(container, "volumeMounts").filter((mount) => within(textAt(mount, "mountPath"), file));
  const depth = (mount: unknown) => (textAt(mount, "mountPath") ?? "").length;
  const [mount] = mounts.sort((one, other) => depth(other) - depth(one));
  const volume = listAt(template, "spec", "volumes").find(
    (candidate) => textAt(candidate, "name") === textAt(mount, "name"),
  );
  const rest = file.slice(depth(mount)).replace(/^\/+/, "");
  const path = [textAt(mount, "subPath"), rest].filter((part) => part !== undefined && part !== "").join("/");
  const projected = listAt(volume, "projected", "sources");
  const candidates = (projected.length > 0 ? projected : [volume]).map((entry) => candidateOf(entry, path));
  const fitting = candidates.find((candidate) => candidate !== undefined);
  if (fitting === undefined) return { unseen: "other" };
  const { kind, name, key } = fitting;
  const object = objects.find(
    (candidate) => candidate.kind === kind && candidate.name === name && candidate.namespace === workload.namespace,
  );
  const holds =
    object !== undefined && (key in textsAt(object.manifest, "data") || key in textsAt(object.manifest, "stringData"));
  // A name with a star asks for all keys of that form.
  return holds || (object !== undefined && key.includes("*"))
    ? { object, key }
    : { unseen: kind === "Secret" ? "secret" : "other" };
}

function within(directory: string | undefined, file: string): boolean {
  return directory !== undefined && (file === directory || file.startsWith(`${directory.replace(/\/+$/, "")}/`));
}

/** The object and the key that a source of a volume has for a path in it. */
function candidateOf(
  entry: unknown,
  path: string,
): { kind: string; name: string | undefined; key: string } | undefined {
  const configMap = mapAt(entry, "configMap");
  const secret = mapAt(entry, "secret");
  const isSecret = isMap(entry) && "secret" in entry;
  if (!isSecret && !(isMap(entry) && "configMap" in entry)) return undefined;
  const source = isSecret ? secret : configMap;
  const items = listAt(source, "items");
  const key =
    items.length === 0
      ? path
      : textAt(
          items.find((item) => textAt(item, "path") === path),
          "key",
        );
  if (key === undefined) return undefined;
  const name = textAt(source, "name") ?? textAt(source, "secretName");
  return { kind: isSecret ? "Secret" : "ConfigMap", name, key };
}

/** The text of a key. */
export function contentOf({ manifest, kind }: KubernetesObject, key: string): string | undefined {
  const open = textsAt(manifest, kind === "Secret" ? "stringData" : "data")[key];
  if (open !== undefined || kind !== "Secret") return open;
  const encoded = textsAt(manifest, "data")[key];
  return encoded === undefined ? undefined : Buffer.from(encoded, "base64").toString("utf8");
}

/** Lays the files over each other. Without one that isn't a Secret nothing can be said. */
function configOf(
  workload: KubernetesObject,
  node: string,
  container: Values,
  sources: readonly Source[],
  bad: Map<string, BadFile>,
): FoundConfig | undefined {
  const parts: ConfigPart[] = [];
  const unseen: string[] = [...setByEnvironment(container)];
  for (const source of sources) {
    if ("unseen" in source) {
      if (source.unseen === "other") return undefined;
      unseen.push(...secretOptions);
      continue;
    }
    const { object, key } = source;
    const title = titleOf(object);
    const values = readConfigText(contentOf(object, key) ?? "");
    if (values === undefined) {
      const message = `${title}, ${key} is no map in YAML, and no node starts with it; write options as KEY: VALUE`;
      bad.set(`${object.resource.urn} ${key}`, { urn: object.resource.urn, message });
      return undefined;
    }
    parts.push({ urn: object.resource.urn, title, file: key, values });
  }
  const { wire, unknown } = withoutUnknown(parts.reduce<Values>((below, { values }) => layer(below, values), {}));
  const cluster = `${workload.namespace}/${textAt(wire, "cluster", "name") ?? workload.labels["app.kubernetes.io/instance"] ?? ""}`;
  return { node, cluster, parts, wire, unknown: [...new Set([...unknown, ...unseen])] };
}

const texts = new Map<string, Values | undefined>();

/** The text of a config file; undefined where it is none. An empty file has no options. Every policy asks again. */
export function readConfigText(text: string): Values | undefined {
  if (!texts.has(text)) texts.set(text, parseConfig(text));
  return texts.get(text);
}

function parseConfig(text: string): Values | undefined {
  const { value, syntaxErrors } = readLocated(text);
  if (syntaxErrors.length > 0) return undefined;
  return value === null ? {} : isMap(value) ? value : undefined;
}

const byVariable = listOptions(nodeConfigSchema).flatMap(({ path, details }) =>
  (details.env ?? []).map((variable) => ({ variable, path: path.join(".") })),
);

/** Options that variables of the container set: they win over files, and what they hold may be in a Secret. */
function setByEnvironment(container: Values): string[] {
  const variables = listAt(container, "env").map((entry) => textAt(entry, "name"));
  return byVariable.filter(({ variable }) => variables.includes(variable)).map(({ path }) => path);
}
