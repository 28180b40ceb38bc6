/**
 * Reads stack files without Pulumi: either best-effort, with all problems and a plan, or completely, for commands that write
 * the cluster's files. Slow modules, such as Pulumi and the targets, are loaded lazily.
 */
import { relative } from "node:path";
import { type ClusterSpec, layer, nearest, type Problem, readClusterSpec, type Validation } from "@quorumkit/schema";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import { safeParse } from "zod";
import type { Override } from "@quorumkit/components/internal/plan/args/overrides.ts";
import { withKeyHashes } from "@quorumkit/components/internal/plan/args/api-keys.ts";
import { argsFromWire } from "@quorumkit/components/internal/plan/args/wire.ts";
import type { Plan } from "@quorumkit/components/internal/plan/plan.ts";
import type { PlannedService, ServicePlan } from "@quorumkit/components/internal/plan/service.ts";
import { readCluster } from "@quorumkit/components/internal/plan/stack-file/cluster.ts";
import {
  clusterKey,
  isEncrypted,
  createOptionLookup,
  overridesKey,
  parseStackText,
  specKey,
  type ParsedStack,
  mapConfigLeaves,
} from "@quorumkit/components/internal/plan/stack-file/config.ts";
import {
  listStacks,
  findProjectName,
  readTextFile,
  stackFile,
} from "@quorumkit/components/internal/plan/stack-file/project.ts";
import {
  compareLocations,
  readSharedSpec,
  type StackFileProblem,
  type SharedFile,
  syntaxProblem,
} from "@quorumkit/components/internal/plan/stack-file/shared-spec.ts";
import { count, type CliContext } from "./options.ts";

