/**
 * The ways to read a stack file without Pulumi: as far as that goes, with all problems and a plan, or as a whole, for commands
 * that write its cluster. What takes long to load, as Pulumi and the targets do, is loaded when it is needed.
 */
import { relative } from "node:path";
import { type ClusterSpec, layer, nearest, type Problem, readClusterSpec, type Validation } from "@quorumkit/schema";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import { safeParse } from "zod";
import type { Override } from "@quorumkit/components/internal/plan/args/overrides.ts";
import { argsFromWire } from "@quorumkit/components/internal/plan/args/wire.ts";
import type { Plan } from "@quorumkit/components/internal/plan/plan.ts";
import type { PlannedService, ServicePlan } from "@quorumkit/components/internal/plan/service.ts";
import { readCluster } from "@quorumkit/components/internal/plan/stack-file/cluster.ts";
import {
  clusterKey,
  isEncrypted,
  optionsOf,
  overridesKey,
  readStackText,
  specKey,
  type StackText,
  mapConfigLeaves,
} from "@quorumkit/components/internal/plan/stack-file/config.ts";
import {
  listStacks,
  projectNameAt,
  readTextFile,
  stackFile,
} from "@quorumkit/components/internal/plan/stack-file/project.ts";
import {
  byPlace,
  openShared,
  type PlacedProblem,
  type SharedFile,
  syntaxProblem,
} from "@quorumkit/components/internal/plan/stack-file/shared-spec.ts";
import { count, type Surroundings } from "./options.ts";

