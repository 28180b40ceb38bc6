/** Parses a config file: YAML or JSON, either standalone or inside a Kubernetes ConfigMap. */
import { isMap } from "../kit/maps.ts";
import { valueAt } from "../kit/problems.ts";
import { duplicateKey, readDocuments } from "../kit/read-yaml.ts";
import type { ImportNote, ImportProblem } from "./types.ts";

export interface FileContent {
  /** Undefined if there are problems. */
  config: Record<string, unknown> | undefined;
  /** The replica count of a StatefulSet in the same manifest. */
  replicas?: unknown;
  problems: ImportProblem[];
  notes: ImportNote[];
}

/** Deployment files that contain no node config, with a key that identifies them. */
const deploymentFiles: readonly { kind: string; key: string }[] = [
  { kind: "a Docker Compose file", key: "services" },
  { kind: "a Prometheus config", key: "scrape_configs" },
  { kind: "a file of alert rules", key: "groups" },
  { kind: "a Grafana dashboard", key: "dashboard" },
  { kind: "a set of Kubernetes probes", key: "livenessProbe" },
  { kind: "a set of Kubernetes probes", key: "readinessProbe" },
];

/** Duplicate keys are errors. */
export function readFile(text: string): FileContent {
  const { documents, syntaxErrors } = readDocuments(text);
  const problems = syntaxErrors.map(({ line, column, message }): ImportProblem => ({
    severity: "error",
    path: "",
    message: `line ${line}, column ${column}: ${message}`,
    want: "valid YAML or JSON without duplicate keys",
    rule: message === duplicateKey ? "duplicate-key" : "syntax",
  }));
  if (problems.length > 0) return { config: undefined, problems, notes: [] };
  return readValues(documents.map(({ value }) => value).filter((value) => value !== null));
}

function readValues(values: readonly unknown[]): FileContent {
  const [first, ...others] = values;
  if (first === undefined) return fail("the file is empty", "a config file");
  if (values.some(isKubernetesObject)) return readManifest(values);
  if (others.length > 0) return fail(`the file contains ${values.length} documents`, "one config per file");
  if (!isMap(first)) return fail("the top level of the file is not a map", "a map of options, in YAML or JSON");
  const deployment = deploymentFiles.find(({ key }) => Object.hasOwn(first, key));
  return deployment === undefined ? { config: first, problems: [], notes: [] } : rejectDeploymentFile(deployment.kind);
}

/** A ConfigMap contains the config as a string under a file name. */
function readManifest(objects: readonly unknown[]): FileContent {
  const files = objects.filter((object) => valueAt(object, ["kind"]) === "ConfigMap").flatMap(configFiles);
  const [file, second] = files;
  if (file === undefined) return rejectDeploymentFile(`a Kubernetes manifest (${objects.map(getKind).join(", ")})`);
  if (second !== undefined)
    return fail("the manifest contains more than one config file", "one ConfigMap with one config");
  const inner = readFile(file.text);
  const notes = objects.map((object): ImportNote => {
    const isSource = object === file.object;
    return {
      kind: isSource ? "renamed" : "dropped",
      from: describe(object),
      reason: isSource
        ? `the config was read from its key ${file.name}`
        : "quorumkit generates Kubernetes objects from the spec",
      ruling: "import.deployment-files",
    };
  });
  const replicas = objects
    .filter((object) => getKind(object) === "StatefulSet")
    .map((set) => valueAt(set, ["spec", "replicas"]));
  const known = replicas.length === 1 && replicas[0] !== undefined ? { replicas: replicas[0] } : {};
  return { ...inner, ...known, notes: [...notes, ...inner.notes] };
}

function configFiles(object: unknown): { object: unknown; name: string; text: string }[] {
  const data = valueAt(object, ["data"]);
  return isMap(data)
    ? Object.entries(data).flatMap(([name, text]) =>
        /\.(?:ya?ml|json)$/.test(name) && typeof text === "string" ? [{ object, name, text }] : [],
      )
    : [];
}

function rejectDeploymentFile(kind: string): FileContent {
  const message = `the file is ${kind}, not a node config; quorumkit generates its equivalent from the spec`;
  return fail(message, "an OllamaMax, Coordinator, Grape or MAIF config file, or a ConfigMap that contains one", {
    rule: "deployment-file",
    ruling: "import.deployment-files",
  });
}

function fail(
  message: string,
  want: string,
  cause: { rule: string; ruling?: string } = { rule: "format" },
): FileContent {
  return { config: undefined, problems: [{ severity: "error", path: "", message, want, ...cause }], notes: [] };
}

function getKind(object: unknown): string {
  const kind = valueAt(object, ["kind"]);
  return typeof kind === "string" ? kind : "an object without a kind";
}

function describe(object: unknown): string {
  const name = valueAt(object, ["metadata", "name"]);
  return typeof name === "string" ? `${getKind(object)} ${name}` : getKind(object);
}

function isKubernetesObject(value: unknown): boolean {
  return isMap(value) && Object.hasOwn(value, "apiVersion") && Object.hasOwn(value, "kind");
}
