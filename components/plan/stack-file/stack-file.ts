/** Reads a stack file into the args of a cluster. Problems are located in the file. */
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

/** What a stack file holds. Which children there are to override is the component's to check. */
export interface StackArgs extends ClusterArgs {
  overrides?: Record<string, Override>;
}

/** A stack file and what Pulumi made of it. */
export interface StackFile {
  /** As it is shown, from the root of the project. */
  path: string;
  text: string;
  /** The config of the stack, secrets decrypted, as `pulumi.runtime.allConfig()` has it. */
  config: Readonly<Record<string, string>>;
  /** The keys of it that hold a secret. */
  secretKeys?: readonly string[];
  /** The name of the project, which keys without a namespace get. */
  project?: string;
  /** The file that `quorumkit:spec` names. */
  shared?: SharedFile | undefined;
}

/** Checks a stack file and returns the args. Throws one `pulumi.InputPropertiesError` with every problem and its place. */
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

/** Throws one error with every problem of a cluster, and its place. Returns the warnings about its files. */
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

/** One error of problems with their places. */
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
 * The args that `quorumkit:cluster` of the stack's file has, over those of the file that `quorumkit:spec` names:
 * `new SingleNode("orders", loadStack())`.
 * @throws pulumi.InputPropertiesError with every mistake of the file, and its place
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

/** The SDK has the function, but leaves it out of its types. Should it go, every key counts as one with a secret. */
function holdsSecret(key: string): boolean {
  return (pulumi.runtime as { isConfigSecret?: (key: string) => boolean }).isConfigSecret?.(key) ?? true;
}

/** The stack's own file, unless another one of the project has what Pulumi has (`--config-file`). */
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

/** Empty where there is none to be had: it serves only to find lines and marks of secrets. */
function readIfSmall(file: string): string {
  try {
    const found = statSync(file);
    return found.isFile() && found.size <= 1024 * 1024 ? readTextFile(file) : "";
  } catch {
    return "";
  }
}
