/** Reads a stack file into the args of a cluster. Problems are located in the file. */
import { existsSync } from "node:fs";
import { relative } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { isMap, type Problem, readClusterSpec, readLocated } from "@quorumkit/schema";
import type { ClusterArgs } from "../../generated/args.ts";
import type { Override } from "../args/overrides.ts";
import { problemsError } from "../args/problems.ts";
import { hide, mapOverrides } from "../args/secrets.ts";
import { argsFromWire } from "../args/wire.ts";
import { clusterKey, fromJson, isEncrypted, overridesKey, specKey } from "./config.ts";
import { findProject, readTextFile, stackFile } from "./project.ts";
import {
  byPlace,
  describePlace,
  layOverShared,
  openShared,
  type PlacedProblem,
  type SharedFile,
} from "./shared-spec.ts";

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
  /** The file that `quorumkit:spec` names. */
  shared?: SharedFile | undefined;
}

/** Checks a stack file and returns the args. Throws one `pulumi.InputPropertiesError` with every problem and its place. */
export function readStackFile({ path, text, config, shared }: StackFile): { args: StackArgs } {
  const { wire, problems, locate } = layOverShared(text, fromJson(config[clusterKey]), config[specKey], shared);
  if (problems.length > 0) throw placedError(path, problems);
  if (wire === undefined) throw placedError(path, [{ ...missingCluster, line: 1, column: 1 }]);
  const errors = readClusterSpec(wire).errors.map((problem) => ({ ...problem, ...locate(problem.path) }));
  if (errors.length > 0) throw placedError(path, errors.sort(byPlace));
  const document = readLocated(text);
  const encrypted = valueAt(document.value, ["config", clusterKey]);
  const overrides = config[overridesKey];
  return {
    args: {
      // The schema has just accepted the value, so it has the shape of the args.
      ...(argsFromWire(markSecrets(wire, encrypted)) as StackArgs),
      ...(overrides === undefined ? {} : { overrides: hideEncrypted(fromJson(overrides), document.value) }),
    },
  };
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
  return `${describePlace(path, problem)} ${problem.path === "" ? whole : problem.path}`;
}

const missingCluster: Problem = {
  severity: "error",
  path: "",
  message: `${clusterKey} is required: name and system at least, for example {name: orders, system: coordinator}`,
  want: "a map",
  rule: "required",
};

/** Marks what is encrypted in the file (`secure: …`) as secret. */
function markSecrets(value: unknown, encrypted: unknown): unknown {
  if (isEncrypted(encrypted)) return pulumi.secret(value);
  if (Array.isArray(value)) {
    return value.map((item: unknown, index) =>
      markSecrets(item, Array.isArray(encrypted) ? encrypted[index] : undefined),
    );
  }
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, markSecrets(item, isMap(encrypted) ? encrypted[key] : undefined)]),
  );
}

/** The same for overrides, whose secrets the kit has to compare with others. */
function hideEncrypted(overrides: unknown, file: unknown): NonNullable<StackArgs["overrides"]> {
  return mapOverrides(overrides, (value, { path }) =>
    isInEncrypted(file, ["config", overridesKey, ...path]) ? hide(value) : value,
  ) as NonNullable<StackArgs["overrides"]>;
}

/** Whether a place of a file lies in something encrypted. */
function isInEncrypted(value: unknown, path: readonly string[]): boolean {
  if (isEncrypted(value)) return true;
  const [key, ...rest] = path;
  if (key === undefined || typeof value !== "object" || value === null) return false;
  return isInEncrypted((value as Record<string, unknown>)[key], rest);
}

function valueAt(value: unknown, path: readonly string[]): unknown {
  return path.reduce<unknown>((current, key) => (isMap(current) ? current[key] : undefined), value);
}

// Reads the file of the stack that a program runs for.

/**
 * Stands for a file that Pulumi doesn't have the config from: it may have it from another one (`--config-file`), or from its
 * service. Which overrides are encrypted is not known then, so all count as such.
 */
const elsewhere = 'config: { "quorumkit:overrides": { secure: "" } }';

/**
 * The args that `quorumkit:cluster` of the stack's file has, over those of the file that `quorumkit:spec` names:
 * `new SingleNode("orders", loadStack())`.
 * @throws pulumi.InputPropertiesError with every mistake of the file, and its place
 */
export function loadStack(): StackArgs {
  const from = process.cwd();
  const config = pulumi.runtime.allConfig();
  const file = stackFile(pulumi.getStack(), from);
  const project = findProject(from)?.directory ?? from;
  const path = relative(project, file);
  const shared = openShared(path, config[specKey], project);
  if (!existsSync(file)) return readStackFile({ path, text: elsewhere, config, shared }).args;
  const text = readTextFile(file);
  const filed = readLocated(text, ["config"]).value;
  const isSource = [clusterKey, overridesKey].every((key) =>
    agree(fromJson(valueAt(filed, ["config", key])), fromJson(config[key])),
  );
  if (isSource) return readStackFile({ path, text, config, shared }).args;
  return readStackFile({ path: `config of stack ${pulumi.getStack()}`, text: elsewhere, config, shared }).args;
}

/** Whether a file says what Pulumi has, as far as it isn't encrypted. The two read numbers in different ways. */
function agree(filed: unknown, known: unknown): boolean {
  if (isEncrypted(filed)) return true;
  if (typeof filed !== "object" || filed === null) return String(filed) === String(known);
  if (typeof known !== "object" || known === null) return false;
  const [ours, theirs] = [filed, known].map((value) => new Map(Object.entries(value)));
  return ours?.size === theirs?.size && [...(ours ?? [])].every(([key, value]) => agree(value, theirs?.get(key)));
}
