/** `quorumkit images --push` and ClusterImages from the packed package, against a registry on loopback that requires a password. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { run, tryRun } from "../support/command.ts";
import { type Docker, provideBaseImage, provideDocker } from "../support/docker.ts";
import { type ConsumerProject, createConsumerProject, packKit } from "../support/packed-kit.ts";
import { freePorts } from "../support/ports.ts";
import { startRegistry } from "../support/registry.ts";
import { releaseKit } from "../support/released-kit.ts";
import { ensureEtcd } from "../support/toolchain.ts";

/** The registry has two accounts, so that the password can change between updates, as it does with ECR. */
const passwords = { first: "the-first-password", second: "the-second-password" };

const program = `
const { ClusterImages } = require("quorumkit");
const { REGISTRY: registry, ACCOUNT: username, PASSWORD: password } = process.env;
const images = new ClusterImages("orders", { registry, username, password });
exports.node = images.node;
exports.loadBalancer = images.loadBalancer;
`;

const stackFile = `config:
  quorumkit:cluster:
    # A comment.
    name: orders
    system: coordinator
    members: 3
    target: { kind: kubernetes }
`;

const resources = new AsyncDisposableStack();
let docker: Docker;
let project: ConsumerProject;
let host: string;
let closedHost: string;

before(async () => {
  docker = await provideDocker();
  resources.defer(() => docker.stop());
  project = await createConsumerProject({
    "package.json": '{ "name": "shop", "private": true }',
    "Pulumi.yaml": "name: shop\nruntime: nodejs\nmain: index.js\n",
    "Pulumi.prod.yaml": stackFile,
    "index.js": program,
  });
  resources.defer(() => project.remove());
  const DOCKER_CONFIG = join(project.directory, ".docker");
  Object.assign(project.env, { DOCKER_HOST: docker.host, DOCKER_CONFIG, QUORUMKIT_ETCD: await ensureEtcd() });
  host = await startRegistry(resources, { passwords });
  closedHost = `127.0.0.1:${(await freePorts(1))[0]}`;
  const [tarball] = await Promise.all([packKit(), provideBaseImage(docker)]);
  await project.run("npm", "install", "--no-audit", "--no-fund", "--prefer-offline", tarball);
  await project.run("pulumi", "stack", "init", "images");
});

after(() => resources.disposeAsync());

async function runInProject(command: string, args: string[], env: NodeJS.ProcessEnv = {}) {
  const options = { cwd: project.directory, env: { ...project.env, ...env }, timeout: 900_000 };
  const { code, stdout, stderr } = await tryRun(command, args, options);
  return { code, text: stdout + stderr };
}

const images = (...args: string[]) => runInProject("npx", ["quorumkit", "images", ...args]);

function pulumi(args: string[], account: keyof typeof passwords, env: NodeJS.ProcessEnv = {}) {
  const settings = { REGISTRY: `${host}/pulumi`, ACCOUNT: account, PASSWORD: passwords[account], ...env };
  return runInProject("pulumi", [...args, "--non-interactive", "--color", "never"], settings);
}

async function listRepositories(): Promise<string[]> {
  const authorization = `Basic ${btoa(`first:${passwords.first}`)}`;
  const response = await fetch(`http://${host}/v2/_catalog`, { headers: { authorization } });
  return ((await response.json()) as { repositories: string[] }).repositories;
}

/** Sorted, because Docker lists images that were created in the same second in random order. */
async function listImageIds(): Promise<string[]> {
  return (await docker.docker("image", "ls", "--all", "--quiet")).split("\n").toSorted();
}

async function readOutputs(): Promise<{ node: string; loadBalancer: string }> {
  return JSON.parse(await project.run("pulumi", "stack", "output", "--json")) as { node: string; loadBalancer: string };
}

const readStackFile = () => readFileSync(join(project.directory, "Pulumi.prod.yaml"), "utf8");

test("a preview of ClusterImages builds nothing, and rejects a malformed registry", async () => {
  const existing = await listImageIds();
  const { code, text } = await pulumi(["preview"], "first");
  assert.equal(code, 0, text);
  assert.match(text, /PushedImages orders create/);
  assert.deepEqual(await listImageIds(), existing);
  const malformed = await pulumi(["preview"], "first", { REGISTRY: `https://${host}` });
  assert.notEqual(malformed.code, 0);
  assert.match(malformed.text, /must have the form HOST\[:PORT\]\[\/PREFIX\]/);
});

test("a wrong password fails the update, and is not printed", async () => {
  const { code, text } = await pulumi(["up", "--yes", "--skip-preview"], "first", { PASSWORD: "a-wrong-password" });
  assert.notEqual(code, 0);
  assert.match(text, /unauthorized.*set username and password/s);
  assert.ok(!text.includes("a-wrong-password"));
  assert.deepEqual(await listRepositories(), []);
});

test("an update pushes both images, and keeps the password out of the plain state and Docker's config", async () => {
  const { code, text } = await pulumi(["up", "--yes", "--skip-preview"], "first");
  assert.equal(code, 0, text);
  const { node, loadBalancer } = await readOutputs();
  assert.match(node, new RegExp(`^${host}/pulumi/node@sha256:[0-9a-f]{64}$`));
  assert.match(loadBalancer, new RegExp(`^${host}/pulumi/load-balancer@sha256:[0-9a-f]{64}$`));
  assert.deepEqual(await listRepositories(), ["pulumi/load-balancer", "pulumi/node"]);
  assert.ok(!(await project.run("pulumi", "stack", "export")).includes(passwords.first));
  assert.ok(!existsSync(join(project.directory, ".docker", "config.json")));
});

