/** Runs the commands of "Install offline" and "Uninstall" in docs/installing.md for a local stack, in temporary home directories. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { cp, mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { basename, delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { stringify } from "yaml";
import { findNodes, signalProcess } from "../../components/provider/process/process-table.ts";
import { toolsDirectory } from "../../toolchain/installer/cache.mjs";
import { ownNetworkPrefix } from "../../toolchain/testing/node-tests.mjs";
import { run } from "../support/command.ts";
import { findCommands } from "../support/markdown.ts";
import { freePorts } from "../support/ports.ts";
import { runtimeDirectory } from "../support/runtime.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { ensureTools, root } from "../support/toolchain.ts";

/** The page deletes caches and state, so a change to it must not be able to reach those of this host. */
const confineRm = `rm() {
  for path; do [[ $path == -* || $path == "$HOME"/* ]] || { echo "$path is outside $HOME" >&2; exit 1; }; done
  command rm "$@"
}`;

async function writeProject(directory: string): Promise<void> {
  const [port, metricsPort] = await freePorts(2);
  const cluster = {
    name: "orders",
    system: "coordinator",
    api: { port },
    monitoring: { metrics_port: metricsPort },
    backup: { enabled: true },
  };
  const files = {
    "package.json": '{ "type": "module" }',
    "Pulumi.yaml": stringify({
      name: "orders",
      runtime: { name: "nodejs", options: { typescript: false } },
      main: "index.ts",
    }),
    "Pulumi.dev.yaml": stringify({ config: { "quorumkit:cluster": cluster } }),
    "index.ts":
      'import { loadStack, SingleNode } from "@quorumkit/components";\nnew SingleNode("orders", loadStack());',
  };
  await mkdir(directory);
  await symlink(join(root, "node_modules"), join(directory, "node_modules"));
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
}

function listFiles(directory: string): string[] {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => !entry.isDirectory()).map((entry) => join(entry.parentPath, entry.name));
}

/** No other variable is inherited. Pulumi ignores HOME, so it needs its own two. */
function createEnvironment(home: string, path: readonly string[]) {
  return {
    PATH: [dirname(process.execPath), ...path].join(delimiter),
    HOME: home,
    XDG_CACHE_HOME: join(home, ".cache"),
    XDG_CONFIG_HOME: join(home, ".config"),
    XDG_DATA_HOME: join(home, ".local", "share"),
    XDG_STATE_HOME: join(home, ".local", "state"),
    PULUMI_HOME: join(home, ".pulumi"),
    PULUMI_BACKEND_URL: `file://${home}`,
    PULUMI_SKIP_UPDATE_CHECK: "true",
    AWS_EC2_METADATA_DISABLED: "true",
    QUORUMKIT_RUNTIME: runtimeDirectory,
    npm_config_cache: join(dirname(home), "npm"),
    npm_config_offline: "true",
    npm_config_update_notifier: "false",
  };
}

test("a project and its tools are packed, and deployed in another home directory without a network", async (t) => {
  const folder = temporaryFolder().path;
  const { cli, pluginFolders } = await ensureTools();
  const tools = dirname(cli);
  // A CLI from the cache must travel in the archive. One that this host has installed stays on PATH.
  const isCached = tools.startsWith(toolsDirectory());
  const inherited = (process.env["PATH"] ?? "").split(delimiter).filter((each) => each !== tools);
  const path = [...(isCached ? [] : [tools]), ...pluginFolders, ...inherited];
  const connected = createEnvironment(join(folder, "connected"), path);
  const offline = createEnvironment(join(folder, "offline"), path);
  const nodes = () => findNodes(join(offline.XDG_STATE_HOME, "quorumkit", "orders", "dev", "orders", "node.yaml"));
  t.after(async () => {
    for (const identity of await nodes()) await signalProcess(identity, "SIGKILL");
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  await mkdir(offline.HOME);
  await mkdir(toolsDirectory(connected), { recursive: true });
  if (isCached) await cp(tools, join(toolsDirectory(connected), basename(tools)), { recursive: true });
  const project = join(folder, "orders");
  await writeProject(project);

  await run("bash", ["-ec", findCommands("installing", "tar -cf")], { cwd: project, env: connected });
  await rm(connected.HOME, { recursive: true });
  await rm(project, { recursive: true });
  const [command, ...args] = [...ownNetworkPrefix, "bash", "-ec", findCommands("installing", "tar -xf")];
  await run(command, args, { cwd: folder, env: offline });
  assert.equal((await nodes()).length, 1);
});

test("uninstalling a local stack leaves no process and no file", async (t) => {
  const folder = temporaryFolder().path;
  const home = join(folder, "home");
  const project = join(folder, "orders");
  const { cli, pluginFolders } = await ensureTools();
  const env = createEnvironment(home, [dirname(cli), ...pluginFolders, process.env["PATH"] ?? ""]);
  const nodeDirectory = join(env.XDG_STATE_HOME, "quorumkit", "orders", "dev", "orders");
  const nodes = () => findNodes(join(nodeDirectory, "node.yaml"));
  t.after(async () => {
    for (const identity of await nodes()) await signalProcess(identity, "SIGKILL");
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  const shell = (commands: string) => run("bash", ["-ec", `${confineRm}\n${commands}`], { cwd: project, env });
  const follow = (part: string) => shell(findCommands("installing", part));
  const findFiles = (pattern: RegExp) => listFiles(home).filter((file) => pattern.test(file.slice(home.length)));

  await writeProject(project);
  // Stands in for a downloaded tool, because this Pulumi CLI is on PATH.
  await mkdir(toolsDirectory(env), { recursive: true });
  await writeFile(join(toolsDirectory(env), "tool"), "");
  await shell("npx quorumkit start");
  assert.equal((await nodes()).length, 1);

  const report = await follow("quorumkit stop");
  assert.deepEqual(await nodes(), []);
  for (const kept of ["data", "data-backups"]) assert.ok(report.includes(join(nodeDirectory, kept)), report);
  for (const kept of [/store\.sqlite$/, /passphrase$/, /resource-quorumkit/, /stacks\/orders\/dev\.json$/]) {
    assert.notDeepEqual(findFiles(kept), [], `${kept.source} survives a destroy`);
  }

  await follow("quorumkit/orders/dev");
  assert.deepEqual(listFiles(env.XDG_STATE_HOME), []);
  await follow("pulumi stack rm");
  assert.deepEqual(findFiles(/orders\/dev/), []);
  assert.ok(!existsSync(join(project, "Pulumi.dev.yaml")));
  await follow("resource-quorumkit-");
  assert.deepEqual(findFiles(/quorumkit/), []);
  await follow('rm -rf "$HOME/.pulumi"');
  assert.deepEqual(listFiles(home), []);
});