/** The file of a stack: its path for people, its text, and the spec that it names. */
export function openStack(
  stack: string,
  { directory }: Pick<Surroundings, "directory">,
): StackTexts & { path: string } {
  const file = stackFile(stack, directory);
  const path = relative(directory, file);
  try {
    return { path, ...withShared(path, readTextFile(file), directory) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    throw new Error(`there is no ${path}: ${describeStacks(listStacks(directory))}`, { cause: error });
  }
}

/** The text of a stack file with the spec that it names; `path` starts at `directory`. */
export function withShared(path: string, text: string, directory: string): StackTexts {
  const project = projectNameAt(directory);
  return { text, project, shared: openShared(path, readStackText(text, project).config[specKey], directory) };
}

function describeStacks(stacks: readonly string[]): string {
  const rule = "--stack names the part between Pulumi. and .yaml";
  return stacks.length === 0 ? rule : `${rule}. Here are: ${stacks.join(", ")}`;
}

/**
 * The same for commands that write a cluster for other tools: its args, and what tells problems of a plan with their places.
 * Throws where only Pulumi could read all of it, or where it is for another target.
 */
export async function openPlainStack(stack: string, wanted: "compose" | "kubernetes", surroundings: Surroundings) {
  const plain = await import("@quorumkit/components/internal/plan/stack-file/plain-stack.ts");
  const { placedError, placeOf } = await import("@quorumkit/components/internal/plan/stack-file/stack-file.ts");
  const { path, text } = openStack(stack, surroundings);
  const read = plain.readPlainStack(path, text, surroundings.directory);
  const placed = (problem: Problem) => ({ ...problem, ...read.locate(problem.path) });
  const warnOf = (warnings: readonly Problem[]) => {
    for (const warning of warnings) surroundings.warn(`${placeOf(path, placed(warning))}: ${warning.message}`);
  };
  plain.requireTarget(path, read, wanted);
  warnOf(read.warnings);
  return {
    path,
    cluster: { ...read.cluster },
    overrides: read.overrides,
    warnOf,
    /** The value, or one error with everything that is in its way. */
    accept: <Value>({ value, errors }: Pick<Validation<Value>, "value" | "errors">): Value => {
      if (value === undefined) throw placedError(path, errors.map(placed));
      return value;
    },
  };
}

/** What a stack file says. */
interface StackReading {
  problems: PlacedProblem[];
  /** Whether it has a cluster. */
  hasCluster: boolean;
  /** Options whose values are encrypted: they count as given, and nothing is known of them. */
  encrypted: string[];
  /** Undefined where there are errors, no cluster, or where what decides is encrypted. */
  plan: TargetPlan | undefined;
}

/** A stack file, and the spec that it names. */
export interface StackTexts {
  text: string;
  /** The name of its project. */
  project?: string | undefined;
  shared?: SharedFile | undefined;
}

/** Reads it. `directory` is where the cluster would have its files on this machine. */
export async function readStack({ text, project, shared }: StackTexts, directory = "/"): Promise<StackReading> {
  const file = readStackText(text, project);
  const nothing = { hasCluster: false, encrypted: [], plan: undefined };
  if (file.syntaxErrors.length > 0) return { ...nothing, problems: file.syntaxErrors.map(syntaxProblem) };
  const { wire, overrides, problems: misread, locate } = readCluster(file.config, file, shared);
  const ofFile = [...Object.keys(file.config).flatMap((key) => misspelledKey(key, file)), ...misread];
  if (wire === undefined) return { ...nothing, problems: ofFile };
  const hasCluster = true;
  if (isEncrypted(file.config[clusterKey]))
    return { problems: ofFile, hasCluster, encrypted: [clusterKey], plan: undefined };

  const { value, encrypted } = withStandIns(wire);
  const { problems, plan } = await planWire(value, isEncrypted(overrides) ? undefined : overrides, directory);
  const refused = misread.filter(({ severity }) => severity === "error").map(({ path }) => path);
  const placed = problems
    .filter(({ path }) => !leadsInto(path, [...encrypted, ...refused]))
    .map((problem) => ({ ...problem, ...locate(problem.path) }));
  const inOrder = [...ofFile, ...placed].sort(byPlace);
  return { problems: inOrder, hasCluster, encrypted, plan: refused.length > 0 ? undefined : plan };
}

/** The problems and the plan of a cluster as files have it. */
async function planWire(wire: unknown, overrides: unknown, directory: string): Promise<PlannedTarget> {
  const { value, errors, warnings } = readClusterSpec(wire);
  if (value === undefined) return { problems: [...errors, ...warnings], plan: undefined };
  const args = argsFromWire(wire) as Record<string, unknown>;
  const { name, system, regions, target } = value;
  if (isGlobal(value)) return { problems: warnings, plan: { name, system, nodes: [], spec: value, services: [] } };
  if (regions.mode === undefined || regions.secret !== undefined) {
    return planTarget(target.kind, args, overrides ?? {}, directory);
  }
  const withSecret = layer(args, { regions: { secret: standIns(0)[0] } });
  const { problems, plan } = await planTarget(target.kind, withSecret, overrides ?? {}, directory);
  return { problems: [...problems, secretMissing], plan };
}

const secretMissing: Problem = {
  severity: "warning",
  path: "regions.secret",
  message: "regions.secret is not set, and an update is refused without it",
  want: `the same in the stack of each region: pulumi config set --secret --path '${clusterKey}.regions.secret'`,
  rule: "regions-share-a-secret",
};

/** Whether it is the stack that joins regions, and has no nodes. */
export function isGlobal({ regions: { mode, here } }: ClusterSpec): boolean {
  return mode !== undefined && here === undefined;
}

/** A key that was meant to be one of ours. Pulumi takes it for something of the program, and says nothing. */
function misspelledKey(key: string, file: StackText): PlacedProblem[] {
  // Not quorumkit:spec: every short key that people have of their own is near to it.
  const known = [clusterKey, overridesKey];
  const near = [...known, specKey].includes(key) || !key.startsWith("quorumkit:") ? undefined : nearest(key, known);
  if (near === undefined) return [];
  const message = `${key} is read by nothing; did you mean ${near}?`;
  return [{ severity: "error", path: key, message, want: near, rule: "unknown-key", ...file.locate(key) }];
}

/** What a cluster is made of. */
export interface TargetPlan extends Plan {
  spec: ClusterSpec;
  /** The containers of a compose target; none elsewhere. */
  services: readonly PlannedService[];
}

/** A plan where there are no errors, and all problems in any case. */
interface PlannedTarget {
  problems: Problem[];
  plan: TargetPlan | undefined;
}

/**
 * Plans a cluster as the component of its target does. `args` have the names of the components; `directory` is where the
 * cluster would have its files on this machine.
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
    case "kubernetes": {
      const { planKubernetes } = await import("@quorumkit/components/internal/targets/kubernetes/plan.ts");
      const { value, errors, warnings } = planKubernetes(args, undefined, overrides as Record<string, Override>);
      return { problems: [...errors, ...warnings], plan: value && { ...value.plan, spec: value.spec, services: [] } };
    }
  }
}

/** A component's own plan, with what is wrong with the overrides of its children. */
async function withOverrides(
  { value, errors, warnings }: Validation<{ spec: ClusterSpec; plan: Plan; services?: ServicePlan }>,
  overrides: unknown,
  children: readonly string[],
): Promise<PlannedTarget> {
  const { checkOverrides, overrideProblem } = await import("@quorumkit/components/internal/plan/args/overrides.ts");
  const wrong = checkOverrides(overrides, children).map(({ path, message }) => overrideProblem(path, message));
  return {
    problems: [...errors, ...warnings, ...wrong],
    plan: value && { ...value.plan, spec: value.spec, services: value.services?.services ?? [] },
  };
}

/** `coordinator, local-cluster, 3 nodes`. */
export function describePlan({ system, spec, nodes }: TargetPlan): string {
  const { here, list, mode } = spec.regions;
  if (isGlobal(spec)) return `${system}, what joins ${count(list.length, "region")}`;
  return `${system}, ${spec.target.kind}, ${count(nodes.length, "node")}${mode === undefined ? "" : ` in ${here ?? ""}`}`;
}

// Encrypted values of stack files (`secure: …`). Only Pulumi has their key, so another text stands in for each. Pure.

/** A cluster with a text that fits in the place of each encrypted value, and where those are. */
function withStandIns(cluster: unknown): { value: unknown; encrypted: string[] } {
  const optionAt = optionsOf(cluster);
  const encrypted: string[] = [];
  const value = mapConfigLeaves(cluster, (leaf, path) => {
    if (!isEncrypted(leaf)) return leaf;
    encrypted.push(formatPath(path));
    const field = optionAt(path);
    return standIns(encrypted.length).find((text) => field !== undefined && safeParse(field, text).success) ?? leaf;
  });
  return { value, encrypted };
}

/** Whether a path leads to one of these places, or into it. */
function leadsInto(path: string, places: readonly string[]): boolean {
  return places.some((place) => path === place || path.startsWith(`${place}.`) || path.startsWith(`${place}[`));
}

/** Texts of which one fits each secret option. No two options get the same: some must differ. */
function standIns(number: number): string[] {
  const digits = String(number).padStart(53, "0");
  return [`encrypted${digits}`, `https://encrypted-${number}.example`, `$2b$12$${digits}`, digits.slice(-32)];
}
