/** Reads a stack file into cluster args, and reports problems with their locations in the file. */
import { statSync } from "node:fs";
import { relative } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { type Problem, readClusterSpec } from "@quorumkit/schema";
import type { ClusterArgs } from "../../generated/args.ts";
import type { Override } from "../args/overrides.ts";
import { problemsError } from "../args/problems.ts";
import { argsFromWire } from "../args/wire.ts";
import { missingCluster, readCluster, type StackCluster } from "./cluster.ts";
import { clusterKey, overridesKey, parseStackText, specKey, type ParsedStack } from "./config.ts";
import { type RuntimeConfig, hideInCluster, hideInOverrides, isSourceOf } from "./encrypted.ts";
import { listConfigFiles, findProject, readTextFile, stackFile } from "./project.ts";
import {
  compareLocations,
  formatLocation,
  readSharedSpec,
  type StackFileProblem,
  type SharedFile,
} from "./shared-spec.ts";

/** The args in a stack file. The component validates the child names in `overrides`. */
export interface StackArgs extends ClusterArgs {
  overrides?: Record<string, Override>;
}

/** A stack file and the config that Pulumi read from it. */
export interface StackFile {
  /** Display path, relative to the project root. */
  path: string;
  text: string;
  /** The stack's config with secrets decrypted, as returned by `pulumi.runtime.allConfig()`. */
  config: Readonly<Record<string, string>>;
  /** The config keys that contain a secret. */
  secretKeys?: readonly string[];
  /** The project name, which is the default namespace of config keys. */
  project?: string;
  /** The file that `quorumkit:spec` names. */
  shared?: SharedFile | undefined;
}

/**
 * Validates a stack file and returns the args. Throws one `pulumi.InputPropertiesError` with all problems and their
 * locations.
 */
export function readStackFile(stack: StackFile): { args: StackArgs } {
  return { args: readParsedStack(stack, parseStackText(stack.text, stack.project)) };
}

function readParsedStack({ path, config, secretKeys = [], shared }: StackFile, file: ParsedStack): StackArgs {
  const runtime = { config, secretKeys };
  const isSource = isSourceOf(file, runtime);
  const shown = isSource ? path : "the stack config";
  const cluster = readCluster(config, isSource ? file : undefined, shared);
  for (const warning of requireCluster(shown, cluster, config)) {
    void pulumi.log.warn(`${formatProblemLocation(shown, warning)}: ${warning.message}`);
  }
  const overrides = cluster.overrides as StackArgs["overrides"];
  return {
    // The schema has just accepted the value, so it has the shape of the args.
    ...(argsFromWire(hideInCluster(cluster.wire, file, runtime)) as StackArgs),
    ...(overrides === undefined ? {} : { overrides: hideInOverrides(overrides, file, runtime) }),
  };
}

/** Throws one error with all problems of a cluster and their locations. Returns the warnings about its files. */
export function requireCluster(
  path: string,
  { wire, problems, locate }: StackCluster,
  config: Readonly<Record<string, unknown>>,
): StackFileProblem[] {
  const errors = problems.filter(({ severity }) => severity === "error");
  const specProblems: readonly Problem[] =
    wire !== undefined ? readClusterSpec(wire).errors : errors.length === 0 ? [missingCluster(config)] : [];
  const others = specProblems.filter((problem) => !errors.some((error) => error.path === problem.path));
  errors.push(...others.map((problem) => ({ ...problem, ...locate(problem.path) })));
  if (errors.length > 0) throw stackFileError(path, errors.sort(compareLocations));
  return problems;
}

export function stackFileError(path: string, problems: readonly StackFileProblem[]): Error {
  return problemsError(
    path,
    problems,
    (problem) => formatProblemLocation(path, problem as StackFileProblem),
    (problem) => (problem.path === specKey ? specKey : [clusterKey, problem.path].filter(Boolean).join(".")),
  );
}

/** `stacks/Pulumi.dev.yaml:12:7 api.port`. */
export function formatProblemLocation(path: string, problem: StackFileProblem): string {
  const rootKey = problem.file === undefined ? clusterKey : specKey;
  const option = problem.path === "" ? rootKey : problem.path;
  return problem.line === 0 ? option : `${formatLocation(path, problem)} ${option}`;
}

/**
 * Returns the args in the stack's `quorumkit:cluster`, merged over the file that `quorumkit:spec` names: `new
 * SingleNode("orders", loadStack())`.
 * @throws pulumi.InputPropertiesError with all problems in the file and their locations
 */
export function loadStack(): StackArgs {
  const from = process.cwd();
  const project = pulumi.getProject();
  const directory = findProject(from)?.directory ?? from;
  const runtime = { config: pulumi.runtime.allConfig(), secretKeys: [clusterKey, overridesKey].filter(isSecretKey) };
  const own = stackFile(pulumi.getStack(), from);
  const { file, text, parsed } = findSource(own, directory, project, runtime);
  const path = relative(directory, file);
  const shared = readSharedSpec(path, runtime.config[specKey], directory);
  return readParsedStack({ path, text, ...runtime, project, shared }, parsed ?? parseStackText(text, project));
}

/** The SDK has this function but omits it from its types. If it is removed, every key counts as secret. */
function isSecretKey(key: string): boolean {
  return (pulumi.runtime as { isConfigSecret?: (key: string) => boolean }).isConfigSecret?.(key) ?? true;
}

/** Returns the stack's own file, unless only another project file matches Pulumi's config (`--config-file`). */
function findSource(
  own: string,
  directory: string,
  project: string,
  runtime: RuntimeConfig,
): { file: string; text: string; parsed?: ParsedStack } {
  const read = (file: string) => {
    const text = readIfSmall(file);
    if (!text.includes("config")) return { file, text, isSource: false };
    const parsed = parseStackText(text, project);
    const isSource = isSourceOf(parsed, runtime) && parsed.config[specKey] === runtime.config[specKey];
    return { file, text, parsed, isSource };
  };
  const first = read(own);
  if (runtime.config[clusterKey] === undefined || first.isSource) return first;
  for (const file of listConfigFiles(directory)) {
    const other = read(file);
    if (other.isSource) return other;
  }
  return first;
}

/** Returns "" on failure, because the text is only used to find line numbers and secret markers. */
function readIfSmall(file: string): string {
  try {
    const found = statSync(file);
    return found.isFile() && found.size <= 1024 * 1024 ? readTextFile(file) : "";
  } catch {
    return "";
  }
}
