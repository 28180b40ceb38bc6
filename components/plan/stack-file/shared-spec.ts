/** A spec that several stacks share. `quorumkit:spec` names its file, and `quorumkit:cluster` is merged over it. */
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
import { clusterKey, isEncrypted, listLeaves, createOptionLookup, specKey, type ParsedStack } from "./config.ts";
import { readTextFile, whyUnreadable } from "./project.ts";

/** A shared spec's display path, with its text or the reason why it is unreadable. */
export type SharedFile = { path: string; text: string } | { path: string; unreadable: string };

/** A location in the stack file or the shared file. The line is 0 if the config has no file. */
export interface FileLocation extends Location {
  /** Path of the shared file, if the location is in it. */
  file?: string;
}

export interface StackFileProblem extends Problem, FileLocation {}

/** Resolves the shared spec's path relative to the stack file. */
export function resolveSharedPath(stackPath: string, name: unknown): string | undefined {
  if (typeof name !== "string" || name === "") return undefined;
  return isAbsolute(name) ? name : join(dirname(stackPath), name);
}

/** Reads the shared spec that a stack file names. `stackPath` is relative to `directory`. */
export function readSharedSpec(stackPath: string, name: unknown, directory = "."): SharedFile | undefined {
  const path = resolveSharedPath(stackPath, name);
  if (path === undefined) return undefined;
  try {
    return { path, text: readTextFile(resolve(directory, path)) };
  } catch (error) {
    return { path, unreadable: whyUnreadable(error) };
  }
}

interface MergedCluster {
  /** In file format. Undefined if neither file has a cluster. */
  wire: unknown;
  /** Why the shared file is unusable. */
  problems: StackFileProblem[];
  /** Returns the location of an option in the file that sets it. */
  locate: (path: string) => FileLocation;
}

export function syntaxProblem({ message, ...location }: SyntaxProblem): StackFileProblem {
  return { severity: "error", path: "", message, want: "well-formed YAML or JSON", rule: "syntax", ...location };
}

/** Merges `own`, the stack's cluster, over the shared spec `name`. Lists are replaced, not merged. */
export function mergeWithShared(
  inStack: ParsedStack["locate"],
  own: unknown,
  name: unknown,
  shared: SharedFile | undefined,
): MergedCluster {
  const locate = (path: string) => inStack(clusterKey, path);
  const withoutShared = (problems: StackFileProblem[]): MergedCluster => ({ wire: own, problems, locate });
  if (name === undefined) return withoutShared([]);
  if (shared === undefined || "unreadable" in shared) {
    const message =
      shared === undefined ? `${specKey} must name a file` : `cannot read ${shared.path}: ${shared.unreadable}`;
    const location = inStack(specKey);
    return withoutShared([
      { ...createProblem(specKey, message, "a path relative to the stack file, for example prod.yaml"), ...location },
    ]);
  }
  const file = shared.path;
  const document = readLocated(shared.text);
  const { value } = document;
  const problems =
    document.syntaxErrors.length > 0
      ? document.syntaxErrors.map(syntaxProblem)
      : sharedSpecProblems(value).map((problem) => ({ ...problem, ...document.locate(problem.path) }));
  if (problems.length > 0 || !isMap(value)) return withoutShared(problems.map((problem) => ({ ...problem, file })));
  return {
    wire: own === undefined ? value : isMap(own) ? layer(value, own) : own,
    problems: [],
    locate: (path) =>
      isInStackFile(own, value, path.split(/[.[]/)) ? locate(path) : { ...document.locate(path), file },
  };
}

/** Sorts the stack file before the shared file, then by line and column. */
export function compareLocations(a: FileLocation, b: FileLocation): number {
  return Number(a.file !== undefined) - Number(b.file !== undefined) || a.line - b.line || a.column - b.column;
}

/** `stacks/prod.yaml:12:7`. */
export function formatLocation(stackPath: string, { file = stackPath, line, column }: FileLocation): string {
  return line === 0 ? file : `${file}:${line}:${column}`;
}

/** An option that both files lack is attributed to the shared file, where one fix covers all stacks. */
function isInStackFile(own: unknown, shared: unknown, [key, ...rest]: readonly string[]): boolean {
  if (own === undefined) return false;
  if (key === undefined || !isMap(own) || !isMap(shared)) return true;
  return isInStackFile(own[key], shared[key], rest);
}

function sharedSpecProblems(value: unknown): Problem[] {
  if (!isMap(value) || "config" in value) {
    return [
      createProblem(
        "",
        "a shared spec must have the cluster options at its top level",
        "top-level options such as name: orders",
      ),
    ];
  }
  return listSecrets(value).map((path) =>
    createProblem(
      path,
      "secrets must be in a stack file, because Pulumi encrypts and decrypts only stack files",
      `pulumi config set --secret --path '${clusterKey}.${path}' in each stack`,
    ),
  );
}

function listSecrets(value: unknown): string[] {
  const optionAt = createOptionLookup(value);
  const isSecret = (path: Path) => {
    const option = optionAt(path);
    return option !== undefined && findDetails(option)?.secret === true;
  };
  const paths = listLeaves(value).flatMap(({ path, leaf }) => {
    const secretAncestor = path.map((_, index) => path.slice(0, index + 1)).find(isSecret);
    return secretAncestor !== undefined || isEncrypted(leaf) ? [formatPath(secretAncestor ?? path)] : [];
  });
  return [...new Set(paths)];
}

function createProblem(path: string, message: string, want: string): Problem {
  return { severity: "error", path, message, want, rule: "shared-spec" };
}
