/** Installs a launcher for the kit's provider, so that the Pulumi CLI that runs this program finds it. */
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { dirname, join, relative } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { shellQuote } from "@quorumkit/schema";
import { version } from "@quorumkit/schema/internal/version.ts";
import { findOnPath } from "@quorumkit/schema/internal/kit/find-on-path.ts";
import { findProject, type Project } from "../../plan/stack-file/project.ts";

// Pulumi searches its plugin directory for providers, and this one is not published. A small shell script is therefore
// installed there, which starts the provider of the package that installed it.

const program = "pulumi-resource-quorumkit";

export const provider = join(import.meta.dirname, "../..", "provider", program);

/**
 * Installs the launcher in a Pulumi home.
 * @returns an error message if that fails and Pulumi cannot find the provider elsewhere
 */
export function installProvider(home: string): string | undefined {
  try {
    writeLauncher(home, provider);
    return undefined;
  } catch (error) {
    const project = findProject(process.cwd());
    if (existsSync(launcherPath(home)) || isProviderAvailable(project)) return undefined;
    return describeInstallFailure(home, (error as NodeJS.ErrnoException).code ?? String(error), project);
  }
}

/** Writes the launcher to a Pulumi home, unless it is up to date. */
export function writeLauncher(home: string, target: string): void {
  const file = launcherPath(home);
  const text = launcherScript(target);
  if (readIfExists(file) === text) return;
  mkdirSync(dirname(file), { recursive: true });
  // Write atomically, because another program may be starting it.
  const temporary = `${file}.${process.pid}`;
  writeFileSync(temporary, text);
  chmodSync(temporary, 0o755);
  renameSync(temporary, file);
}

function launcherPath(home: string): string {
  return join(home, "plugins", `resource-quorumkit-v${version}`, program);
}

/** Projects share the Pulumi home, so the script prefers the provider of the project in which Pulumi was started. */
function launcherScript(target: string): string {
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

export function readIfExists(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}

/** Whether Pulumi finds the provider through the project file, the PATH or PULUMI_DEBUG_PROVIDERS. */
function isProviderAvailable(project: Project | undefined): boolean {
  if (/\bquorumkit:/.test(process.env["PULUMI_DEBUG_PROVIDERS"] ?? "")) return true;
  return project?.providers.includes("quorumkit") === true || findOnPath(program) !== undefined;
}

function describeInstallFailure(home: string, reason: string, project: Project | undefined): string {
  const path = relative(project?.directory ?? process.cwd(), dirname(provider));
  return (
    `Pulumi cannot find the quorumkit provider: ${join(home, "plugins")} is not writable (${reason}). ` +
    `Fix: set PULUMI_HOME to a writable directory, or add this line to Pulumi.yaml: ` +
    `plugins: { providers: [{ name: quorumkit, path: ${path} }] }`
  );
}

const installedHomes = new Set<string>();

/**
 * Installs the provider for the Pulumi CLI that runs this program.
 * @throws pulumi.RunError if that fails, or if the host's Node.js is too old for the provider
 */
export function ensureProviderInstalled(): void {
  if (installedHomes.size === 0) requireNode();
  const homes = [...pulumiHomes(process.env, readChildEnvironments)].filter((home) => !installedHomes.has(home));
  const problems = homes.flatMap((home) => installProvider(home) ?? []);
  // It is unknown which home is in use, so fail only if all of them fail.
  const [problem] = problems;
  if (problem !== undefined && problems.length === homes.length && installedHomes.size === 0)
    throw new pulumi.RunError(problem);
  for (const home of homes) installedHomes.add(home);
}

/** Otherwise Pulumi would report the failed start as a bug in the provider. */
function requireNode(): void {
  if (Number(process.versions.node.split(".")[0]) >= 24) return;
  const { status, stderr, error } = spawnSync(provider, ["--check-node"], { encoding: "utf8" });
  if (status !== 0) throw new pulumi.RunError(error?.message ?? stderr.trim());
}

/**
 * Returns the candidate Pulumi homes: that of the CLI that runs this program, and those of its child processes, because the
 * Automation API can set a different one.
 */
export function pulumiHomes(
  environment: Readonly<Record<string, string | undefined>>,
  started: () => readonly string[],
): Set<string> {
  const own = environment["PULUMI_HOME"];
  const given = started().flatMap((variables) => /(?:^|\0)PULUMI_HOME=([^\0]+)/.exec(variables)?.[1] ?? []);
  return new Set([own === undefined || own === "" ? join(userInfo().homedir, ".pulumi") : own, ...given]);
}

/** Returns the environments of this process's children, if the OS exposes them. */
function readChildEnvironments(): string[] {
  try {
    const threads = readdirSync("/proc/self/task").map((thread) => `/proc/self/task/${thread}/children`);
    const children = threads.flatMap((file) => readFileSync(file, "utf8").split(" ").filter(Boolean));
    // A child that has exited must not affect the others.
    return children.map((pid) => readIfExists(`/proc/${pid}/environ`) ?? "");
  } catch {
    return [];
  }
}
