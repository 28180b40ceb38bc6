/** Pulumi projects in temporary folders: this repository's own program and stacks, and user programs. */
import { execFile } from "node:child_process";
import { cp, mkdir, mkdtemp, readdir, readFile, realpath, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, delimiter, dirname, join } from "node:path";
import { LocalWorkspace, type Stack } from "@pulumi/pulumi/automation/index.js";
import { stringify } from "yaml";
import {
  findNodes,
  identify,
  type ProcessIdentity,
  signalProcess,
  waitForExit,
} from "../../components/provider/process/process-table.ts";
import type { Need } from "../../toolchain/installer/provide.mjs";
import { runtimeDirectory } from "./runtime.ts";
import { ensureTools, root } from "./toolchain.ts";
import { until } from "./until.ts";

/** Spec sections in file notation. */
export type Changes = Readonly<Record<string, unknown>>;

/** Keeps all of Pulumi's state in `directory`, which must contain a `backend` folder. */
export function pulumiEnvironment(directory: string): Record<string, string> {
  return {
    PATH: [join(root, "node_modules", ".bin"), process.env["PATH"] ?? ""].join(delimiter),
    // Previews read backups with the SDK's credential chain, which must not query this host's metadata service.
    AWS_EC2_METADATA_DISABLED: "true",
    PULUMI_BACKEND_URL: `file://${directory}/backend`,
    PULUMI_CONFIG_PASSPHRASE: "test",
    PULUMI_HOME: join(directory, "home"),
    PULUMI_SKIP_UPDATE_CHECK: "true",
    QUORUMKIT_RUNTIME: runtimeDirectory,
  };
}

/** Repository paths that are symlinked into each project. */
const linkedPaths = [
  "node_modules",
  "components",
  "schema",
  "alerts",
  "dashboards",
  "node-runtime",
  "toolchain",
  "package.json",
];

/** A project in a temporary directory. */
export interface Project {
  directory: string;
  /** The environment that a command needs to use the project's stacks. */
  environment: Readonly<Record<string, string>>;
  /** The folder of its nodes' files: `<state>/quorumkit/<stack>/cluster`. */
  nodeDirectory: (stack: string) => string;
  /** Writes the stack file of `name`: a string verbatim, values as YAML. */
  write: (name: string, file: string | StackValues) => Promise<void>;
  /** Encrypts a value for the stack file of `name` and returns the text that follows `secure:`. */
  encrypt: (name: string, value: string) => Promise<string>;
  /** Returns the Automation API stack `name`. */
  stack: (name: string) => Promise<Stack>;
  /** Runs the CLI. `text` is its combined output. */
  pulumi: (...args: string[]) => Promise<{ code: number; text: string }>;
  /** Returns the content of all files in the state backend. */
  readBackend: () => Promise<string>;
  /** Stops any remaining nodes and removes everything. */
  remove: () => Promise<void>;
}

interface StackValues {
  cluster: Record<string, unknown>;
  overrides?: Record<string, unknown>;
}

export async function createProject(): Promise<Project> {
  const directory = await realpath(await mkdtemp(join(tmpdir(), "quorumkit-engine-")));
  const stacks = join(directory, "stacks");
  await mkdir(stacks);
  await mkdir(join(directory, "backend"));
  for (const name of linkedPaths) await symlink(join(root, name), join(directory, name));
  await cp(join(root, "Pulumi.yaml"), join(directory, "Pulumi.yaml"));
  for (const name of await readdir(join(root, "stacks"))) {
    if (name.endsWith(".ts")) await symlink(join(root, "stacks", name), join(stacks, name));
    else await cp(join(root, "stacks", name), join(stacks, name), { recursive: true });
  }
  const state = join(directory, "state");
  const envVars = { ...pulumiEnvironment(directory), XDG_STATE_HOME: state };
  const nodeDirectory = (stack: string) => join(state, "quorumkit", stack, "cluster");
  return {
    directory,
    environment: envVars,
    nodeDirectory,
    write: (name, file) => {
      const text =
        typeof file === "string"
          ? file
          : stringify({
              config: {
                "quorumkit:cluster": file.cluster,
                ...(file.overrides === undefined ? {} : { "quorumkit:overrides": file.overrides }),
              },
            });
      return keepSalt(join(stacks, `Pulumi.${name}.yaml`), text);
    },
    stack: (name) => LocalWorkspace.createOrSelectStack({ stackName: name, workDir: directory }, { envVars }),
    encrypt: async (name, value) => {
      const args = ["config", "set", "--stack", name, "--secret", "quorumkit:encrypted", value, "--non-interactive"];
      const { code, text } = await run(args, directory, { ...process.env, ...envVars });
      const secure = /quorumkit:encrypted:\s+secure: (\S+)/.exec(
        await readFile(join(stacks, `Pulumi.${name}.yaml`), "utf8"),
      );
      if (code !== 0 || secure?.[1] === undefined) throw new Error(`nothing was encrypted: ${text}`);
      return secure[1];
    },
    pulumi: (...args) =>
      run([...args, "--non-interactive", "--color", "never"], directory, { ...process.env, ...envVars }),
    readBackend: async () => {
      const entries = await readdir(join(directory, "backend"), { recursive: true, withFileTypes: true });
      const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
      return (await Promise.all(files.map((file) => readFile(file, "utf8")))).join("\n");
    },
    remove: async () => {
      for (const identity of await findNodesUnder(state)) await stop(identity);
      await rm(directory, { recursive: true, force: true });
    },
  };
}

