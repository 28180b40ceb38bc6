/** Runs the commands of a page as a new user would: unchanged, in order, in one shell, in a copy of this checkout. */
import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import type { TestContext } from "node:test";
import { ensurePackages } from "../../toolchain/bin/packages.mjs";
import { ownNetworkPrefix } from "../../toolchain/testing/node-tests.mjs";
import { run, tryRun } from "./command.ts";
import { matchesOutput, readSteps, type Step } from "./markdown.ts";
import { copyCheckout } from "./packed-kit.ts";
import { folderFor } from "./temporary.ts";
import { ensureTools, root } from "./toolchain.ts";
import type { UserHost } from "./user-host.ts";

export interface PageOptions {
  /** Selects the steps to run. Default: all. */
  filter?: (step: Step) => boolean;
  /** Commands that provide the page's prerequisites. They run first, in the same shell. */
  setUp?: string;
  /** Commands that run last, also after a failure, so that no node outlives the test. */
  tearDown?: string;
  /** Shell scripts by command name, for programs that cannot run in a test. */
  standIns?: Readonly<Record<string, string>>;
  /** Folders to add to PATH. */
  path?: readonly string[];
  env?: NodeJS.ProcessEnv;
  /** By default, root gets a network namespace, where the page's ports are free. Docker and Kubernetes need the host's. */
  hostNetwork?: boolean;
  /** Runs the page on this host, in a clone without packages. It shares the network of the real host. */
  userHost?: UserHost;
}

/**
 * Runs each `sh` block of a page. Every command must succeed. If a `text` or `json` block follows, the standard output must
 * match it (see {@link matchesOutput}).
 * @param page relative to the repository
 */
export async function runPage(t: TestContext, page: string, options: PageOptions = {}): Promise<void> {
  const steps = readSteps(page).filter(options.filter ?? (() => true));
  assert.ok(
    steps.length > 0 && readSteps(page).some(({ output }) => output !== undefined),
    `${page} shows no output to check`,
  );
  const home = folderFor(t);
  const [cwd, env] = await Promise.all([createClone(home, options), createEnvironment(home, options)]);
  const file = (index: number, stream: "out" | "err") => join(home, `step-${index}.${stream}`);
  const script = [
    // Files, unlike pipes, do not keep the test waiting for a process that a step leaves in the background.
    `exec >'${home}/shell.log' 2>&1`,
    `tear_down() { set +e\n${options.tearDown ?? ""}\nkill $(jobs -p) 2>/dev/null; }`,
    "trap tear_down EXIT",
    "set -eo pipefail",
    options.setUp ?? "",
    ...steps.map(({ commands }, index) => `{\n${commands}} >'${file(index, "out")}' 2>'${file(index, "err")}'`),
  ].join("\n");
  // SIGTERM, unlike the SIGKILL of tryRun, lets the shell tear down.
  const shell = ["timeout", "40m", "bash", "-c", script];
  const [program = "", ...args] = [
    ...(options.userHost?.prefix ?? (options.hostNetwork === true ? [] : ownNetworkPrefix)),
    ...shell,
  ];
  const { code } = await tryRun(program, args, { cwd, env, timeout: 45 * 60_000 });

  const problems = steps.flatMap(({ heading, commands, output }, index) => {
    if (!existsSync(file(index, "out"))) return [];
    const stdout = readFileSync(file(index, "out"), "utf8");
    const stderr = readFileSync(file(index, "err"), "utf8");
    const report = `${page}, "${heading}":\n${commands}printed:\n${stdout}\n${stderr}`;
    if (code !== 0 && !existsSync(file(index + 1, "out"))) return [`${report}\nand exited with ${code}`];
    return output === undefined || matchesOutput(output, stdout) ? [] : [`${report}\nbut the page shows:\n${output}`];
  });
  if (problems.length > 0) assert.fail(problems.join("\n\n"));
  assert.equal(code, 0, readFileSync(join(home, "shell.log"), "utf8"));
}

/** The clone has its packages already, except on a user's host. */
async function createClone(home: string, { userHost }: PageOptions): Promise<string> {
  const clone = join(home, "quorumkit");
  await Promise.all([copyCheckout(clone), ensurePackages(), ensureTools()]);
  if (userHost !== undefined) return clone;
  // With a symlink, the workspace packages would resolve to this checkout instead of the clone.
  const copy = 'cp -a --link "$1" "$2" 2>/dev/null || { rm -rf "$2" && cp -a "$1" "$2"; }';
  for (const folder of globSync("{,*/}node_modules", { cwd: root })) {
    await run("sh", ["-c", copy, "sh", join(root, folder), join(clone, folder)]);
  }
  return clone;
}

/** Keeps all state under `home`. As in a user's shell, PATH has no node_modules/.bin. */
async function createEnvironment(home: string, options: PageOptions): Promise<NodeJS.ProcessEnv> {
  const bin = join(home, "bin");
  await Promise.all([mkdir(bin), mkdir(join(home, "backend"))]);
  for (const [name, script] of Object.entries(options.standIns ?? {})) {
    await writeFile(join(bin, name), `#!/bin/bash\nset -euo pipefail\n${script}\n`, { mode: 0o755 });
  }
  const base = options.userHost?.env ?? process.env;
  const inherited = (base["PATH"] ?? "").split(delimiter).filter((folder) => !folder.includes("node_modules"));
  return {
    ...base,
    PATH: [bin, ...(options.path ?? []), ...inherited].join(delimiter),
    AWS_EC2_METADATA_DISABLED: "true",
    KUBECONFIG: join(home, "kubeconfig"),
    PULUMI_BACKEND_URL: `file://${home}/backend`,
    PULUMI_HOME: join(home, "pulumi"),
    // The test runner sets it, and `npx pulumi` would then skip the setup of the backend and the passphrase.
    QUORUMKIT_PULUMI: undefined,
    XDG_CONFIG_HOME: join(home, "config"),
    XDG_STATE_HOME: join(home, "state"),
    ...options.env,
  };
}
