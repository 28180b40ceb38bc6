/** The `quorumkit` package as users get it, and user projects outside this repository. */
import { existsSync } from "node:fs";
import { cp, mkdir, mkdtemp, readFile, realpath, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { sourceDate } from "../../toolchain/image/source-date.ts";
import { kit } from "../../toolchain/release/kit/paths.ts";
import { tryRun, run, type CommandResult } from "./command.ts";
import { hashFiles, listSources } from "./source-files.ts";
import { ensureTools, root, withLock } from "./toolchain.ts";

/** Everything that the package may be built from. The lock file represents node_modules. */
const sourcePatterns = [`{${[...manifest.workspaces, "docs", "examples"].join()}}/**/{*,.*}`, "{*.json,*.md,LICENSE}"];

const builtTarball = join(root, "dist", `${manifest.name}-${manifest.version}.tgz`);

/** Identifies the sources of the last build. Every build first removes this folder, so the file cannot outlive its build. */
const keyFile = join(kit, ".sources");

/** Builds the package, unless dist/ is up to date. Returns its tarball; dist/kit has its content. Do not modify either. */
export function packKit(): Promise<string> {
  const readKey = () => `${hashFiles(listSources(sourcePatterns))} ${sourceDate()}`;
  return withLock(
    join(root, "dist", "build.lock"),
    () => undefined,
    async () => {
      const key = readKey();
      if (existsSync(builtTarball) && existsSync(keyFile) && (await readFile(keyFile, "utf8")) === key)
        return builtTarball;
      await run(process.execPath, [join(root, "toolchain", "release", "kit", "build.ts")], { cwd: root });
      // If a source changed meanwhile, the build may have either version of it.
      if (readKey() === key) await writeFile(keyFile, key);
      return builtTarball;
    },
  );
}

/** Copies this checkout, including uncommitted changes. */
export async function copyCheckout(to: string): Promise<void> {
  const listed = await run("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard"], { cwd: root });
  for (const file of listed.split("\0").filter((name) => name !== "")) {
    await cp(join(root, file), join(to, file), { recursive: true }).catch((error: unknown) => {
      // Tracked by git, but deleted since.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    });
  }
}

/** Creates a repository with this checkout as its only commit. Returns an npm git URL pinned to that commit. */
export async function createRepository(folder: string): Promise<string> {
  await copyCheckout(folder);
  const git = (...args: string[]) =>
    run("git", ["-c", "user.name=test", "-c", "user.email=test@localhost", ...args], { cwd: folder });
  await git("init", "--quiet");
  await git("add", "--all");
  await git("commit", "--quiet", "--message", "Test");
  return `git+file://${folder}#${(await git("rev-parse", "HEAD")).trim()}`;
}

/** A user's project in a fresh folder, with its own Pulumi home and backend. */
export interface ConsumerProject {
  directory: string;
  env: NodeJS.ProcessEnv;
  /** Runs a command in the project, which must succeed. */
  run: (command: string, ...args: string[]) => Promise<string>;
  /** Runs Pulumi and returns the result for any exit code. */
  pulumi: (...args: string[]) => Promise<CommandResult>;
  remove: () => Promise<void>;
}

/** Creates a project from files, or copies one. From this repository, its PATH has only Node.js and Pulumi. */
export async function createConsumerProject(
  source: Readonly<Record<string, string>> | string,
): Promise<ConsumerProject> {
  const base = await realpath(await mkdtemp(join(tmpdir(), "quorumkit-project-")));
  const directory = join(base, "project");
  await mkdir(join(base, "backend"));
  if (typeof source === "string") await cp(source, directory, { recursive: true });
  else for (const [name, text] of Object.entries(source)) await write(join(directory, name), text);
  const { cli, pluginFolders } = await ensureTools();
  const own = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => !folder.includes("node_modules"));
  const env = {
    ...process.env,
    PATH: [dirname(cli), ...pluginFolders, join(root, "node_modules", "node", "bin"), ...own].join(delimiter),
    PULUMI_BACKEND_URL: `file://${base}/backend`,
    PULUMI_CONFIG_PASSPHRASE: "test",
    PULUMI_HOME: join(base, "home"),
    PULUMI_SKIP_UPDATE_CHECK: "true",
    PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: "true",
    XDG_STATE_HOME: join(base, "state"),
  };
  const options = { cwd: directory, env, timeout: 900_000 };
  return {
    directory,
    env,
    run: (command, ...args) => run(command, args, options),
    pulumi: (...args) => tryRun("pulumi", [...args, "--non-interactive", "--color", "never"], options),
    remove: () => rm(base, { recursive: true, force: true }),
  };
}

/**
 * Unpacks the tarball into a project without a registry. It links only the dependencies that the package declares, so an
 * undeclared import fails as it would for a user. Returns the package's folder.
 */
export async function installOffline(tarball: string, project: ConsumerProject): Promise<string> {
  const modules = join(project.directory, "node_modules");
  const folder = join(modules, "quorumkit");
  await mkdir(folder, { recursive: true });
  await run("tar", ["--extract", "--file", tarball, "--directory", folder, "--strip-components", "1"]);
  const packed = await readFile(join(folder, "package.json"), "utf8");
  const { dependencies, bin } = JSON.parse(packed) as { dependencies: object; bin: Record<string, string> };
  await mkdir(join(modules, ".bin"), { recursive: true });
  for (const [name, file] of Object.entries(bin)) await symlink(join(folder, file), join(modules, ".bin", name));
  for (const name of [...Object.keys(dependencies), "@pulumi/pulumi"]) {
    await mkdir(dirname(join(modules, name)), { recursive: true });
    await symlink(join(root, "node_modules", name), join(modules, name));
  }
  return folder;
}

async function write(file: string, text: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, text);
}
