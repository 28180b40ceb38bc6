/** Projects in other languages than TypeScript, with the packed package installed as docs/languages.md describes. */
import assert from "node:assert/strict";
import { appendFile, cp, mkdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { installLanguageHosts } from "../../toolchain/testing/language-hosts.mjs";
import { createConsumerProject, type ConsumerProject, packKit } from "../support/packed-kit.ts";
import { ensureEtcd, ensureTools, root } from "../support/toolchain.ts";

/** The argument of `pulumi package add`. */
export const providerPath = "./node_modules/quorumkit/dist/kit/components/provider";

/** Disposing of it removes its files. */
export interface Project extends ConsumerProject, AsyncDisposable {
  python: string;
  /** Runs Pulumi, which must succeed, and returns all that it printed. */
  succeed: (...args: string[]) => Promise<string>;
  edit: (file: string, change: (text: string) => string) => Promise<void>;
}

/** Builds the package and installs it in an empty folder. All projects share this installation. */
export async function installPackage(): Promise<ConsumerProject> {
  const tarball = await packKit();
  const project = await createConsumerProject({ "Pulumi.yaml": "" });
  await project.run("npm", "install", "--prefix", ".", "--no-audit", "--no-fund", "--prefer-offline", tarball);
  return project;
}

/** Copies a folder of this repository, adds the installed package, and creates the stack `dev`. */
export async function createProject(folder: string, installation: ConsumerProject): Promise<Project> {
  const project = await createConsumerProject(join(root, folder));
  const { directory, env } = project;
  const hosts = join(directory, "..", "hosts");
  const python = await installLanguageHosts(hosts);
  const { pluginFolders } = await ensureTools({ needs: ["docker", "kubernetes"] });
  Object.assign(env, {
    PATH: [env["PATH"], hosts, ...pluginFolders].join(delimiter),
    QUORUMKIT_ETCD: await ensureEtcd(),
    // No test may reach this host's Docker daemon or a Kubernetes cluster.
    DOCKER_HOST: `unix://${join(directory, "no-docker.sock")}`,
    KUBECONFIG: join(directory, "no-kubeconfig"),
  });
  await project.run("cp", "--archive", "--link", join(installation.directory, "node_modules"), ".");
  await project.run("pulumi", "stack", "init", "dev");
  return {
    ...project,
    python,
    succeed: async (...args) => {
      const { code, stdout, stderr } = await project.pulumi(...args);
      assert.equal(code, 0, stdout + stderr);
      return stdout + stderr;
    },
    edit: async (file, change) => {
      await writeFile(join(directory, file), change(await readFile(join(directory, file), "utf8")));
    },
    [Symbol.asyncDispose]: project.remove,
  };
}

/**
 * Replaces `pulumi package add` for languages whose host cannot generate SDKs here: copies the SDK that `npm run sdks` has
 * written, and records the package.
 */
export async function addSdk({ directory }: Project, language: "python" | "go"): Promise<void> {
  await cp(join(root, "dist", "sdks", language), join(directory, "sdks", "quorumkit"), { recursive: true });
  await appendFile(join(directory, "Pulumi.yaml"), `packages:\n  quorumkit: ${providerPath}\n`);
}

/** Adds the Python SDK and installs it with pip, without changing the shared virtual environment. */
export async function addPythonSdk(project: Project): Promise<void> {
  const { directory, env, python } = project;
  await addSdk(project, "python");
  const target = join(directory, "..", "site-packages");
  const flags = ["--no-deps", "--no-build-isolation", "--no-index", "--target", target];
  await project.run(python, "-m", "pip", "install", ...flags, "./sdks/quorumkit");
  await symlink(dirname(dirname(python)), join(directory, "venv"));
  Object.assign(env, { PYTHONPATH: target, PULUMI_PYTHON_CMD: python });
}

/** Removes the plugins from the Pulumi home, so that the next command runs as on a colleague's host. */
export async function clearPlugins({ env }: Project): Promise<void> {
  const plugins = join(env["PULUMI_HOME"] ?? assert.fail(), "plugins");
  await rm(plugins, { recursive: true, force: true });
  await mkdir(plugins, { recursive: true });
}
