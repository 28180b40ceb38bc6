/** Programs in YAML, Python and Go create the components through the provider of the packed package. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { buildFlags } from "../../toolchain/installer/go-build.mjs";
import { run } from "../support/command.ts";
import type { ConsumerProject } from "../support/packed-kit.ts";
import { freePortBlock } from "../support/ports.ts";
import { root } from "../support/toolchain.ts";
import {
  addPythonSdk,
  addSdk,
  clearPlugins,
  createProject,
  installPackage,
  type Project,
  providerPath,
} from "./project.ts";

let installation: ConsumerProject;

before(async () => {
  await run("npm", ["run", "sdks"], { cwd: root, timeout: 1_800_000 });
  installation = await installPackage();
});

after(() => installation.remove());

const up = ["up", "--yes", "--skip-preview"];

/** The examples use the default ports, which may be taken. Returns the other ports as arguments, except `monitoring`. */
async function freePortArgs(): Promise<{ metricsPort: number; args: Record<string, object> }> {
  const first = await freePortBlock(5, 10, 3);
  const args = {
    api: { port: first },
    p2p: { listenAddr: `/ip4/127.0.0.1/tcp/${first + 2}` },
    consensus: { clientPort: first + 3, peerPort: first + 4 },
  };
  return { metricsPort: first + 1, args };
}

/** Deploys an example, updates it, passes a wrong value and destroys it. `file` sets `members` to 3. */
async function runExample(project: Project, file: string): Promise<void> {
  const readOutputs = async () =>
    JSON.parse(await project.run("pulumi", "stack", "output", "--json", "--show-secrets")) as Record<string, string>;
  let address = "";
  try {
    await project.succeed(...up);
    const outputs = await readOutputs();
    address = outputs["address"] ?? "";
    const token = outputs["adminToken"] ?? assert.fail("no admin token");
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const key = `${address}/api/v1/kv/greeting`;
    assert.ok((await fetch(key, { method: "PUT", headers, body: '"hello"' })).ok);
    const readValue = async () => ((await (await fetch(key, { headers })).json()) as { value: unknown }).value;
    assert.ok(!(await project.run("pulumi", "stack", "export")).includes(token));

    await project.succeed("config", "set", "logLevel", "debug");
    assert.match(await project.succeed(...up), /NodeProcess .* updated/);
    const { configChecksums } = await readOutputs();
    assert.notDeepEqual(configChecksums, outputs["configChecksums"]);
    assert.equal(await readValue(), "hello");

    await project.edit(file, (text) => text.replace(/(members\W+)3/, "$14"));
    const { code, stdout, stderr } = await project.pulumi("up", "--yes");
    assert.notEqual(code, 0);
    assert.match(stdout + stderr, /orders \(quorumkit:local-cluster:LocalCluster\) has 1 problem:\s+members: .*got 4/);
    assert.doesNotMatch(stdout + stderr, /^\s+at .*\.[cm]?js:\d+/m);
    assert.equal(await readValue(), "hello");

    await project.edit(file, (text) => text.replace(/(members\W+)4/, "$13"));
    await clearPlugins(project);
    await project.succeed("preview", "--expect-no-changes");
    await clearPlugins(project);
  } finally {
    await project.succeed("destroy", "--yes", "--skip-preview");
  }
  await assert.rejects(fetch(`${address}/api/health`));
}

test("the YAML example deploys, updates and destroys a cluster", async () => {
  await using project = await createProject("examples/yaml", installation);
  await project.succeed("package", "add", providerPath);
  assert.ok((await readFile(join(project.directory, "Pulumi.yaml"), "utf8")).includes(`quorumkit: ${providerPath}`));
  await project.succeed("install");
  const { metricsPort, args } = await freePortArgs();
  const lines = Object.entries(args).map(([name, value]) => `      ${name}: ${JSON.stringify(value)}\n`);
  await project.edit("Pulumi.yaml", (text) =>
    text.replace("      monitoring:\n", `${lines.join("")}$&        metricsPort: ${metricsPort}\n`),
  );
  await runExample(project, "Pulumi.yaml");
});

test("the Python example deploys, updates and destroys a cluster", async () => {
  await using project = await createProject("examples/python", installation);
  await addPythonSdk(project);
  const { metricsPort, args } = await freePortArgs();
  const snakeCase = JSON.stringify(args).replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  await project.edit("__main__.py", (text) =>
    text.replace("monitoring={", `**${snakeCase}, $&"metrics_port": ${metricsPort}, `),
  );
  await runExample(project, "__main__.py");
});

