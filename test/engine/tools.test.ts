/** Missing tools are installed for a plain `pulumi up`: etcd by the provider, plugins by `quorumkit tools`. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createProject, type Project, pulumiEnvironment } from "../support/pulumi-project.ts";
import { run, tryRun } from "../support/command.ts";
import { freePorts } from "../support/ports.ts";
import { ensureEtcd, root } from "../support/toolchain.ts";
import { nodeCommand } from "../support/running-cluster.ts";

const name = "bare";
let etcd: string;
let project: Project;

before(async () => {
  etcd = await ensureEtcd();
  // Simulates a host with no etcd configured.
  delete process.env["QUORUMKIT_ETCD"];
  project = await createProject();
});

after(() => project.remove());

async function pulumi(...args: string[]): Promise<void> {
  const { code, text } = await project.pulumi(...args, "--stack", name);
  assert.equal(code, 0, text);
}

test("etcd is installed when a member starts, not during a preview", async () => {
  const [port, metrics, client, peer] = await freePorts(4);
  await project.write(name, {
    cluster: {
      name,
      system: "coordinator",
      preset: "development",
      api: { port },
      monitoring: { metrics_port: metrics },
      consensus: { engine: "etcd", client_port: client, peer_port: peer },
    },
  });
  await project.stack(name);
  const record = join(project.nodeDirectory(name), "data", "etcd-program");
  await pulumi("preview");
  assert.ok(!existsSync(record));
  await pulumi("up", "--yes", "--skip-preview");
  assert.equal(await readFile(record, "utf8"), `${etcd}\n`);
  const response = await fetch(`http://127.0.0.1:${port}/api/v1/ready`);
  assert.equal(((await response.json()) as { ready: boolean }).ready, true);
});

test("recover starts the member with that etcd, also after the loss of its data directory", async () => {
  const home = project.nodeDirectory(name);
  const args = [nodeCommand, "recover", "restart", "--config", join(home, "node.yaml"), "--yes"];
  const env = { PATH: "" };
  const refused = await tryRun(process.execPath, args, { env: { ...env, QUORUMKIT_ETCD: join(home, "missing") } });
  assert.match(refused.stderr, /cannot be started: QUORUMKIT_ETCD/);
  assert.match(await run(process.execPath, [...args, "--stop", "--json"], { env }), /"stopped": ?"stopped"/);
  await rm(join(home, "data"), { recursive: true });
  await run(process.execPath, [...args, "--start"], { env });
});

test("plugins are installed where every Pulumi finds them", async () => {
  await project.write("containers", { cluster: { name, system: "coordinator", target: { kind: "compose" } } });
  const script = JSON.stringify(join(root, "toolchain", "installer", "stack.mjs"));
  const request = JSON.stringify({ project: project.directory, stack: "containers" });
  const source = `import { installTools } from ${script}; console.log(await installTools(${request}));`;
  const env = {
    ...process.env,
    ...pulumiEnvironment(project.directory),
    // Remove the plugin's folder, which tests have on their PATH.
    PATH: (process.env["PATH"] ?? "")
      .split(":")
      .filter((folder) => !folder.includes("pulumi-resource-docker"))
      .join(":"),
  };
  const printed = await run(process.execPath, ["--input-type=module", "-e", source], { env });
  const [, plugin = ""] = /^plugin docker +(\S+)$/m.exec(printed) ?? [];
  assert.ok(plugin.startsWith(join(project.directory, "home", "plugins", "resource-docker-v")), printed);
  assert.ok(existsSync(plugin));
});
