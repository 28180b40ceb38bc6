/** What is previewed, and with what. */
import { existsSync } from "node:fs";
import { isMap } from "@quorumkit/schema";
import { findProject, listStacks, type Project } from "../../components/plan/stack-file/project.ts";
import type { Need } from "../../toolchain/provide.mjs";
import { loadScript } from "../toolchain.ts";
import { deletedFrom, type Git, openGit, type StackFile, touchedBy } from "./changed.ts";
import { askPulumi, type Pulumi, quietEnvironment } from "./engine/pulumi.ts";
import { describeGone, type Lookout, readStackFiles } from "./look.ts";
import type { StackPreview } from "./report.ts";

/** The project around a directory. */
export function openProject(directory: string): Project {
  const project = findProject(directory);
  if (project !== undefined) return project;
  throw new Error(`there is no Pulumi project here: no Pulumi.yaml in ${directory}, nor above it`);
}

/** The stacks that are looked at. */
export interface Chosen {
  git: Git;
  /** Full names of commits; empty where there is none. */
  head: string;
  base: string;
  files: StackFile[];
  /** Those of them that count even where Pulumi has no such stack: they were named, or the change writes their files. */
  meant: readonly string[];
  /** What their files name, and the change deletes. */
  missing: ReadonlyMap<string, readonly string[]>;
  gone: StackPreview[];
  untouched: string[];
}

/** Those that were named; else those that the change touches, or all. */
export async function chooseStacks(
  { stack, since }: { stack?: readonly string[]; since?: string },
  project: Project,
): Promise<Chosen> {
  const git = openGit(project.directory);
  const all = readStackFiles(stack ?? listStacks(project.directory), project.directory);
  const base = since === undefined ? "" : await git.commit(since);
  if (base === "" && since !== undefined) {
    throw new Error(`--since ${since}: git knows no such commit (in CI: fetch the whole history)`);
  }
  const changed = base === "" ? [] : await git.changedSince(base);
  const touched =
    base === "" || stack !== undefined
      ? { stacks: all.map((file) => file.stack), gone: [] }
      : touchedBy(changed, all, { ...project, project: project.directory });
  return {
    git,
    head: await git.commit("HEAD"),
    base,
    files: all.filter((file) => touched.stacks.includes(file.stack)),
    meant: stack ?? all.filter((file) => changed.includes(file.path)).map((file) => file.stack),
    missing: new Map(all.map((file) => [file.stack, deletedFrom(changed, file, project.directory)])),
    gone: touched.gone.map((former) => describeGone(former.stack, former.path, project.directory, base)),
    untouched: all.map((file) => file.stack).filter((name) => !touched.stacks.includes(name)),
  };
}

/**
 * Gets Pulumi, and the stacks that there are to look at. Neither a login nor a passphrase is made: what they would open is
 * empty.
 */
export async function openLookout(
  { files, meant }: Pick<Chosen, "files" | "meant">,
  project: Project,
  look: boolean,
): Promise<{ lookout: Lookout; files: StackFile[] }> {
  const [{ provideTools }, { toolEnvironment }, { needsNamedIn }, { chosenBackend, passphraseFile }] =
    await Promise.all([
      loadScript("provide.mjs"),
      loadScript("environment.mjs"),
      loadScript("project.mjs"),
      loadScript("backend.mjs"),
    ]);
  const open = async (needs: readonly Need[]): Promise<Pulumi> => {
    const tools = await provideTools({ needs });
    const env = quietEnvironment(toolEnvironment(tools, process.env, project.directory));
    return { cli: tools.cli, env: { ...env, ...passphraseOf(env, passphraseFile(env)) }, project: project.directory };
  };
  const known = await stacksOf(await open([]));
  const there = files.filter(({ stack }) => known?.includes(stack) !== false || meant.includes(stack));
  // Plugins take long to get: only what these stacks need.
  const needs = there.flatMap(({ text }) => needsNamedIn(text));
  const pulumi = await open([...new Set(needs)].filter((need) => need === "docker" || need === "kubernetes"));
  const lookout = { pulumi, project: project.name ?? "", backend: chosenBackend(pulumi.env), look };
  return { lookout, files: there };
}

/** Their names in stack files; undefined where Pulumi doesn't say: then each stack says why. */
async function stacksOf(pulumi: Pulumi): Promise<string[] | undefined> {
  const listed = await askPulumi(pulumi, ["stack", "ls", "--json"]);
  if (!Array.isArray(listed)) return undefined;
  return listed.filter(isMap).map(({ name }) => String(name).replace(/^.*\//, ""));
}

/** The one that an earlier start has made, which Pulumi doesn't find by itself. */
function passphraseOf(env: NodeJS.ProcessEnv, kept: string): NodeJS.ProcessEnv {
  const given = env["PULUMI_CONFIG_PASSPHRASE"] !== undefined || env["PULUMI_CONFIG_PASSPHRASE_FILE"] !== undefined;
  return given || !existsSync(kept) ? {} : { PULUMI_CONFIG_PASSPHRASE_FILE: kept };
}