test("new credentials are not a change, and need no Docker", async () => {
  const DOCKER_HOST = `unix://${join(project.directory, "no-docker.sock")}`;
  const { code, text } = await pulumi(["up", "--yes", "--refresh", "--expect-no-changes"], "second", { DOCKER_HOST });
  assert.equal(code, 0, text);
});

test("the command reports an unreachable registry and a missing login, and leaves the stack file unchanged", async () => {
  const unreachable = await images("--push", closedHost, "--stack", "prod", "--target", "node");
  assert.equal(unreachable.code, 1);
  assert.match(unreachable.text, /connection refused.*that the Docker daemon can reach it/s);
  const anonymous = await images("--push", `${host}/cli`, "--stack", "prod", "--target", "node");
  assert.equal(anonymous.code, 1);
  assert.ok(anonymous.text.includes(`docker login ${host}`), anonymous.text);
  assert.equal(readStackFile(), stackFile);
});

test("after docker login, the command pushes and sets references that can be pulled and run", async () => {
  const login = ["login", "--username", "first", "--password-stdin", host];
  await run("docker", login, { env: project.env, input: passwords.first });
  const { code, text } = await images("--push", `${host}/cli`, "--stack", "prod");
  assert.equal(code, 0, text);
  const references = Object.values(await readOutputs()).map((reference) => reference.replace("/pulumi/", "/cli/"));
  for (const reference of references) {
    assert.ok(text.includes(reference) && readStackFile().includes(reference), text);
    // Removing the repository's tag also removes its digest, so Docker has to ask the registry.
    const tags = await docker.docker(
      "image",
      "ls",
      "--format",
      "{{.Repository}}:{{.Tag}}",
      reference.split("@")[0] ?? "",
    );
    await docker.docker("image", "rm", ...tags.trim().split("\n"));
    assert.match(await project.run("docker", "pull", reference), /Downloaded newer image/);
    assert.match(
      await project.run("docker", "run", "--rm", "--network", "none", reference, "--version"),
      /^\d+\.\d+\.\d+\+/,
    );
  }
  await project.run("npx", "quorumkit", "validate", "Pulumi.prod.yaml");
});

test("after an upgrade of the package, an update pushes new images", async () => {
  const previous = await readOutputs();
  const manifest = join(project.directory, "node_modules", "quorumkit", "dist", "kit", "runtime", "package.json");
  writeFileSync(manifest, readFileSync(manifest, "utf8").replace(/"version": "[^"]+"/, '"version": "99.0.0+00000000"'));
  const { code, text } = await pulumi(["up", "--yes"], "second");
  assert.equal(code, 0, text);
  const { node, loadBalancer } = await readOutputs();
  assert.notEqual(node, previous.node);
  assert.notEqual(loadBalancer, previous.loadBalancer);
  assert.match(await project.run("docker", "run", "--rm", "--network", "none", node, "--version"), /^99\.0\.0/);
});

test("a released package copies its images without a Docker daemon, and Compose pulls them", async (t) => {
  const release = await releaseKit(resources, docker);
  await project.run("npm", "install", "--no-audit", "--no-fund", "--prefer-offline", release.tarball);
  const env = { DOCKER_HOST: `unix://${join(project.directory, "no-docker.sock")}` };
  const wrong = await pulumi(["up", "--yes", "--skip-preview"], "second", { ...env, PASSWORD: "a-wrong-password" });
  assert.match(wrong.text, /unauthorized.*set username and password/is);
  assert.ok(!wrong.text.includes("a-wrong-password"));
  const { code, text } = await pulumi(["up", "--yes"], "second", env);
  assert.equal(code, 0, text);
  const digest = release.images.node.split("@")[1];
  const { node } = await readOutputs();
  assert.equal(node, `${host}/pulumi/node@${digest}`);
  assert.match(await project.run("docker", "run", "--rm", "--network", "none", node, "--version"), /^\d+\.\d+\.\d+\+/);
  const copied = await runInProject("npx", ["quorumkit", "images", "--push", `${host}/copy`, "--stack", "prod"], env);
  assert.ok(readStackFile().includes(`${host}/copy/node@${digest}`), copied.text);

  const [httpPort, port] = await freePorts(2);
  const cluster = {
    name: "released",
    system: "coordinator",
    api: { port },
    loadBalancer: { httpPort },
    observability: { prometheus: { enabled: false } },
    target: { kind: "compose", compose: { dockerHost: docker.host, keepData: false } },
  };
  writeFileSync(
    join(project.directory, "index.js"),
    `new (require("quorumkit").ComposeCluster)("released", ${JSON.stringify(cluster)});`,
  );
  t.after(() => project.run("npx", "quorumkit", "stop", "--stack", "images"));
  const started = await runInProject("npx", ["quorumkit", "start", "--stack", "images"]);
  assert.equal(started.code, 0, started.text);
  assert.doesNotMatch(started.text, /building/);
  assert.ok((await project.run("pulumi", "stack", "export")).includes(release.images.loadBalancer));
  const write = { method: "PUT", body: "1", headers: { "content-type": "application/json" } };
  assert.equal((await fetch(`http://127.0.0.1:${httpPort}/api/v1/kv/order`, write)).status, 200);
  await project.run("pulumi", "preview", "--expect-no-changes");
});
