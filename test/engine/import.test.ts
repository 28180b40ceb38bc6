/** A different program adopts a running node with `pulumi import` and the generated code, or reads it with `get`. */
import assert from "node:assert/strict";
import { appendFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { after, before, test } from "node:test";
import { findNodes } from "../../components/provider/process/process-table.ts";
import { ensureBuilt } from "../../toolchain/installer/provide-tool.mjs";
import { importCodeTool } from "../../toolchain/testing/tools.mjs";
import { freePorts } from "../support/ports.ts";
import { createProject, type Project, pulumiEnvironment } from "../support/pulumi-project.ts";
import { tryRun, run } from "../support/command.ts";

const token = "s3cr3t-admin-token-that-must-stay-encrypted";
let project: Project;
let configFile: string;
/** The program that adopts the node. */
let program: string;
let env: NodeJS.ProcessEnv;

before(async () => {
  project = await createProject();
  configFile = join(project.nodeDirectory("running"), "node.yaml");
  const [port, metricsPort] = await freePorts(2);
  const stack = await project.stack("running");
  await project.write("running", {
    cluster: {
      name: "running",
      system: "coordinator",
      preset: "development",
      api: { port },
      monitoring: { metrics_port: metricsPort },
      security: { admin_token: { secure: await project.encrypt("running", token) } },
    },
  });
  await stack.up({ color: "never" });

  program = join(project.directory, "imported");
  await mkdir(program);
  const runtime = "runtime: { name: nodejs, options: { typescript: false } }";
  await writeFile(join(program, "Pulumi.yaml"), `name: imported\nmain: index.ts\n${runtime}\n`);
  env = { ...process.env, ...pulumiEnvironment(project.directory) };
  await run("pulumi", ["stack", "init", "imported"], { cwd: program, env });
});

after(() => project.remove());

test("import exits with 0, and the generated program has no changes", async () => {
  const [node] = await findNodes(configFile);
  const writer = await ensureBuilt(importCodeTool, []);
  const { code, stdout, stderr } = await tryRun(
    "pulumi",
    ["import", "quorumkit:host:NodeProcess", "node", configFile, "--out", "index.ts", "--yes", "--non-interactive"],
    { cwd: program, env: { ...env, PATH: [writer, env["PATH"]].join(delimiter) } },
  );
  assert.equal(code, 0, stdout + stderr);
  const text = await readFile(join(program, "index.ts"), "utf8");
  assert.match(text, /import \* as quorumkit from "@quorumkit\/components";/);
  assert.match(text, /new quorumkit\.NodeProcess\("node", \{/);
  await run("pulumi", ["preview", "--expect-no-changes", "--non-interactive"], { cwd: program, env });
  await run("pulumi", ["up", "--yes", "--expect-no-changes", "--non-interactive"], { cwd: program, env });
  assert.deepEqual(await findNodes(configFile), [node]);
  // The generated code has the token in plain text, not marked as a secret.
  assert.ok(text.includes(token));
  assert.ok(!(await project.readBackend()).includes(token));
});

test("get reads the running node", async () => {
  const [node] = await findNodes(configFile);
  const line = `export const { pid } = quorumkit.NodeProcess.get("looked-up", ${JSON.stringify(configFile)});\n`;
  await appendFile(join(program, "index.ts"), line);
  await run("pulumi", ["up", "--yes", "--skip-preview", "--non-interactive"], { cwd: program, env });
  assert.equal(Number(await run("pulumi", ["stack", "output", "pid"], { cwd: program, env })), node?.pid);
});
