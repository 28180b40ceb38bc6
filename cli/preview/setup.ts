/** Selects the stacks to preview, and sets up Pulumi. */
import { existsSync } from "node:fs";
import { relative } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { isMap } from "@quorumkit/schema";
import { findProject, listStacks, type Project } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import type { Need } from "@quorumkit/toolchain/installer/provide.mjs";
import { loadScript } from "../toolchain.ts";
import { findDeletedReferences, type Git, openGit, type StackFile, findAffectedStacks } from "./changed.ts";
import { queryPulumi, type Pulumi, quietEnvironment } from "./engine/pulumi.ts";
import { describeDeleted, type PreviewContext, readStackFiles } from "./preview-stack.ts";
import type { StackPreview } from "./report.ts";
import { type Forge, openForge } from "./forge/index.ts";

const { getConfiguredBackend, passphraseFile } = await loadScript("backend.mjs");
const { toolEnvironment } = await loadScript("environment.mjs");
const { detectNeeds } = await loadScript("project.mjs");
const { ensureTools } = await loadScript("provide.mjs");

export function openProject(directory: string): Project {
  const project = findProject(directory);
  if (project !== undefined) return project;
  throw new Error(`no Pulumi project found: there is no Pulumi.yaml in ${directory} or its parent directories`);
}

/** Opens the forge that `--comment` names, if any. */
export async function selectForge(options: Selection, project: Project, now: () => number): Promise<Forge | undefined> {
  return (
    options.comment && openForge(options.comment, await getScope(options, project), { env: process.env, now, wait })
  );
}

/** Identifies a preview by the project, its directory in the repository, and the given stacks and key. */
async function getScope({ stack = [], key }: Selection, { name = "", directory }: Project): Promise<string> {
  const prefix = await openGit(directory).prefix();
  const project = prefix === "" || prefix === name ? name : `${name} in ${prefix}`;
  return [project, stack.toSorted().join(","), key].filter(Boolean).join(" ");
}

export interface Selection {
  stack?: readonly string[];
  since?: string;
  ignore?: readonly string[];
  key?: string;
  comment?: "github" | "gitlab";
}

export interface SelectedStacks {
  git: Git;
  /** Full commit hashes. Empty if there is no such commit. */
  head: string;
  base: string;
  files: StackFile[];
  /** Stacks to preview even if Pulumi does not have them, because they were named or their files changed. */
  requested: readonly string[];
  /** By stack: referenced files that the change deletes. */
  missing: ReadonlyMap<string, readonly string[]>;
  /** By stack: changed files that it may read besides its stack file and shared spec, relative to the project. */
  inputs: ReadonlyMap<string, readonly string[]>;
  /** Whether every stack of the project is affected, including those without a stack file. */
  everything: boolean;
  deleted: StackPreview[];
  untouched: string[];
}

/** Selects the named stacks. If none is named, selects those that the change affects, or all. */
export async function selectStacks({ stack, since, ignore }: Selection, project: Project): Promise<SelectedStacks> {
  const git = openGit(project.directory);
  const all = readStackFiles(stack ?? listStacks(project.directory), project.directory);
  const base = since === undefined ? "" : await git.commit(since);
  if (base === "" && since !== undefined) {
    throw new Error(`--since ${since}: commit not found (in CI, fetch the full history)`);
  }
  const changed = base === "" ? [] : await git.changedSince(base);
  const { inputs, program, ...byFiles } = findAffectedStacks(
    changed,
    all,
    { ...project, project: project.directory },
    ignore,
  );
  const affected =
    base === "" || stack !== undefined ? { stacks: all.map((file) => file.stack), deleted: [] } : byFiles;
  return {
    git,
    head: await git.commit("HEAD"),
    base,
    files: all.filter((file) => affected.stacks.includes(file.stack)),
    requested: stack ?? all.filter((file) => changed.includes(file.path)).map((file) => file.stack),
    missing: new Map(all.map((file) => [file.stack, findDeletedReferences(changed, file, project.directory)])),
    inputs: new Map([...inputs].map(([name, paths]) => [name, paths.map((path) => relative(project.directory, path))])),
    everything: stack === undefined && (base === "" || program),
    deleted: affected.deleted.map((former) => describeDeleted(former.stack, former.path, project.directory, base)),
    untouched: all.map((file) => file.stack).filter((name) => !affected.stacks.includes(name)),
  };
}

/** Sets up Pulumi. Creates neither a login nor a passphrase, because new ones would only give an empty state. */
export async function openPulumi({ directory }: Project, needs: readonly Need[] = []): Promise<Pulumi> {
  const tools = await ensureTools({ needs });
  const env = quietEnvironment(toolEnvironment(tools, process.env, directory));
  return { cli: tools.cli, env: { ...env, ...getPassphraseEnv(env, passphraseFile(env)) }, project: directory };
}

/**
 * Determines the stacks to preview. `skipped` stacks have a file but do not exist in the backend; `deployed` stacks have
 * resources there.
 */
export async function preparePreview(
  { files, requested }: SelectedStacks,
  project: Project,
  options: Pick<PreviewContext, "probeNodes" | "policyArgs">,
): Promise<{ previewContext: PreviewContext; files: StackFile[]; skipped: string[]; deployed: string[] | undefined }> {
  const known = await listBackendStacks(await openPulumi(project));
  const existing = files.filter(({ stack }) => known?.has(stack) !== false || requested.includes(stack));
  // Plugins are slow to download, so install only those that these stacks need.
  const needs = existing.flatMap(({ text }) => detectNeeds(text));
  const pulumi = await openPulumi(
    project,
    [...new Set(needs)].filter((need) => need === "docker" || need === "kubernetes"),
  );
  const previewContext = { pulumi, project: project.name ?? "", backend: getConfiguredBackend(pulumi.env), ...options };
  // A backend that has none of the project's stacks is probably the wrong one, which must not pass as "nothing changes".
  const previewed = existing.length === 0 ? files : existing;
  return {
    previewContext,
    files: previewed,
    skipped: files.filter((file) => !previewed.includes(file)).map(({ stack }) => stack),
    deployed: known && [...known].flatMap(([stack, resources]) => (resources === 0 ? [] : [stack])),
  };
}

/** Resource counts by stack name; undefined if Pulumi cannot list the stacks, in which case each preview reports why. */
async function listBackendStacks(pulumi: Pulumi): Promise<Map<string, unknown> | undefined> {
  const listed = await queryPulumi(pulumi, ["stack", "ls", "--json"]);
  if (!Array.isArray(listed)) return undefined;
  return new Map(
    listed.filter(isMap).map(({ name, resourceCount = 0 }) => [String(name).replace(/^.*\//, ""), resourceCount]),
  );
}

/** Points Pulumi to the passphrase file from an earlier `start`, which it does not find automatically. */
export function getPassphraseEnv(env: NodeJS.ProcessEnv, savedFile: string): NodeJS.ProcessEnv {
  const given = env["PULUMI_CONFIG_PASSPHRASE"] !== undefined || env["PULUMI_CONFIG_PASSPHRASE_FILE"] !== undefined;
  return given || !existsSync(savedFile) ? {} : { PULUMI_CONFIG_PASSPHRASE_FILE: savedFile };
}