/** Returns the running nodes whose config files are in a state directory. */
export async function findNodesUnder(directory: string): Promise<ProcessIdentity[]> {
  const files = await readdir(directory, { recursive: true }).catch(() => []);
  const configFiles = files.filter((file) => basename(file) === "node.yaml");
  return (await Promise.all(configFiles.map((file) => findNodes(join(directory, file))))).flat();
}

/** Finds the project's quorumkit provider and the engine that started it. */
export function findProvider(project: Project): Promise<{ engine: ProcessIdentity; provider: ProcessIdentity }> {
  return until("the provider runs", 90_000, async () => {
    for (const pid of (await readdir("/proc")).filter((entry) => /^\d+$/.test(entry))) {
      const read = (file: string) => readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "");
      if (!/provider\/main\.ts/.test(await read("cmdline"))) continue;
      if (!(await read("environ")).includes(project.directory)) continue;
      const parent = /^PPid:\s*(\d+)$/m.exec(await read("status"))?.[1];
      const [engine, provider] = await Promise.all([identify(Number(parent)), identify(Number(pid))]);
      if (engine !== undefined && provider !== undefined) return { engine, provider };
    }
    return undefined;
  });
}

/** Tries SIGTERM first, because a killed node leaves its etcd running. */
async function stop(identity: ProcessIdentity): Promise<void> {
  await signalProcess(identity, "SIGTERM");
  if (await waitForExit(identity, 20_000)) return;
  await signalProcess(identity, "SIGKILL");
  await waitForExit(identity, 10_000);
}

function run(args: string[], cwd: string, env: NodeJS.ProcessEnv): Promise<{ code: number; text: string }> {
  return new Promise((resolve) => {
    execFile("pulumi", args, { cwd, env, maxBuffer: 64 * 1024 * 1024 }, (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : typeof error.code === "number" ? error.code : 1, text: stdout + stderr });
    });
  });
}

/** Preserves the encryption salt that Pulumi writes to the stack file. */
async function keepSalt(path: string, text: string): Promise<void> {
  const before = await readFile(path, "utf8").catch(() => "");
  const salt = before.split("\n").filter((line) => line.startsWith("encryptionsalt:"));
  await writeFile(path, [text.trimEnd(), ...salt, ""].join("\n"));
}

/** Helpers to update a stack. Each one rewrites the stack file first. */
export abstract class StackUnderTest {
  readonly project: Project;
  readonly stack: Stack;

  constructor(project: Project, stack: Stack) {
    this.project = project;
    this.stack = stack;
  }

  /** Writes the stack file with these changes. Maps are merged; lists and scalars are replaced. */
  abstract write(changes?: Changes, overrides?: Record<string, unknown>): Promise<void>;

  async up(changes: Changes = {}): Promise<string> {
    await this.write(changes);
    const { stdout, stderr } = await this.stack.up({ color: "never" });
    return stdout + stderr;
  }

  async preview(changes: Changes): Promise<string> {
    await this.write(changes);
    const { stdout, stderr } = await this.stack.preview({ diff: true, color: "never" });
    return stdout + stderr;
  }

  /** Runs an update that must fail and returns its output. */
  async failingUp(changes: Changes, overrides?: Record<string, unknown>): Promise<string> {
    await this.write(changes, overrides);
    return this.#failing("up", "--yes", "--skip-preview");
  }

  /** Runs a preview that must fail and returns its output. */
  async failingPreview(changes: Changes, overrides?: Record<string, unknown>): Promise<string> {
    await this.write(changes, overrides);
    return this.#failing("preview");
  }

  async #failing(...args: string[]): Promise<string> {
    const { code, text } = await this.project.pulumi(...args, "--stack", this.stack.name);
    if (code === 0) throw new Error(`it should have failed:\n${text}`);
    return text;
  }
}

/** Locations of the packages that a user program imports. */
const packages: Readonly<Record<string, string>> = {
  "@quorumkit": "node_modules/@quorumkit",
  /** The most recent build. */
  quorumkit: ".",
  "@pulumi/pulumi": "node_modules/@pulumi/pulumi",
  "@pulumi/kubernetes": "node_modules/@pulumi/kubernetes",
};

/** Writes a TypeScript program to a folder and returns its stack. Its nodes keep their files in that folder too. */
export async function createConsumerStack(
  folder: string,
  text: string,
  needs: readonly Need[] = ["kubernetes"],
): Promise<Stack> {
  await mkdir(join(folder, "backend"), { recursive: true });
  for (const [name, path] of Object.entries(packages)) {
    const link = join(folder, "node_modules", name);
    await mkdir(dirname(link), { recursive: true });
    await symlink(join(root, path), link);
  }
  const runtime = "runtime: { name: nodejs, options: { typescript: false } }";
  await writeFile(join(folder, "Pulumi.yaml"), `name: shop\nmain: index.ts\n${runtime}\n`);
  await writeFile(join(folder, "package.json"), '{ "type": "module" }\n');
  await writeFile(join(folder, "index.ts"), text);
  const { cli, pluginFolders } = await ensureTools({ needs });
  const environment = pulumiEnvironment(folder);
  const path = [environment["PATH"] ?? "", ...pluginFolders].join(delimiter);
  const envVars = { ...environment, PATH: path, QUORUMKIT_PULUMI: cli, XDG_STATE_HOME: join(folder, "state") };
  return LocalWorkspace.createOrSelectStack({ stackName: "test", workDir: folder }, { envVars });
}
