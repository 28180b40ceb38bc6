/** Runs the commands of "Uninstall" in docs/installing.md for a local stack, in a temporary home directory. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { stringify } from "yaml";
import { findNodes, signalProcess } from "../../components/provider/process/process-table.ts";
import { toolsDirectory } from "../../toolchain/installer/cache.mjs";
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

test("uninstalling a local stack leaves no process and no file", async (t) => {
  const folder = temporaryFolder().path;
  const [home, project] = [join(folder, "home"), join(folder, "orders")];
  const { cli, pluginFolders } = await ensureTools();
  // No other variable is inherited. Pulumi ignores HOME, so it needs its own two.
  const env = {
    PATH: [dirname(process.execPath), dirname(cli), ...pluginFolders, process.env["PATH"]].join(delimiter),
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
    npm_config_cache: join(folder, "npm"),
    npm_config_offline: "true",
    npm_config_update_notifier: "false",
  };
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