export function openStack(stack: string, { directory }: Pick<CliContext, "directory">): StackSource & { path: string } {
  const file = stackFile(stack, directory);
  const path = relative(directory, file);
  try {
    return { path, ...loadStackSource(path, readTextFile(file), directory) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    throw new Error(`${path} does not exist: ${describeStacks(listStacks(directory))}`, { cause: error });
  }
}

/** Returns a stack file's text with the shared spec that it references. `path` is relative to `directory`. */
export function loadStackSource(path: string, text: string, directory: string): StackSource {
  const project = findProjectName(directory);
  return { text, project, shared: readSharedSpec(path, parseStackText(text, project).config[specKey], directory) };
}

function describeStacks(stacks: readonly string[]): string {
  const rule = "--stack takes the name in Pulumi.<stack>.yaml";
  return stacks.length === 0 ? rule : `${rule}. Available stacks: ${stacks.join(", ")}`;
}

/**
 * Opens a stack for commands that write a cluster for other tools. Returns its args and functions that report plan problems
 * with their locations. Throws if only Pulumi can read all of it, or if it is for a different target.
 */
export async function openPlainStack(stack: string, wanted: "compose" | "kubernetes", context: CliContext) {
  const plain = await import("@quorumkit/components/internal/plan/stack-file/plain-stack.ts");
  const { stackFileError, formatProblemLocation } =
    await import("@quorumkit/components/internal/plan/stack-file/stack-file.ts");
  const { path, text } = openStack(stack, context);
  const read = plain.readPlainStack(path, text, context.directory);
  const located = (problem: Problem) => ({ ...problem, ...read.locate(problem.path) });
  const warnOf = (warnings: readonly Problem[]) => {
    for (const warning of warnings)
      context.warn(`${formatProblemLocation(path, located(warning))}: ${warning.message}`);
  };
  plain.requireTarget(path, read, wanted);
  warnOf(read.warnings);
  return {
    path,
    cluster: { ...read.cluster },
    overrides: read.overrides,
    warnOf,
    /** Returns the value, or throws one error that lists all problems. */
    accept: <Value>({ value, errors }: Pick<Validation<Value>, "value" | "errors">): Value => {
      if (value === undefined) throw stackFileError(path, errors.map(located));
      return value;
    },
  };
}

interface StackReadResult {
  problems: StackFileProblem[];
  hasCluster: boolean;
  /** Options with encrypted values. They count as set, but their values are unknown. */
  encrypted: string[];
  /** Undefined if there are errors, there is no cluster, or a value that determines the plan is encrypted. */
  plan: TargetPlan | undefined;
}

export interface StackSource {
  text: string;
  project?: string | undefined;
  shared?: SharedFile | undefined;
}

/** Parses and plans a stack file. `directory` is where the cluster would store its files on this host. */
export async function readStack({ text, project, shared }: StackSource, directory = "/"): Promise<StackReadResult> {
  const file = parseStackText(text, project);
  const empty = { hasCluster: false, encrypted: [], plan: undefined };
  if (file.syntaxErrors.length > 0) return { ...empty, problems: file.syntaxErrors.map(syntaxProblem) };
  const { wire, overrides, problems: readProblems, locate } = readCluster(file.config, file, shared);
  const fileProblems = [...Object.keys(file.config).flatMap((key) => checkMisspelledKey(key, file)), ...readProblems];
  if (wire === undefined) return { ...empty, problems: fileProblems };
  const hasCluster = true;
  if (isEncrypted(file.config[clusterKey]))
    return { problems: fileProblems, hasCluster, encrypted: [clusterKey], plan: undefined };

  const { value, encrypted } = withPlaceholders(wire);
  const { problems, plan } = await planWire(value, isEncrypted(overrides) ? undefined : overrides, directory);
  const rejected = readProblems.filter(({ severity }) => severity === "error").map(({ path }) => path);
  const located = problems
    .filter(({ path }) => !isWithinPaths(path, [...encrypted, ...rejected]))
    .map((problem) => ({ ...problem, ...locate(problem.path) }));
  const inOrder = [...fileProblems, ...located].sort(compareLocations);
  return { problems: inOrder, hasCluster, encrypted, plan: rejected.length > 0 ? undefined : plan };
}

/** Validates and plans a cluster that is given in the file format. */
async function planWire(wire: unknown, overrides: unknown, directory: string): Promise<PlannedTarget> {
  const { value, errors, warnings } = readClusterSpec(wire);
  if (value === undefined) return { problems: [...errors, ...warnings], plan: undefined };
  const args = withKeyHashes(argsFromWire(wire) as Record<string, unknown>);
  const { name, system, regions, target } = value;
  if (isGlobal(value)) return { problems: warnings, plan: { name, system, nodes: [], spec: value, services: [] } };
  if (regions.mode === undefined || regions.secret !== undefined) {
    return planTarget(target.kind, args, overrides ?? {}, directory);
  }
  const withSecret = layer(args, { regions: { secret: getPlaceholders(0)[0] } });
  const { problems, plan } = await planTarget(target.kind, withSecret, overrides ?? {}, directory);
  return { problems: createsEks(value) ? problems : [...problems, secretMissing], plan };
}

const secretMissing: Problem = {
  severity: "warning",
  path: "regions.secret",
  message: "regions.secret is not set, and pulumi up fails without it",
  want: `the same value in every region's stack: pulumi config set --secret --path '${clusterKey}.regions.secret'`,
  rule: "regions-share-a-secret",
};

/** Whether this is the global stack, which connects regions and has no nodes. */
export function isGlobal({ regions: { mode, here } }: ClusterSpec): boolean {
  return mode !== undefined && here === undefined;
}

/** Whether the stack creates its Kubernetes cluster. It then needs neither a kubeconfig nor `regions.secret`. */
export function createsEks({ regions: { list, here } }: ClusterSpec): boolean {
  return list.some(({ name, platform }) => name === here && platform === "eks");
}

/** Detects a misspelled quorumkit key. Pulumi would silently accept it as program config. */
function checkMisspelledKey(key: string, file: ParsedStack): StackFileProblem[] {
  // Excludes quorumkit:spec, because any short user-defined key is similar to it.
  const known = [clusterKey, overridesKey];
  const near = [...known, specKey].includes(key) || !key.startsWith("quorumkit:") ? undefined : nearest(key, known);
  if (near === undefined) return [];
  const message = `${key} is not a known config key; did you mean ${near}?`;
  return [{ severity: "error", path: key, message, want: near, rule: "unknown-key", ...file.locate(key) }];
}

export interface TargetPlan extends Plan {
  spec: ClusterSpec;
  /** The containers of a compose target. Empty for other targets. */
  services: readonly PlannedService[];
}

/** All problems, and a plan if there are no errors. */
interface PlannedTarget {
  problems: Problem[];
  plan: TargetPlan | undefined;
}

/**
 * Plans a cluster as its target's component does. `args` uses the components' property names. `directory` is where the
 * cluster would store its files on this host.
 */
async function planTarget(
  kind: ClusterSpec["target"]["kind"],
  args: Record<string, unknown>,
  overrides: unknown,
  directory: string,
): Promise<PlannedTarget> {
  switch (kind) {
    case "single-node": {
      const { planSingleNode, childNames } = await import("@quorumkit/components/internal/targets/single-node/spec.ts");
      return withOverrides(planSingleNode(args, directory), overrides, childNames);
    }
    case "local-cluster": {
      const { planLocalCluster, childNames } =
        await import("@quorumkit/components/internal/targets/local-cluster/spec.ts");
      return withOverrides(planLocalCluster(args, directory), overrides, childNames);
    }
    case "compose": {
      const { planCompose, childNames } = await import("@quorumkit/components/internal/targets/compose/spec.ts");
      return withOverrides(planCompose(args), overrides, childNames);
    }
    case "hosts": {
      const { planHostCluster, childNames } = await import("@quorumkit/components/internal/targets/hosts/spec.ts");
      return withOverrides(planHostCluster(args), overrides, childNames);
    }
    case "kubernetes": {
      const { planKubernetes } = await import("@quorumkit/components/internal/targets/kubernetes/plan.ts");
      const { value, errors, warnings } = planKubernetes(args, undefined, overrides as Record<string, Override>);
      return { problems: [...errors, ...warnings], plan: value && { ...value.plan, spec: value.spec, services: [] } };
    }
  }
}

/** Returns a component's plan, adding any problems with the overrides of its children. */
async function withOverrides(
  { value, errors, warnings }: Validation<{ spec: ClusterSpec; plan: Plan; services?: ServicePlan }>,
  overrides: unknown,
  children: readonly string[],
): Promise<PlannedTarget> {
  const { checkOverrides, overrideProblem } = await import("@quorumkit/components/internal/plan/args/overrides.ts");
  const overrideProblems = checkOverrides(overrides, children).map(({ path, message }) =>
    overrideProblem(path, message),
  );
  return {
    problems: [...errors, ...warnings, ...overrideProblems],
    plan: value && { ...value.plan, spec: value.spec, services: value.services?.services ?? [] },
  };
}

/** For example `coordinator, local-cluster, 3 nodes`. */
export function describePlan({ system, spec, nodes }: TargetPlan): string {
  const { here, list, mode } = spec.regions;
  if (isGlobal(spec)) return `${system}, global resources for ${count(list.length, "region")}`;
  return `${system}, ${spec.target.kind}, ${count(nodes.length, "node")}${mode === undefined ? "" : ` in ${here ?? ""}`}`;
}

// Only Pulumi can decrypt stack file values (`secure: …`), so each is replaced with a placeholder. Pure.

/** Replaces each encrypted value with a valid placeholder, and returns the replaced paths. */
function withPlaceholders(cluster: unknown): { value: unknown; encrypted: string[] } {
  const optionAt = createOptionLookup(cluster);
  const encrypted: string[] = [];
  const value = mapConfigLeaves(cluster, (leaf, path) => {
    if (!isEncrypted(leaf)) return leaf;
    encrypted.push(formatPath(path));
    const field = optionAt(path);
    return (
      getPlaceholders(encrypted.length).find((text) => field !== undefined && safeParse(field, text).success) ?? leaf
    );
  });
  return { value, encrypted };
}

function isWithinPaths(path: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => path === prefix || path.startsWith(`${prefix}.`) || path.startsWith(`${prefix}[`));
}

/** Returns candidates, one of which is valid for each secret option. They are unique because some options must differ. */
function getPlaceholders(number: number): string[] {
  const digits = String(number).padStart(53, "0");
  return [`encrypted${digits}`, `https://encrypted-${number}.example`, `$2b$12$${digits}`, digits.slice(-32)];
}