test("a wrong value is reported if validation has to wait for a secret", async () => {
  await using project = await createProject("examples/yaml", installation);
  const properties = {
    name: "orders",
    system: "coordinator",
    api: { port: 70_000 },
    security: { adminToken: { "fn::secret": "secret-admin-token-0123456789abcdef" } },
  };
  const resources = { orders: { type: "quorumkit:single-node:SingleNode", properties } };
  const program = { name: "yaml", runtime: "yaml", packages: { quorumkit: providerPath }, resources };
  await project.edit("Pulumi.yaml", () => JSON.stringify(program));
  const { code, stdout, stderr } = await project.pulumi("preview", "--diff");
  assert.notEqual(code, 0);
  assert.match(stdout + stderr, /has 1 problem:\s+api\.port: .*got 70000/);
  assert.doesNotMatch(stdout + stderr, /secret-admin-token|^\s+at .*\.[cm]?js:\d+/m);
});

test("a YAML program lists hosts whose addresses are outputs", async () => {
  await using project = await createProject("examples/yaml", installation);
  const list = [{ name: "a", address: "${unknown.token}", roles: ["member", "load-balancer"] }];
  const properties = { name: "orders", system: "coordinator", target: { kind: "hosts", hosts: { list } } };
  const resources = {
    unknown: { type: "quorumkit:security:RandomToken" },
    orders: { type: "quorumkit:hosts:HostCluster", properties },
  };
  const program = { name: "yaml", runtime: "yaml", packages: { quorumkit: providerPath }, resources };
  await project.edit("Pulumi.yaml", () => JSON.stringify(program));
  assert.match(await project.succeed("preview"), /HostCluster orders create[^]*NodeUnit orders-unit-a create/);
});

interface Step {
  urn: string;
  newState: { parent?: string; provider?: string; protect?: boolean; inputs?: unknown };
}

/** Returns the JSON of a preview, and its resources by URN. Providers are left out: their settings depend on the SDK. */
async function previewResources(project: Project): Promise<{ text: string; resources: Record<string, object> }> {
  const text = await project.run("pulumi", "preview", "--json");
  const entries = (JSON.parse(text) as { steps: Step[] }).steps
    .filter(({ urn }) => !urn.includes("pulumi:providers:"))
    .map(({ urn, newState: { parent, provider, protect, inputs } }) => {
      // The name of a default provider contains the version that the SDK requested.
      return [urn, { parent, protect, inputs, provider: provider?.replace(/::default.*/, "") }] as const;
    });
  return { text, resources: Object.fromEntries(entries) };
}

test("all components have the same resources and inputs in Python as in JavaScript", async () => {
  await using project = await createProject("test/languages/all-components", installation);
  await addPythonSdk(project);
  project.env["FIRST_PORT"] = String(await freePortBlock(7, 10, 3));
  const python = await previewResources(project);
  for (const expected of [
    /Team\$quorumkit:single-node:SingleNode\$quorumkit:host:NodeProcess::single-process/,
    /LocalCluster\$quorumkit:host:NodeProcess::/,
    /ComposeCluster\$docker:index\/container:Container::/,
    /HostCluster\$quorumkit:host:ServiceUnit::hosts-load-balancer-a/,
    /KubernetesCluster\$kubernetes:apps\/v1:StatefulSet::/,
    /pulumi:providers:kubernetes::own::/,
    /pulumi:providers:docker::own::/,
    /"cost_center": "a"/,
    /"pagedTeam": "d"/,
    /network\.sendBufferSize: .*no effect/,
  ]) {
    assert.match(python.text, expected);
  }
  assert.doesNotMatch(python.text, /plain-admin-token|secret-directory/);

  await project.edit("Pulumi.yaml", (text) => text.replace("runtime: python", "runtime: nodejs\nmain: index.cjs"));
  assert.deepEqual(python.resources, (await previewResources(project)).resources);
});

test("a Go program compiles with the SDK and previews a cluster", async () => {
  await using project = await createProject("test/languages/go-program", installation);
  await addSdk(project, "go");
  // With the toolchain's settings, most packages are in the build cache.
  project.env["CGO_ENABLED"] = "0";
  const build = { binary: "program", folder: project.directory, package: "." };
  await project.run("go", "build", ...buildFlags(build), "-o", build.binary, build.package);
  const printed = await project.run("./program");
  assert.equal(printed.match(/\+ quorumkit:host:NodeProcess: \(create\)/g)?.length, 3, printed);
  assert.match(printed, /logLevel\s*: "debug"/);
});
