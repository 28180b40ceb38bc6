/** Selects the stacks that a change affects, based on the files that git reports as changed. */
import { existsSync } from "node:fs";
import { basename, dirname, join, matchesGlob, relative, resolve } from "node:path";
import { isMap, readLocated } from "@quorumkit/schema";
import { fromJson, parseStackText, specKey } from "@quorumkit/components/internal/plan/stack-file/config.ts";
import { findProjectName } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import { resolveSharedPath } from "@quorumkit/components/internal/plan/stack-file/shared-spec.ts";
import { capture } from "@quorumkit/toolchain/installer/scripts.ts";
import type { StackSource } from "../stack.ts";

/** Read-only git queries. */
export interface Git {
  /** Resolves a name to a full commit hash. Empty outside a repository. */
  commit: (name: string) => Promise<string>;
  /** The directory's path in the repository. Empty at the root and outside a repository. */
  prefix: () => Promise<string>;
  /** Whether the commit is an ancestor of HEAD. */
  isAncestor: (commit: string) => Promise<boolean>;
  /** Lists files that differ between a commit and the working tree, with both names of moved files. */
  changedSince: (commit: string) => Promise<string[]>;
  /** Returns a file's content at a commit. Undefined if it does not exist there or `commit` is empty. */
  textAt: (commit: string, file: string) => Promise<string | undefined>;
}

/** Opens the repository that contains a directory. Paths are absolute. */
export function openGit(directory: string): Git {
  const tryGit = (...args: string[]) => capture("git", ["-C", directory, ...args], { timeout: 60_000 });
  const runGit = async (...args: string[]) => {
    const { code, stdout, stderr } = await tryGit(...args);
    if (code === 0) return stdout;
    throw new Error(`git ${args[0] ?? ""} failed: ${stderr.trim().split("\n")[0] ?? ""}`);
  };
  // Not `--show-toplevel`, which resolves symlinks, whereas the project's paths do not.
  const root = async () => resolve(directory, (await runGit("rev-parse", "--show-cdup")).replace(/\n$/, ""));
  return {
    commit: async (name) => {
      const { code, stdout } = await tryGit("rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`);
      return code === 0 ? stdout.trim() : "";
    },
    prefix: async () => (await tryGit("rev-parse", "--show-prefix")).stdout.replace(/\/?\n$/, ""),
    isAncestor: async (commit) => (await tryGit("merge-base", "--is-ancestor", commit, "HEAD")).code === 0,
    changedSince: async (commit) => {
      const top = await root();
      const names = [
        // The flags override git config that would hide changes outside the project, or in submodules.
        await runGit(
          "diff",
          "--no-renames",
          "--no-relative",
          "--ignore-submodules=none",
          "--name-only",
          "-z",
          commit,
          "--",
        ),
        // Includes stack files that are still untracked.
        await runGit("-C", top, "ls-files", "--others", "--exclude-standard", "-z"),
      ];
      return names.flatMap((text) => text.split("\0").filter((name) => name !== "")).map((name) => join(top, name));
    },
    textAt: async (commit, file) => {
      if (commit === "") return undefined;
      const { code, stdout } = await tryGit("show", `${commit}:${relative(await root(), file)}`);
      return code === 0 ? stdout : undefined;
    },
  };
}

export interface StackFile extends StackSource {
  stack: string;
  path: string;
}

/** Reads a stack file and its shared spec at a commit. Undefined if the commit has no such stack. */
export async function readStackAtCommit(git: Git, commit: string, file: string): Promise<StackSource | undefined> {
  const text = await git.textAt(commit, file);
  if (text === undefined) return undefined;
  const project = findProjectName(dirname(file));
  const path = resolveSharedPath(file, parseStackText(text, project).config[specKey]);
  if (path === undefined) return { text, project };
  const shared = await git.textAt(commit, path);
  return {
    text,
    project,
    shared: shared === undefined ? { path, unreadable: "it does not exist in that commit" } : { path, text: shared },
  };
}

export interface ProjectLayout {
  project: string;
  stackDirectory: string;
  /** `.yaml` */
  extension: string;
}

export interface AffectedStacks {
  stacks: string[];
  /** Stacks whose files the change deletes. */
  deleted: { stack: string; path: string }[];
  /** By stack: the changed files that it may read, other than its stack file and shared spec. */
  inputs: ReadonlyMap<string, readonly string[]>;
  /** Whether a changed file may be part of the program, which every stack runs. */
  program: boolean;
}

/** The only files that are assumed not to affect a program. Any other file may be an allow-list or a template. */
const documentation =
  /^(?:README|CHANGELOG|CONTRIBUTING|SECURITY|CODE_OF_CONDUCT|LICENSE|NOTICE|CODEOWNERS)(?:\.(?:md|adoc|rst|txt))?$/i;

/**
 * Finds the stacks that the changed files affect. `ignore` lists globs, relative to the project, of further files that no
 * program reads.
 */
export function findAffectedStacks(
  changed: readonly string[],
  stacks: readonly StackFile[],
  { project, stackDirectory, extension }: ProjectLayout,
  ignore: readonly string[] = [],
): AffectedStacks {
  const stackFileName = new RegExp(`^Pulumi\\.([^/]+)\\${extension}$`);
  const getStackName = (path: string) => stackFileName.exec(relative(stackDirectory, path))?.[1];
  const isSpecOf = ({ shared }: StackFile, path: string) =>
    shared !== undefined && resolve(project, shared.path) === path;
  const isIgnored = (path: string) =>
    documentation.test(basename(path)) || ignore.some((glob) => matchesGlob(relative(project, path), glob));
  const others = changed.filter(
    (path) => getStackName(path) === undefined && !stacks.some((file) => isSpecOf(file, path)),
  );
  const inputs = new Map(
    stacks.map((file) => {
      const referenced = getReferencedFiles(file, project);
      return [file.stack, others.filter((path) => referenced.has(path) || !isIgnored(path))] as const;
    }),
  );
  const isAffected = (file: StackFile) =>
    inputs.get(file.stack)?.length !== 0 || changed.some((path) => path === file.path || isSpecOf(file, path));
  return {
    stacks: stacks.filter(isAffected).map(({ stack }) => stack),
    deleted: changed.flatMap((path) => {
      const stack = getStackName(path);
      return stack === undefined || stacks.some((file) => file.path === path) ? [] : [{ stack, path }];
    }),
    inputs,
    program: others.some((path) => !isIgnored(path)),
  };
}

export function findDeletedReferences(changed: readonly string[], stack: StackFile, project: string): string[] {
  const referenced = getReferencedFiles(stack, project);
  return changed.filter((path) => referenced.has(path) && !existsSync(path)).map((path) => relative(project, path));
}

/** Resolves every string in a stack file and its shared spec as a path, relative to the project and to the file. */
function getReferencedFiles({ path, text, shared }: StackFile, project: string): ReadonlySet<string> {
  const texts: string[] = [];
  const collect = (value: unknown): void => {
    const inner = fromJson(value);
    if (typeof inner === "string") texts.push(inner);
    else if (Array.isArray(inner) || isMap(inner)) Object.values(inner).forEach(collect);
  };
  collect(parseStackText(text).config);
  if (shared !== undefined && "text" in shared) collect(readLocated(shared.text).value);
  return new Set(texts.flatMap((name) => [resolve(project, name), resolve(dirname(path), name)]));
}
