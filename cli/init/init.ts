/** `quorumkit init`: creates a project with one stack in the user's directory. Preserves existing content. */
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { isMap, shellQuote, type SystemName } from "@quorumkit/schema";
import { readTextFile } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import { version } from "@quorumkit/schema/internal/version.ts";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { docsPath } from "../docs.ts";
import { block, type CliContext } from "../options.ts";
import { compilerOptions, type ProjectPlan, readme, stackFiles, type Target, getTargetTitle } from "./templates.ts";

type Dependencies = Record<string, string>;

/** The fields of package.json that this command reads. */
export interface Manifest {
  name?: string;
  dependencies?: Dependencies;
  devDependencies?: Dependencies;
  allowScripts?: Record<string, boolean>;
  [field: string]: unknown;
}

const devDependencies: Dependencies = { "@types/node": "^24.0.0", node: "^24.22.1", typescript: "^6.0.0" };

/** The project's dependencies. npm would confuse a project with a dependency of the same name. */
const reservedNames = ["quorumkit", "typescript", "node"];

/** Adds the missing dependencies to the manifest and lists them. Preserves existing entries. */
function completeManifest(
  manifest: Manifest | undefined,
  name: string,
  quorumkit: string,
): { manifest: Manifest; added: string[] } {
  const before = manifest ?? { name, version: "0.0.0", private: true };
  const known = { ...before.dependencies, ...before.devDependencies };
  const missing = (wanted: Dependencies) =>
    Object.fromEntries(Object.entries(wanted).filter(([dependency]) => known[dependency] === undefined));
  // Otherwise npm would choose version 5 of the Docker provider, with which no test has deployed.
  const needed = missing({ "@pulumi/docker": "^4.11.2", "@pulumi/pulumi": "^3.200.0", quorumkit });
  const neededDev = missing(devDependencies);
  const added = [...Object.keys(needed), ...Object.keys(neededDev)];
  if (added.length === 0) return { manifest: before, added };
  // Newer npm versions run the script that installs Node.js only if it is explicitly allowed.
  const allowScripts = { node: true, ...before.allowScripts };
  return {
    manifest: {
      ...before,
      dependencies: sorted({ ...before.dependencies, ...needed }),
      devDependencies: sorted({ ...before.devDependencies, ...neededDev }),
      allowScripts,
    },
    added,
  };
}

