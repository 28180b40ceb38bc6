/** A program tells the Pulumi that runs it where the kit's provider is. */
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { delimiter, dirname, join, relative } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { shellQuote } from "@quorumkit/schema";
import { findProject, type Project } from "../../plan/stack-file/project.ts";
import { version } from "../../version.ts";

// How Pulumi finds the kit's provider. It looks for providers in its own folder, and nobody has published this one there:
// so a few lines of shell are put in that place, which start the provider of the package that put them there.

const program = "pulumi-resource-quorumkit";

/** In this package. */
export const provider = join(import.meta.dirname, "../..", "provider", program);

/**
 * Puts the provider into a folder of Pulumi.
 *
 * @returns what to do, where it can't and Pulumi doesn't find it elsewhere either
 */
export function placeProvider(home: string): string | undefined {
  try {
    writeLauncher(home, provider);
    return undefined;
  } catch (error) {
    const project = findProject(process.cwd());
    if (existsSync(launcherIn(home)) || isElsewhere(project)) return undefined;
    return explain(home, (error as NodeJS.ErrnoException).code ?? String(error), project);
  }
}

/** Makes the plugin in a folder of Pulumi, or leaves it where it is what it has to be. */
export function writeLauncher(home: string, target: string): void {
  const file = launcherIn(home);
  const text = launcher(target);
  if (readIfThere(file) === text) return;
  mkdirSync(dirname(file), { recursive: true });
  // Another program may start it at this moment.
  const draft = `${file}.${process.pid}`;
  writeFileSync(draft, text);
  chmodSync(draft, 0o755);
  renameSync(draft, file);
}

function launcherIn(home: string): string {
  return join(home, "plugins", `resource-quorumkit-v${version}`, program);
}

/** Several projects share the folder: each gets its own provider, as far as Pulumi is started in the project. */
function launcher(target: string): string {
  return `#!/bin/sh
# Written by quorumkit. Starts the provider of the project in which Pulumi works, else that of the last program.
directory=$PWD
until [ "$directory" = / ] || [ "$directory" = . ]; do
  provider=$directory/node_modules/quorumkit/dist/kit/components/provider/${program}
  if [ -x "$provider" ]; then exec "$provider" "$@"; fi
  directory=$(dirname "$directory")
done
provider=${shellQuote(target)}
if [ -x "$provider" ]; then exec "$provider" "$@"; fi
echo "quorumkit is not installed in $PWD, nor any more at $provider. Fix: npm install" >&2
exit 1
`;
}

export function readIfThere(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}

/** Whether Pulumi finds the provider elsewhere: by the file of the project, on the PATH, or where somebody debugs it. */
function isElsewhere(project: Project | undefined): boolean {
  if (/\bquorumkit:/.test(process.env["PULUMI_DEBUG_PROVIDERS"] ?? "")) return true;
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return project?.providers.includes("quorumkit") === true || folders.some((path) => existsSync(join(path, program)));
}

function explain(home: string, reason: string, project: Project | undefined): string {
  const path = relative(project?.directory ?? process.cwd(), dirname(provider));
  return (
    `Pulumi does not find the provider of quorumkit: ${join(home, "plugins")} can't be written (${reason}). ` +
    `Fix: let PULUMI_HOME name a folder that can, or add this line to Pulumi.yaml: ` +
    `plugins: { providers: [{ name: quorumkit, path: ${path} }] }`
  );
}

/** Folders of Pulumi in which it was offered. */
const offered = new Set<string>();

/**
 * Puts the provider where the Pulumi that runs this program finds it.
 * @throws pulumi.RunError where it can't, or where the machine has no Node.js that is new enough for the provider
 */
export function offerProvider(): void {
  if (offered.size === 0) requireNode();
  const homes = [...pulumiHomes(process.env, startedPrograms)].filter((home) => !offered.has(home));
  const problems = homes.flatMap((home) => placeProvider(home) ?? []);
  // With several homes nobody knows which one matters.
  const [problem] = problems;
  if (problem !== undefined && problems.length === homes.length && offered.size === 0)
    throw new pulumi.RunError(problem);
  for (const home of homes) offered.add(home);
}

/** Pulumi would call it a fault of the provider that it doesn't start. */
function requireNode(): void {
  if (Number(process.versions.node.split(".")[0]) >= 24) return;
  const { status, stderr, error } = spawnSync(provider, ["--check-node"], { encoding: "utf8" });
  if (status !== 0) throw new pulumi.RunError(error?.message ?? stderr.trim());
}

/**
 * Folders in which Pulumi may look: that of the CLI that runs this program, and of those that this program runs, as the
 * Automation API does, which can be given another one.
 */
export function pulumiHomes(
  environment: Readonly<Record<string, string | undefined>>,
  started: () => readonly string[],
): Set<string> {
  const own = environment["PULUMI_HOME"];
  const given = started().flatMap((variables) => /(?:^|\0)PULUMI_HOME=([^\0]+)/.exec(variables)?.[1] ?? []);
  return new Set([own === undefined || own === "" ? join(userInfo().homedir, ".pulumi") : own, ...given]);
}

/** The variables of the programs that this one has started, where the system tells. */
function startedPrograms(): string[] {
  try {
    const threads = readdirSync("/proc/self/task").map((thread) => `/proc/self/task/${thread}/children`);
    const children = threads.flatMap((file) => readFileSync(file, "utf8").split(" ").filter(Boolean));
    // One that has ended meanwhile says nothing of the others.
    return children.map((pid) => readIfThere(`/proc/${pid}/environ`) ?? "");
  } catch {
    return [];
  }
}
