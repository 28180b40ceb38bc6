/** Locates a Pulumi project's stack files, and detects the tools that its stacks need. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, extname, join, resolve } from "node:path";
import { Problem } from "./problem.mjs";
import { engineTools } from "./workloads/index.mjs";

/** @typedef {import("./provide.mjs").Need} Need */

const projectFiles = ["Pulumi.yaml", "Pulumi.yml", "Pulumi.json"];

/**
 * @param {string} directory
 * @returns {string | undefined}
 */
function findProjectFile(directory) {
  return projectFiles.map((name) => join(directory, name)).find((file) => existsSync(file));
}

/**
 * @param {string} from
 * @returns {string | undefined} the directory of the nearest enclosing project
 */
export function findProject(from) {
  const directory = resolve(from);
  if (findProjectFile(directory)) return directory;
  return dirname(directory) === directory ? undefined : findProject(dirname(directory));
}

/**
 * @param {string} stack
 * @param {string} project its directory
 * @returns {string} the stack's file
 */
export function stackFile(stack, project) {
  const file = findProjectFile(project) ?? join(project, "Pulumi.yaml");
  const configDir = /^\s*"?stackConfigDir"?:\s*(["']?)(.+?)\1\s*,?\s*(#.*)?$/m.exec(readFileSync(file, "utf8"))?.[2];
  return resolve(project, configDir ?? "", `Pulumi.${stack.split("/").at(-1)}${extname(file)}`);
}

/**
 * Throws if this stack has no file but other stacks do.
 * @param {string} stack
 * @param {string} project its directory
 */
export function checkStackFile(stack, project) {
  const file = stackFile(stack, project);
  if (existsSync(file)) return;
  const folder = dirname(file);
  const names = existsSync(folder)
    ? readdirSync(folder).flatMap((name) => /^Pulumi\.(.+)\.(?:ya?ml|json)$/.exec(name)?.[1] ?? [])
    : [];
  // A program that defines everything in code has no stack files.
  if (names.length === 0) return;
  throw new Problem(`Selecting stack "${stack}"`, `${file} does not exist`, [
    `choose one of these with --stack: ${names.join(", ")}`,
    "create that file, using the others in its directory as examples",
  ]);
}

/**
 * Guesses the required tools from the source of a stack or program: the Docker or Kubernetes plugin for those targets, and
 * etcd for a local cluster. A false positive costs a download or a build, and Pulumi downloads a missed plugin itself.
 * @param {string} text
 * @returns {Need[]}
 */
export function detectNeeds(text) {
  const mentions = (/** @type {string} */ values, /** @type {string} */ classes) =>
    new RegExp(
      `(?<!(?:name|namespace|context)["']?):\\s*["']?(${values})["']?\\s*([,}].*|#.*)?$|\\b(${classes})\\b`,
      "m",
    ).test(text);
  return [
    ...(mentions("container|compose|docker", "ComposeCluster") ? ["docker"] : []),
    ...(mentions("kubernetes", "KubernetesCluster") ? ["kubernetes"] : []),
    ...(mentions("local-cluster|etcd", "LocalCluster") ? ["etcd"] : []),
    // On container targets an engine comes with its image.
    ...(mentions("local-cluster|single-node|process", "LocalCluster|SingleNode") ? engineTools : [])
      .filter(({ requestedBy }) => requestedBy && mentions(requestedBy.value, requestedBy.identifier))
      .map(({ name }) => name),
  ];
}

/**
 * Returns the source that defines a stack's clusters: the stack file and its referenced spec, or else the program.
 * @param {string} stack
 * @param {string} project its directory
 * @returns {string}
 */
export function readStackSource(stack, project) {
  const file = stackFile(stack, project);
  const text = existsSync(file) ? readFileSync(file, "utf8") : "";
  const [, name] = /^\s*["']?quorumkit:spec["']?:\s*["']?([^"'#\r\n]*[^"'#\s])/m.exec(text) ?? [];
  const shared = name === undefined ? undefined : resolve(dirname(file), name);
  if (shared !== undefined && statSync(shared, { throwIfNoEntry: false })?.isFile())
    return `${text}\n${readFileSync(shared, "utf8")}`;
  return /^\s*["']?quorumkit:cluster\b/m.test(text) ? text : readProgramSources(project);
}

/**
 * @param {string | undefined} stack
 * @param {string} project its directory
 * @returns {Need[]}
 */
export function getStackNeeds(stack, project) {
  return stack ? detectNeeds(readStackSource(stack, project)) : [];
}

/**
 * @param {string} directory
 * @returns {string} all sources under it, excluding node_modules
 */
function readProgramSources(directory) {
  return readdirSync(directory, { withFileTypes: true })
    .map((entry) => {
      const path = join(directory, entry.name);
      const isSource = entry.isFile() && [".ts", ".mts", ".js", ".mjs"].includes(extname(entry.name));
      try {
        if (entry.isDirectory()) return /^(\.|node_modules$)/.test(entry.name) ? "" : readProgramSources(path);
        return isSource || projectFiles.includes(entry.name) ? readFileSync(path, "utf8") : "";
      } catch {
        // Unreadable, for example a database directory that a different user owns.
        return "";
      }
    })
    .join("\n");
}
