/** The provider exits with its Pulumi process, however that ended, but first finishes its current operation on a node. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { freePorts } from "../support/ports.ts";
import { createProject, findProvider, type Project } from "../support/pulumi-project.ts";

const name = "killed";
let project: Project;
let ports: number[];
let configFile: string;

before(async () => {
  project = await createProject();
  ports = await freePorts(2);
  configFile = join(project.nodeDirectory(name), "node.yaml");
  await project.stack(name);
  await write("1Mi");
  await pulumi("up", "--yes", "--skip-preview").then(({ code, text }) => {
    assert.equal(code, 0, text);
  });
});

after(() => project.remove());

test("provider-left-behind: exits soon after Pulumi is killed during a preview", async () => {
  const preview = pulumi("preview");
  const { engine, provider } = await findProvider(project);
  await signalProcess(engine, "SIGKILL");
  assert.notEqual((await preview).code, 0);
  assert.ok(await waitForExit(provider, 60_000));
});

test("provider-left-behind: exits if Pulumi's preview output has no reader", async () => {
  await write("3Mi");
  const env = { ...process.env, ...project.environment };
  const preview = spawn("pulumi", ["preview", "--diff", "--stack", name], { cwd: project.directory, env });
  const ended = once(preview, "exit");
  const { provider } = await findProvider(project);
  preview.stdout.destroy();
  assert.notEqual((await ended)[0], 0);
  assert.ok(await waitForExit(provider, 60_000));
});

test("finishes restarting a node if Pulumi is killed during the restart", async () => {
  const [before] = await findNodes(configFile);
  assert.ok(before);
  await write("2Mi");
  const update = pulumi("up", "--yes", "--skip-preview");
  const { engine, provider } = await findProvider(project);
  assert.ok(await waitForExit(before, 60_000));
  await signalProcess(engine, "SIGKILL");
  assert.notEqual((await update).code, 0);
  assert.ok(await waitForExit(provider, 60_000));
  const response = await fetch(`http://127.0.0.1:${ports[0]}/api/v1/ready`);
  assert.equal(((await response.json()) as { ready: boolean }).ready, true);
});

function write(bodyLimit: string): Promise<void> {
  const [port, metricsPort] = ports;
  const options = { api: { port, body_limit: bodyLimit }, monitoring: { metrics_port: metricsPort } };
  return project.write(name, { cluster: { name, system: "coordinator", preset: "development", ...options } });
}

function pulumi(...args: string[]): ReturnType<Project["pulumi"]> {
  return project.pulumi(...args, "--stack", name);
}
