/** A spec that several stacks share: `quorumkit:spec` names its file, and `quorumkit:cluster` is laid over it. */
import { dirname, isAbsolute, join, resolve } from "node:path";
import {
  findDetails,
  isMap,
  layer,
  type Location,
  type Problem,
  readLocated,
  type SyntaxProblem,
} from "@quorumkit/schema";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import type { Path } from "../args/leaves.ts";
import { clusterKey, isEncrypted, leavesOf, optionsOf, specKey, type StackText } from "./config.ts";
import { readTextFile, whyUnreadable } from "./project.ts";

/** The file of a shared spec, by the path that people are shown: its text, or why there is none. */
export type SharedFile = { path: string; text: string } | { path: string; unreadable: string };

/** A place in the stack file, or in the shared one. Its line is 0 where the config has no file. */
export interface FilePlace extends Location {
  /** Path of the shared file, where the place is in that. */
  file?: string;
}

/** A problem and where it stands. */
export interface PlacedProblem extends Problem, FilePlace {}

/** The path of the spec that a stack file names, from where its own path starts. */
export function sharedPathOf(stackPath: string, name: unknown): string | undefined {
  if (typeof name !== "string" || name === "") return undefined;
  return isAbsolute(name) ? name : join(dirname(stackPath), name);
}

/** Reads the file that `name` leads to from a stack file; `stackPath` starts at `directory`. */
export function openShared(stackPath: string, name: unknown, directory = "."): SharedFile | undefined {
  const path = sharedPathOf(stackPath, name);
  if (path === undefined) return undefined;
  try {
    return { path, text: readTextFile(resolve(directory, path)) };
  } catch (error) {
    return { path, unreadable: whyUnreadable(error) };
  }
}

/** What a stack says of its cluster, in both files. */
interface Layered {
  /** As files have it; undefined where neither has a cluster. */
  wire: unknown;
  /** Why the shared file is of no use. */
  problems: PlacedProblem[];
  /** The place of an option, in the file that has it. */
  locate: (path: string) => FilePlace;
}

/** What is no YAML, with its place. */
export function syntaxProblem({ message, ...place }: SyntaxProblem): PlacedProblem {
  return { severity: "error", path: "", message, want: "well-formed YAML or JSON", rule: "syntax", ...place };
}

/** Lays `own`, the cluster of a stack, over the spec that `name` leads to. Lists are replaced as a whole. */
export function layOverShared(
  inStack: StackText["locate"],
  own: unknown,
  name: unknown,
  shared: SharedFile | undefined,
): Layered {
  const locate = (path: string) => inStack(clusterKey, path);
  const alone = (problems: PlacedProblem[]): Layered => ({ wire: own, problems, locate });
  if (name === undefined) return alone([]);
  if (shared === undefined || "unreadable" in shared) {
    const message =
      shared === undefined ? `${specKey} must name a file` : `${shared.path} can't be read: ${shared.unreadable}`;
    const place = inStack(specKey);
    return alone([{ ...problemOf(specKey, message, "a path from the stack file, for example prod.yaml"), ...place }]);
  }
  const file = shared.path;
  const document = readLocated(shared.text);
  const { value } = document;
  const problems = [
    ...document.syntaxErrors.map(syntaxProblem),
    ...(document.syntaxErrors.length > 0 ? [] : problemsOf(value)).map((problem) => ({
      ...problem,
      ...document.locate(problem.path),
    })),
  ];
  if (problems.length > 0 || !isMap(value)) return alone(problems.map((problem) => ({ ...problem, file })));
  return {
    wire: own === undefined ? value : isMap(own) ? layer(value, own) : own,
    problems: [],
    locate: (path) => (isOwn(own, value, path.split(/[.[]/)) ? locate(path) : { ...document.locate(path), file }),
  };
}

/** The stack file first, then the shared one, each from its top. */
export function byPlace(a: FilePlace, b: FilePlace): number {
  return Number(a.file !== undefined) - Number(b.file !== undefined) || a.line - b.line || a.column - b.column;
}

/** `stacks/prod.yaml:12:7`. */
export function describePlace(stackPath: string, { file = stackPath, line, column }: FilePlace): string {
  return line === 0 ? file : `${file}:${line}:${column}`;
}

/** What neither file has is missed in the shared one: there it is mended for all stacks. */
function isOwn(own: unknown, shared: unknown, [key, ...rest]: readonly string[]): boolean {
  if (own === undefined) return false;
  if (key === undefined || !isMap(own) || !isMap(shared)) return true;
  return isOwn(own[key], shared[key], rest);
}

function problemsOf(value: unknown): Problem[] {
  if (!isMap(value) || "config" in value) {
    return [problemOf("", "a shared spec holds the options of a cluster at its top", "name: orders, and so on")];
  }
  return listSecrets(value).map((path) =>
    problemOf(
      path,
      "secrets belong in stack files, for Pulumi encrypts and decrypts only those",
      `pulumi config set --secret --path '${clusterKey}.${path}' in each stack`,
    ),
  );
}

function listSecrets(value: unknown): string[] {
  const optionAt = optionsOf(value);
  const isSecret = (path: Path) => {
    const option = optionAt(path);
    return option !== undefined && findDetails(option)?.secret === true;
  };
  const places = leavesOf(value).flatMap(({ path, leaf }) => {
    const around = path.map((_, index) => path.slice(0, index + 1)).find(isSecret);
    return around !== undefined || isEncrypted(leaf) ? [formatPath(around ?? path)] : [];
  });
  return [...new Set(places)];
}

function problemOf(path: string, message: string, want: string): Problem {
  return { severity: "error", path, message, want, rule: "shared-spec" };
}
