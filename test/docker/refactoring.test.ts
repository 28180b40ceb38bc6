/** How refactoring the program around the components, without changing the clusters, affects containers and their data. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { LocalWorkspace, type Stack } from "@pulumi/pulumi/automation/index.js";
import { ComposeCluster, SingleNode } from "@quorumkit/components";
import { tryRun, run } from "../support/command.ts";
import { buildNodeImage, nodeImage, provideDocker, type Docker } from "../support/docker.ts";
import { ignoreEngineShutdownRejections } from "../support/inline-programs.ts";
import { createNodeClient, type NodeClient } from "../support/node-client.ts";
import { freePorts } from "../support/ports.ts";
import { pulumiEnvironment } from "../support/pulumi-project.ts";
import { temporaryFolder } from "../support/temporary.ts";

const name = `moves-${process.pid}`;
const image = `quorumkit-test/moves:${process.pid}`;
const token = "an-admin-token-that-is-long-enough-for-it";
const componentUrns = {
  lone: `urn:pulumi:${name}::shop::quorumkit:single-node:SingleNode::lone`,
  orders: `urn:pulumi:${name}::shop::quorumkit:compose:ComposeCluster::orders`,
};
const containers = [`${name}-lone-1`, `${name}-orders-1`];
const off = { enabled: false };

const resources = new AsyncDisposableStack();
let engine: Docker;
let home: string;
let stack: Stack;
let ports: number[];
let clients: NodeClient[];

/** How the program wraps its two components. */
interface Program {
  wrapped?: boolean;
  aliases?: boolean;
  /** The host of an explicit Docker provider. */
  provider?: string;
}

class Shop extends pulumi.ComponentResource {
  constructor() {
    super("test:own:Shop", "shop");
  }
}

function createClusters({ wrapped = false, aliases = false, provider }: Program): void {
  const [port = 0, metricsPort = 0, nodePort = 0] = ports;
  const options = (urn: string): pulumi.ComponentResourceOptions => ({
    ...(parent === undefined ? {} : { parent }),
    ...(aliases ? { aliases: [urn] } : {}),
    ...(given === undefined ? {} : { provider: given }),
  });
  const parent = wrapped ? new Shop() : undefined;
  const given = provider === undefined ? undefined : new docker.Provider("given", { host: provider });
  const common = { system: "coordinator", security: { adminToken: token } } as const;
  const dockerHost = engine.host;
  new SingleNode(
    "lone",
    {
      ...common,
      name: "lone",
      api: { port },
      monitoring: { metricsPort },
      target: { singleNode: { runOn: "container", container: { dockerHost, image } } },
    },
    options(componentUrns.lone),
  );
  new ComposeCluster(
    "orders",
    {
      ...common,
      name: "orders",
      members: 1,
      loadBalancer: off,
      monitoring: { alertingEnabled: false },
      observability: { prometheus: off, alertmanager: off, grafana: off, nodeExporter: off, nginxExporter: off },
      target: { kind: "compose", compose: { dockerHost, nodePort, image } },
    },
    options(componentUrns.orders),
  );
}

function createProgram(program: Program): () => Promise<void> {
  return () => {
    createClusters(program);
    return Promise.resolve();
  };
}

before(async () => {
  ignoreEngineShutdownRejections();
  engine = await provideDocker();
  resources.defer(() => engine.stop());
  resources.defer(removeLeftovers);
  const folder = temporaryFolder();
  resources.defer(() => {
    folder[Symbol.dispose]();
  });
  home = folder.path;
  await buildNodeImage(engine);
  await engine.docker("tag", nodeImage, image);
  ports = await freePorts(3);
  const [lone = 0, , orders = 0] = ports;
  clients = [lone, orders].map((port) => createNodeClient(`http://127.0.0.1:${port}`, token));
  // The program runs in this process, and stores the containers' files there.
  process.env["XDG_STATE_HOME"] = join(home, "state");
  const workDir = join(home, "project");
  for (const directory of [workDir, join(home, "backend")]) mkdirSync(directory);
  writeFileSync(join(workDir, "Pulumi.yaml"), "name: shop\nruntime: nodejs\n");
  const envVars = { ...pulumiEnvironment(home), DOCKER_CONFIG: join(home, "docker") };
  const program = () => Promise.resolve();
  stack = await LocalWorkspace.createOrSelectStack(
    { stackName: name, projectName: "shop", program },
    { workDir, envVars },
  );
});

after(() => resources.disposeAsync());

/** A pre-existing daemon keeps anything that is not removed. */
async function removeLeftovers(): Promise<void> {
  const docker = (...args: string[]) => tryRun("docker", ["--host", engine.host, ...args]);
  await docker("rm", "--force", ...containers);
  const { stdout } = await docker("volume", "ls", "--quiet", "--filter", `name=${name}`);
  await docker("volume", "rm", "--force", ...stdout.split("\n").filter((volume) => volume !== ""));
  await docker("network", "rm", `${name}-lone-1`, `${name}-orders`);
  await docker("image", "rm", "--force", image);
}

/** Runs an update and returns what it changed. */
async function up(program: Program = {}, replace: string[] = []): Promise<string[]> {
  const options = { color: "never", replace, program: createProgram(program) } as const;
  const { summary } = await stack.up(options);
  return Object.keys(summary.resourceChanges ?? {});
}

