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
import { clusterKey, overridesKey, readStackText, specKey, type StackText } from "./config.ts";
import { type Given, hideInCluster, hideInOverrides, isSourceOf } from "./encrypted.ts";
import { configFilesIn, findProject, readTextFile, stackFile } from "./project.ts";
import { byPlace, describePlace, openShared, type PlacedProblem, type SharedFile } from "./shared-spec.ts";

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
  return readParsedStack(stack, readStackText(stack.text, stack.project));
}

function readParsedStack({ path, config, secretKeys = [], shared }: StackFile, file: StackText): { args: StackArgs } {
  const given = { config, secretKeys };
  const isSource = isSourceOf(file, given);
  const shown = isSource ? path : "the config of the stack";
  const cluster = readCluster(config, isSource ? file : undefined, shared);
  for (const warning of requireCluster(shown, cluster, config)) {
    void pulumi.log.warn(`${placeOf(shown, warning)}: ${warning.message}`);
  }
  const overrides = cluster.overrides as StackArgs["overrides"];
  return {
    args: {
      // The schema has just accepted the value, so it has the shape of the args.
      ...(argsFromWire(hideInCluster(cluster.wire, file, given)) as StackArgs),
      ...(overrides === undefined ? {} : { overrides: hideInOverrides(overrides, file, given) }),
    },
  };
}

/** Throws one error with all problems of a cluster and their locations. Returns the warnings about its files. */
export function requireCluster(
  path: string,
  { wire, problems, locate }: StackCluster,
  config: Readonly<Record<string, unknown>>,
): PlacedProblem[] {
  const errors = problems.filter(({ severity }) => severity === "error");
  const ofCluster: readonly Problem[] =
    wire !== undefined ? readClusterSpec(wire).errors : errors.length === 0 ? [missingCluster(config)] : [];
  const others = ofCluster.filter((problem) => !errors.some((error) => error.path === problem.path));
  errors.push(...others.map((problem) => ({ ...problem, ...locate(problem.path) })));
  if (errors.length > 0) throw placedError(path, errors.sort(byPlace));
  return problems;
}

export function placedError(path: string, problems: readonly PlacedProblem[]): Error {
  return problemsError(
    path,
    problems,
    (problem) => placeOf(path, problem as PlacedProblem),
    (problem) => (problem.path === specKey ? specKey : [clusterKey, problem.path].filter(Boolean).join(".")),
  );
}

/** `stacks/Pulumi.dev.yaml:12:7 api.port`. */
export function placeOf(path: string, problem: PlacedProblem): string {
  const whole = problem.file === undefined ? clusterKey : specKey;
  const option = problem.path === "" ? whole : problem.path;
  return problem.line === 0 ? option : `${describePlace(path, problem)} ${option}`;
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
  const given = { config: pulumi.runtime.allConfig(), secretKeys: [clusterKey, overridesKey].filter(holdsSecret) };
  const own = stackFile(pulumi.getStack(), from);
  const { file, text, parsed } = findSource(own, directory, project, given);
  const path = relative(directory, file);
  const shared = openShared(path, given.config[specKey], directory);
  return readParsedStack({ path, text, ...given, project, shared }, parsed ?? readStackText(text, project)).args;
}

/** The SDK has this function but omits it from its types. If it is removed, every key counts as secret. */
function holdsSecret(key: string): boolean {
  return (pulumi.runtime as { isConfigSecret?: (key: string) => boolean }).isConfigSecret?.(key) ?? true;
}

/** Returns the stack's own file, unless only another project file matches Pulumi's config (`--config-file`). */
function findSource(
  own: string,
  directory: string,
  project: string,
  given: Given,
): { file: string; text: string; parsed?: StackText } {
  const read = (file: string) => {
    const text = readIfSmall(file);
    if (!text.includes("config")) return { file, text, isSource: false };
    const parsed = readStackText(text, project);
    return {
      file,
      text,
      parsed,
      isSource: isSourceOf(parsed, given) && parsed.config[specKey] === given.config[specKey],
    };
  };
  const first = read(own);
  if (given.config[clusterKey] === undefined || first.isSource) return first;
  for (const file of configFilesIn(directory)) {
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