function sorted(dependencies: Dependencies): Dependencies {
  return Object.fromEntries(Object.entries(dependencies).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Returns the quorumkit dependency spec for a project in `directory`. Reuses the spec of the project that this program is
 * installed in if it is a file or URL; otherwise returns the version.
 */
export function getQuorumkitSpec(directory: string, from = import.meta.dirname): string {
  // pnpm nests packages deeper, under node_modules/.pnpm.
  const project = /^(.*?)[/\\]node_modules[/\\](?:.*[/\\])?quorumkit(?:[/\\]|$)/.exec(from)?.[1];
  const file = project === undefined ? "" : join(project, "package.json");
  if (project === undefined || !existsSync(file)) return version;
  const { dependencies, devDependencies: dev } = JSON.parse(readFileSync(file, "utf8")) as Manifest;
  const spec = dependencies?.["quorumkit"] ?? dev?.["quorumkit"];
  if (spec === undefined) return version;
  const path = /^file:(.*)$/.exec(spec)?.[1];
  if (path === undefined) return /^[~^]?\d/.test(spec) ? version : spec;
  return isAbsolute(path) ? spec : `file:${relative(directory, resolve(dirname(file), path))}`;
}

/** Letters that Unicode normalization does not reduce to ASCII. */
const transliterations: Readonly<Record<string, string>> = {
  ß: "ss",
  æ: "ae",
  œ: "oe",
  ø: "o",
  ł: "l",
  đ: "d",
  ı: "i",
  þ: "th",
};

/** Longer names leave no space for the suffixes that Kubernetes adds. */
const maxNameLength = 32;

/**
 * Derives a name that is valid for an npm package, a Pulumi project, a cluster and its nodes: `Köln Orders 2.0` becomes
 * `koln-orders-2-0`. Avoids the `reserved` names, which would confuse npm.
 */
export function toProjectName(directory: string, reserved: readonly string[] = []): string {
  const plain = directory
    .toLowerCase()
    .replace(/[^\0-\x7f]/g, (letter) => transliterations[letter] ?? letter)
    .normalize("NFKD")
    .replace(/\p{Mark}/gu, "")
    .replace(/[^a-z0-9]+/g, "-")
    .slice(0, maxNameLength)
    .replace(/^-+|-+$/g, "");
  // Some DNS names must not start with a digit.
  const name = /^[a-z]/.test(plain) ? plain : `cluster-${plain}`.slice(0, maxNameLength);
  return reserved.includes(name) ? `${name}-cluster` : name.replace(/-+$/, "");
}

export interface InitOptions {
  target: Target;
  system: SystemName;
  json: boolean;
}

/** The result of a run, as printed by `--json`. */
interface InitReport extends ProjectPlan {
  directory: string;
  written: string[];
  /** Existing files that were extended. */
  completed: string[];
  /** Existing files that were left unchanged. */
  kept: string[];
  /** Shell commands to run next. */
  next: string[];
}

export function initCommand(directory: string, options: InitOptions, context: CliContext): void {
  const report = init(resolve(context.directory, directory), options, context.directory);
  context.print(options.json ? `${JSON.stringify(report, null, 2)}\n` : formatReport(report, context));
}

/** Reads and validates everything before it writes the first file. */
function init(directory: string, { target, system }: InitOptions, from: string): InitReport {
  const plan = { name: toProjectName(basename(directory), reservedNames), system, target };
  const stack = stackFiles(plan);
  requireNoStack(directory, Object.keys(stack));
  const exists = (name: string) => existsSync(join(directory, name));
  // The new content of each file, or undefined if it is kept as it is.
  const planned = Object.entries<string | undefined>({
    "package.json": planManifestUpdate(join(directory, "package.json"), plan.name),
    ".gitignore": planGitignoreUpdate(join(directory, ".gitignore")),
    ...stack,
    "tsconfig.json": exists("tsconfig.json") ? undefined : compilerOptions,
    "README.md": exists("README.md") ? undefined : readme(plan),
  });
  const files = Object.fromEntries(planned.flatMap(([name, text]) => (text === undefined ? [] : [[name, text]])));

  mkdirSync(directory, { recursive: true });
  const completed = Object.keys(files).filter(exists);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return {
    directory,
    ...plan,
    written: Object.keys(files).filter((name) => !completed.includes(name)),
    completed,
    kept: planned.map(([name]) => name).filter((name) => !(name in files)),
    next: nextCommands(relative(from, directory)),
  };
}

/** Throws if the directory already contains a stack, or is not a directory. */
function requireNoStack(directory: string, names: readonly string[]): void {
  const found = statSync(directory, { throwIfNoEntry: false });
  if (found !== undefined && !found.isDirectory()) throw new Error(`${directory} is a file, not a directory`);
  const existing = names.filter((name) => existsSync(join(directory, name)));
  if (existing.length === 0) return;
  throw new Error(
    `${directory} already contains ${existing.join(" and ")}. Nothing was written.\n` +
      `Fix: use a different directory (npx quorumkit init DIRECTORY), or add a cluster to the existing program: see ${docsPath("components.md")}`,
  );
}

function planManifestUpdate(path: string, name: string): string | undefined {
  const text = existsSync(path) ? readTextFile(path) : undefined;
  const { manifest, added } = completeManifest(parseManifest(path, text), name, getQuorumkitSpec(dirname(path)));
  if (text !== undefined && added.length === 0) return undefined;
  const indent = /^[\t ]+(?=")/m.exec(text ?? "")?.[0] ?? "  ";
  return `${JSON.stringify(manifest, null, indent)}\n`;
}

function parseManifest(path: string, text: string | undefined): Manifest | undefined {
  if (text === undefined) return undefined;
  const manifest = parseJson(text);
  if (isMap(manifest)) return manifest;
  throw new Error(`${path} is not a valid package.json: fix or remove it. Nothing was written`);
}

function planGitignoreUpdate(path: string): string | undefined {
  const text = existsSync(path) ? readTextFile(path) : "";
  if (/^\/?node_modules\/?\s*$/m.test(text)) return undefined;
  return `${text}${text === "" || text.endsWith("\n") ? "" : "\n"}node_modules/\n`;
}

function nextCommands(directory: string): string[] {
  return [
    ...(directory === "" ? [] : [`cd ${shellQuote(directory)}`]),
    "npm install",
    "npx quorumkit start --stack dev",
  ];
}

function formatReport(report: InitReport, { style }: CliContext): string {
  const { directory, name, system, target, written, completed, kept, next } = report;
  return [
    `Created project ${style("bold", name)} in ${directory}: ${system}, ${getTargetTitle(target)}.`,
    ...written.map((file) => `  ${file}`),
    ...completed.map((file) => `  ${file} (already existed, missing entries added)`),
    ...kept.map((file) => `  ${file} (already existed, unchanged)`),
    ...block(
      "Next:",
      next.map((line) => style("cyan", line)),
    ),
    ...block("To use your own Pulumi CLI, replace the last command with:", ["pulumi stack init dev", "pulumi up"]),
    "",
  ].join("\n");
}
