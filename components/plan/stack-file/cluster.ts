/** Reads the cluster from a stack's config. Shared by `pulumi up` and the commands that run without Pulumi. Pure. */
import { fromPulumiTime, isMap, isTime, type Problem, typeOf } from "@quorumkit/schema";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import type { Path } from "../args/leaves.ts";
import {
  clusterKey,
  fromJson,
  listLeaves,
  createOptionLookup,
  overridesKey,
  specKey,
  type ParsedStack,
  mapConfigLeaves,
} from "./config.ts";
import { type FileLocation, mergeWithShared, type StackFileProblem, type SharedFile } from "./shared-spec.ts";

export interface StackCluster {
  /** Unvalidated, in file format. Undefined if the stack has no cluster or its shared spec is unusable. */
  wire: unknown;
  overrides: unknown;
  /** Problems with the files, as opposed to the cluster spec. */
  problems: StackFileProblem[];
  /** Returns the location of an option, or of a path that starts with `overrides`. */
  locate: (path: string) => FileLocation;
}

/** Values come from `config`. `file` is the file that they came from, if any, and provides their locations. */
export function readCluster(
  config: Readonly<Record<string, unknown>>,
  file: ParsedStack | undefined,
  shared: SharedFile | undefined,
): StackCluster {
  const inStack = file?.locate ?? (() => ({ line: 0, column: 0 }));
  const given = fromJson(config[clusterKey]);
  const own = withOptionTypes(given, file);
  const overrides = fromJson(config[overridesKey]);
  const layered = mergeWithShared(inStack, own, config[specKey], shared);
  const locate = (path: string) =>
    /^overrides\b/.test(path) ? inStack(overridesKey, path.replace(/^overrides\.?/, "")) : layered.locate(path);
  const misread = [
    ...unquotedDateProblems(own, []),
    ...unquotedDateProblems(overrides, ["overrides"]),
    ...(file?.octals ?? []).map(octalProblem),
  ];
  return {
    wire: layered.problems.length > 0 ? undefined : layered.wire,
    overrides,
    problems: [
      ...layered.problems,
      ...misread.map((problem) => ({ ...problem, ...locate(problem.path) })),
      ...(file?.strayOptions ?? []).map(strayOptionProblem),
    ],
    locate,
  };
}

/** Pulumi chooses the type of a value without knowing the option, so this converts each value to the option's type. */
function withOptionTypes(cluster: unknown, file: ParsedStack | undefined): unknown {
  const optionAt = createOptionLookup(cluster);
  return mapConfigLeaves(cluster, (leaf, path) => {
    const option = optionAt(path);
    if (option === undefined) return leaf;
    const types = typeOf(option).split(" or ");
    if (typeof leaf !== "string") return toStringOption(leaf, types, file?.getSource(path));
    return isTime(option) ? (fromPulumiTime(leaf) ?? leaf) : fromString(leaf, types);
  });
}

const decimal = /^[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?$/i;

/** `pulumi config set` writes fractions, numbers with leading zeros, `True` and all secrets as strings. */
function fromString(leaf: string, types: readonly string[]): unknown {
  if (types.every((type) => /^(?:integer|number|\d+)$/.test(type))) {
    return decimal.test(leaf) && Number.isFinite(Number(leaf)) ? Number(leaf) : leaf;
  }
  return types.includes("boolean") && /^(?:true|false)$/i.test(leaf) ? leaf.toLowerCase() === "true" : leaf;
}

/**
 * `pulumi config set` writes `123` and `true` without quotes. A value whose spelling the conversion would change (`1.10`,
 * `007`, an integer that is too large for a double) is left for validation to reject.
 */
function toStringOption(leaf: unknown, types: readonly string[], source: string | undefined): unknown {
  if (!types.includes("string") || types.includes("number")) return leaf;
  if (typeof leaf !== "boolean" && !Number.isSafeInteger(leaf)) return leaf;
  const text = JSON.stringify(leaf);
  return (source ?? text) === text ? text : leaf;
}

/** The original spelling of such a string is lost, even in the file, because Pulumi rewrites it. */
function unquotedDateProblems(value: unknown, start: Path): Problem[] {
  return listLeaves(isMap(value) ? value : {}, start).flatMap(({ path, leaf }) => {
    const got = [leaf, ...path].find((text) => typeof text === "string" && fromPulumiTime(text) !== undefined);
    if (typeof got !== "string") return [];
    const meant = (fromPulumiTime(got) ?? "").replace("T00:00:00Z", "");
    const message = `Pulumi parses an unquoted date as a timestamp and converts it to "${got}"`;
    return [
      { severity: "error", path: formatPath(path), message, want: `a quoted date: "${meant}"`, rule: "quoted-dates" },
    ];
  });
}

function octalProblem({ path, value }: ParsedStack["octals"][number]): Problem {
  const message = `Pulumi parses a number with a leading 0 as octal, so this value is ${value}`;
  return {
    severity: "warning",
    path,
    message,
    want: "no leading 0, or quotes if the value is a string",
    rule: "octal",
  };
}

function strayOptionProblem({ name, ...location }: ParsedStack["strayOptions"][number]): StackFileProblem {
  const message = `this key is not indented under ${clusterKey}, so quorumkit ignores it`;
  const want = "more indentation, or a different name if your own program reads the key";
  return { severity: "warning", path: name, message, want, rule: "misindented", ...location };
}

export function missingCluster(config: Readonly<Record<string, unknown>>): Problem {
  const other = Object.keys(config).find((key) => key.endsWith(":cluster"));
  const hint =
    other === undefined
      ? ""
      : ` (${other} is a different key: Pulumi puts a key without a namespace in the project's namespace)`;
  return {
    severity: "error",
    path: "",
    message: `${clusterKey} is required${hint}: set at least name and system, for example {name: orders, system: coordinator}`,
    want: "a map",
    rule: "required",
  };
}