/** Runs a preview that must fail, and returns its output. */
async function failingPreview(program: Program = {}): Promise<string> {
  try {
    await stack.preview({ color: "never", program: createProgram(program) });
  } catch (error) {
    return (error as Error).message;
  }
  return assert.fail("it was not refused");
}

async function ids(): Promise<string[]> {
  return (await engine.docker("inspect", "--format", "{{.Id}}", ...containers)).trim().split("\n");
}

/** Asserts that both nodes serve the data that was written first. */
async function assertDataIntact(): Promise<void> {
  for (const client of clients) {
    assert.equal((await client.ready()).ready, true);
    assert.equal(await client.get("kept"), "since the first start");
  }
}

/** Returns the URNs of resources whose types have these suffixes. */
async function findUrns(...types: string[]): Promise<string[]> {
  const { deployment } = (await stack.exportStack()) as { deployment: { resources: { urn: string }[] } };
  const urns = deployment.resources.map(({ urn }) => urn);
  return urns.filter((urn) => types.some((type) => urn.split("::")[2]?.endsWith(`:${type}`)));
}

test("resources that only check or write files are replaced without replacing the containers", async () => {
  await up();
  for (const client of clients) await client.put("kept", "since the first start");
  const originalIds = await ids();
  const urns = await findUrns("DockerHost", "NodeConfigFile", "NodeReady", "LeaderLast", "RemoteImage", "Volume");
  assert.equal(urns.length, 12);
  await up({}, urns);
  await assertDataIntact();
  assert.deepEqual(await ids(), originalIds);
  assert.deepEqual(await up(), ["same"]);
});

test("networks and containers are replaced without data loss", async () => {
  const originalIds = await ids();
  await up({}, await findUrns("Network"));
  await assertDataIntact();
  const again = await ids();
  for (const id of again) assert.ok(!originalIds.includes(id));
  await up({}, await findUrns("Container"));
  await assertDataIntact();
  for (const id of await ids()) assert.ok(!again.includes(id));
});

test("moved components are rejected without an alias, and nothing changes with the suggested alias", async () => {
  const originalIds = await ids();
  const text = await failingPreview({ wrapped: true });
  assert.ok(
    Object.values(componentUrns).some((urn) => text.includes(`aliases: ["${urn}"]`)),
    text,
  );
  await up({ wrapped: true, aliases: true });
  assert.deepEqual(await ids(), originalIds);
  await assertDataIntact();
});

test("a lost state is detected before anything is overwritten", async () => {
  const state = await stack.exportStack();
  const deployment = { ...(state.deployment as object), resources: [] };
  await stack.importStack({ ...state, deployment });
  assert.match(await failingPreview({ wrapped: true }), /belongs to a different Pulumi state or component/);
  await stack.importStack(state);
  assert.deepEqual(await up({ wrapped: true, aliases: true }), ["same"]);
});

test("a rebuilt image is rolled out exactly once", async () => {
  const originalIds = await ids();
  const input = `FROM ${nodeImage}\nLABEL again=1\n`;
  await run("docker", ["--host", engine.host, "build", "--quiet", "--tag", image, "-"], { input });
  const program = { wrapped: true, aliases: true };
  const { changeSummary } = await stack.preview({
    color: "never",
    program: createProgram(program),
  });
  assert.equal(changeSummary.replace, 2);
  await up(program);
  for (const id of await ids()) assert.ok(!originalIds.includes(id));
  await assertDataIntact();
  assert.deepEqual(await up(program), ["same"]);
});

test("an explicit provider is used if it points to the spec's engine", async () => {
  const originalIds = await ids();
  const program = { wrapped: true, aliases: true };
  assert.match(
    await failingPreview({ ...program, provider: `unix://${home}/nowhere.sock` }),
    /the component's Docker provider points to unix:.*nowhere\.sock, but target\.\S+docker_host is/,
  );
  await up({ ...program, provider: engine.host });
  assert.deepEqual(await ids(), originalIds);
  assert.deepEqual(
    (await findUrns("docker")).map((urn) => urn.split("::").at(-1)),
    ["given"],
  );
  assert.deepEqual(await up({ ...program, provider: engine.host }), ["same"]);
});

test("a DOCKER_CONTEXT that points elsewhere is rejected", async () => {
  const env = { ...process.env, DOCKER_CONFIG: join(home, "docker") };
  await run("docker", ["context", "create", "other", "--docker", `host=unix://${home}/nowhere.sock`], { env });
  stack.workspace.envVars["DOCKER_CONTEXT"] = "other";
  assert.match(
    await failingPreview({ wrapped: true, aliases: true }),
    /Pulumi's Docker provider uses the context other from DOCKER_CONTEXT, which points to unix:.*nowhere\.sock/,
  );
  delete stack.workspace.envVars["DOCKER_CONTEXT"];
  await stack.destroy({ color: "never" });
  const volumes = await engine.docker("volume", "ls", "--quiet", "--filter", `name=${name}`);
  assert.ok(volumes.includes(`${name}-lone-1-data`) && volumes.includes(`${name}-orders-1-data`));
});
