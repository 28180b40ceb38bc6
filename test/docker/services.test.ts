/** Services as containers, with the real Pulumi engine and a real Docker daemon. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { delimiter, join } from "node:path";
import { after, before, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { LocalWorkspace, type Stack } from "@pulumi/pulumi/automation/index.js";
import { createHost, createNetwork, createService, getServiceShape } from "../../components/resources/docker/index.ts";
import type { PlannedService } from "../../components/plan/service.ts";
import { tryRun, run } from "../support/command.ts";
import { baseImage, provideBaseImage, provideDocker, type Docker } from "../support/docker.ts";
import { ignoreEngineShutdownRejections } from "../support/inline-programs.ts";
import { freePorts } from "../support/ports.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";

const name = `boxes-${process.pid}`;
const image = `quorumkit-test/teller:${process.pid}`;
const container = `${name}-teller`;

const resources = new AsyncDisposableStack();
let docker: Docker;
let stack: Stack;
let home: string;
let port: number;

/** Stack settings that tests vary, besides the service. */
let dockerHost: string;
let planned: PlannedService;
let startTimeout = "60s";

/** Logs the contents of its files on every start and reload. */
const loggerScript = `say() { echo "$1 $(cat /etc/teller/text) $(cat /etc/teller/hidden) $(cat /etc/cold/text)" >> /data/said; }
trap "say reload" HUP
trap "exit 0" TERM
say start
while true; do sleep 60 & wait $!; done`;

function service(changes: Partial<PlannedService> = {}): PlannedService {
  return {
    name: "teller",
    kind: "prometheus",
    image: { name: image, option: "observability.prometheus.image" },
    command: ["-c", loggerScript],
    environment: { COLOUR: { text: "red" } },
    user: { uid: 65534, gid: 65534 },
    files: [
      {
        directory: "/etc/teller",
        files: [
          { name: "text", content: { text: "one" } },
          { name: "hidden", content: { from: "password" } },
        ],
        reload: { kind: "signal", signal: "SIGHUP" },
      },
      { directory: "/etc/cold", files: [{ name: "text", content: { text: "cold" } }] },
    ],
    hostPaths: [],
    volumes: [{ name: "teller-data", path: "/data", keep: true }],
    temporary: [{ path: "/tmp", size: "8m" }],
    ports: [
      {
        name: "ui",
        port: 8080,
        publish: { address: "127.0.0.1", port, option: "observability.prometheus.port" },
      },
    ],
    healthCheck: {
      command: ["test", "-e", "/data/said"],
      interval: "1s",
      timeout: "5s",
      startPeriod: "90s",
      retries: 3,
    },
    limits: { cpu: "500m", memory: "64Mi" },
    openFiles: 4_096,
    stopTimeout: "5s",
    after: [],
    aliases: [],
    checksum: "first",
    labels: {},
    ...changes,
  };
}

/** Returns the service with different file contents. */
function serviceWithFiles(text: string, cold = "cold"): PlannedService {
  const [hot, other] = service().files;
  assert.ok(hot && other);
  const [, hidden] = hot.files;
  assert.ok(hidden);
  const files = [
    { ...hot, files: [{ name: "text", content: { text } }, hidden] },
    { ...other, files: [{ name: "text", content: { text: cold } }] },
  ];
  return service({ files });
}

class Boxes extends pulumi.ComponentResource {
  constructor() {
    super("test:docker:Boxes", "boxes");
    const stack = `${pulumi.getProject()}/${pulumi.getStack()}`;
    const placement = { directory: pulumi.output(join(home, "files")), origin: pulumi.output(stack) };
    const parent = { component: this, name: "boxes", overrides: {}, placement };
    const plan = pulumi.output({ cluster: "boxes", services: [planned] });
    const host = createHost({ ...parent, plan, dockerHost, option: "target.compose.docker_host" });
    const network = createNetwork({ ...parent, host, plan });
    createService({
      ...parent,
      host,
      network,
      cluster: "boxes",
      startTimeout,
      shape: getServiceShape(planned),
      service: pulumi.output(planned),
      provided: { password: pulumi.secret("swordfish") },
    });
    this.registerOutputs({});
  }
}

function createBoxes(): Promise<void> {
  new Boxes();
  return Promise.resolve();
}

before(async () => {
  ignoreEngineShutdownRejections();
  docker = await provideDocker();
  resources.defer(() => docker.stop());
  resources.defer(removeLeftovers);
  const folder = temporaryFolder();
  resources.defer(() => {
    folder[Symbol.dispose]();
  });
  home = folder.path;
  await provideBaseImage(docker);
  const recipe = `FROM ${baseImage}\nRUN mkdir --mode=1777 /data\nENTRYPOINT ["bash"]\n`;
  await run("docker", ["--host", docker.host, "build", "--quiet", "--tag", image, "-"], { input: recipe });
  [port = 0] = await freePorts(1);
  dockerHost = docker.host;
  planned = service();
  const workDir = join(home, "project");
  mkdirSync(workDir);
  mkdirSync(join(home, "backend"));
  writeFileSync(join(workDir, "Pulumi.yaml"), "name: boxes\nruntime: nodejs\n");
  stack = await LocalWorkspace.createOrSelectStack(
    { stackName: name, projectName: "boxes", program: createBoxes },
    {
      workDir,
      envVars: {
        PATH: [join(root, "node_modules", ".bin"), process.env["PATH"] ?? ""].join(delimiter),
        PULUMI_BACKEND_URL: `file://${home}/backend`,
        PULUMI_CONFIG_PASSPHRASE: "test",
        PULUMI_HOME: join(home, "pulumi"),
        PULUMI_SKIP_UPDATE_CHECK: "true",
      },
    },
  );
});

after(() => resources.disposeAsync());

/** A pre-existing daemon keeps anything that is not removed. */
async function removeLeftovers(): Promise<void> {
  await tryRun("docker", ["--host", docker.host, "rm", "--force", container]);
  await tryRun("docker", ["--host", docker.host, "volume", "rm", "--force", `${name}-teller-data`]);
  await tryRun("docker", ["--host", docker.host, "network", "rm", `${name}-boxes`]);
  await tryRun("docker", ["--host", docker.host, "image", "rm", "--force", image]);
}

async function up(next: PlannedService, options: { refresh?: boolean } = {}): Promise<string> {
  planned = next;
  const { stdout, stderr } = await stack.up({ color: "never", ...options });
  return stdout + stderr;
}

async function preview(next: PlannedService): Promise<string> {
  planned = next;
  const { stdout, stderr } = await stack.preview({ color: "never", diff: true });
  return stdout + stderr;
}

/** Runs an operation that must fail, and returns its output. */
async function expectFailure(operation: () => Promise<unknown>): Promise<string> {
  try {
    await operation();
  } catch (error) {
    return (error as Error).message;
  }
  return assert.fail("it did not fail");
}

/** The output of `docker inspect`. */
interface ContainerInfo {
  Id: string;
  State: { Pid: number; Health: { Status: string } };
  Config: { User: string; Labels: Record<string, string> };
  HostConfig: { ReadonlyRootfs: boolean; CapDrop: string[]; Memory: number; Ulimits: { Name: string; Soft: number }[] };
  Mounts: { Destination: string; RW: boolean }[];
}

async function inspect(): Promise<ContainerInfo> {
  const [found] = JSON.parse(await docker.docker("inspect", container)) as ContainerInfo[];
  assert.ok(found);
  return found;
}

/** Waits until the service has logged this many lines, and returns them. */
function waitForLines(lines: number): Promise<string[]> {
  return until(`${lines} lines are said`, 60_000, async () => {
    const text = (await docker.docker("exec", container, "cat", "/data/said")).trim().split("\n");
    return text.length >= lines ? text : undefined;
  });
}

async function listNames(kind: "ps" | "network" | "volume"): Promise<string[]> {
  const args = kind === "ps" ? ["ps", "--all", "--format", "{{.Names}}"] : [kind, "ls", "--format", "{{.Name}}"];
  const all = (await docker.docker(...args)).split("\n");
  return all.filter((each) => each.startsWith(name)).sort();
}

async function assertNothingExists(): Promise<void> {
  for (const kind of ["ps", "network", "volume"] as const) assert.deepEqual(await listNames(kind), [], kind);
}

test("reports an unreachable engine with its option, in a preview and in an update", async () => {
  dockerHost = `unix://${home}/nowhere.sock`;
  for (const operation of [() => preview(service()), () => up(service())]) {
    const text = await expectFailure(operation);
    assert.match(text, /target\.compose\.docker_host: cannot connect to Docker at unix:.*nowhere\.sock/);
    assert.match(text, /systemctl start docker/);
    assert.doesNotMatch(text, /Error pinging/);
  }
  dockerHost = docker.host;
});

test("reports a used port, a used name and a missing host file before creating anything", async () => {
  const server = createServer().listen(port, "127.0.0.1");
  await once(server, "listening");
  await docker.docker("create", "--name", container, "--network", "none", image);
  const hostPaths = [{ host: `${home}/none.crt`, path: "/etc/none.crt" }];
  try {
    for (const operation of [() => preview(service({ hostPaths })), () => up(service({ hostPaths }))]) {
      const text = await expectFailure(operation);
      assert.match(
        text,
        new RegExp(`observability\\.prometheus\\.port: port ${port} on 127\\.0\\.0\\.1 is already in use`),
      );
      assert.match(text, new RegExp(`\\(process ${process.pid}\\)`));
      assert.match(text, new RegExp(`a container named ${container} already exists .*not created by quorumkit`));
      assert.match(text, /none\.crt does not exist on this host/);
    }
  } finally {
    server.close();
    await docker.docker("rm", container);
  }
  await assertNothingExists();
});

test("reports a nonexistent image before creating anything", async () => {
  const missing = service({ image: { name: "127.0.0.1:1/none:1", option: "observability.prometheus.image" } });
  assert.match(await preview(missing), /127\.0\.0\.1:1\/none:1 is not on the Docker host and will be pulled/);
  const text = await expectFailure(() => up(missing));
  assert.match(
    text,
    /observability\.prometheus\.image: the image 127\.0\.0\.1:1\/none:1 is not on .* and cannot be pulled/,
  );
  await assertNothingExists();
});

test("up creates a container that is healthy and hardened, and reads its files", async () => {
  await up(service());
  const { State: state, Config: config, HostConfig: host, Mounts: mounts } = await inspect();
  assert.equal(state.Health.Status, "healthy");
  assert.deepEqual(await waitForLines(1), ["start one swordfish cold"]);
  assert.equal(config.User, "65534:65534");
  assert.deepEqual([host.ReadonlyRootfs, host.CapDrop, host.Memory], [true, ["ALL"], 64 * 1024 * 1024]);
  assert.ok(host.Ulimits.some(({ Name: limit, Soft: soft }) => limit === "nofile" && soft === 4_096));
  assert.deepEqual(
    mounts.filter(({ RW: rw }) => rw).map(({ Destination: path }) => path),
    ["/data"],
  );
  assert.equal(config.Labels["quorumkit.stack"], `boxes/${name}`);
  assert.deepEqual(await listNames("network"), [`${name}-boxes`]);
});

test("a second up changes nothing, with or without refresh", async () => {
  for (const refresh of [false, true]) {
    planned = service();
    const { summary } = await stack.up({ color: "never", refresh });
    assert.deepEqual(Object.keys(summary.resourceChanges ?? {}), ["same"], `refresh ${refresh}`);
  }
});

test("a reloadable file is reloaded by a signal to the same container", async () => {
  const { Id: id, State: state } = await inspect();
  const text = await preview(serviceWithFiles("two"));
  assert.match(text, /text: changed, reloaded without a restart \(SIGHUP\)/);
  assert.doesNotMatch(text, /replace/);
  await up(serviceWithFiles("two"));
  assert.deepEqual(await waitForLines(2), ["start one swordfish cold", "reload two swordfish cold"]);
  const now = await inspect();
  assert.deepEqual([now.Id, now.State.Pid], [id, state.Pid]);
});

test("a non-reloadable file replaces the container and keeps the data", async () => {
  const { Id: id } = await inspect();
  const text = await preview(serviceWithFiles("two", "colder"));
  assert.match(text, /text: changed, replaces the container/);
  assert.match(text, /docker:index\/container:Container/);
  await up(serviceWithFiles("two", "colder"));
  assert.notEqual((await inspect()).Id, id);
  assert.equal((await waitForLines(3)).at(-1), "start two swordfish colder");
});

test("a changed checksum replaces the container", async () => {
  const { Id: id } = await inspect();
  await up({ ...serviceWithFiles("two", "colder"), checksum: "second" });
  assert.notEqual((await inspect()).Id, id);
  assert.equal((await waitForLines(4)).length, 4);
  planned = { ...serviceWithFiles("two", "colder"), checksum: "second" };
});

test("detects and rewrites files that were changed or removed manually", async () => {
  const file = join(home, "files", "teller", "etc-teller", "text");
  await writeFile(file, "by hand");
  assert.match(await preview(planned), /text: was changed outside Pulumi and will be rewritten/);
  await up(planned);
  assert.equal(await readFile(file, "utf8"), "two");
  assert.equal((await waitForLines(5)).at(-1), "reload two swordfish colder");
  await rm(join(home, "files", "teller", "etc-cold", "text"));
  assert.match(await preview(planned), /text: was removed outside Pulumi/);
  const { Id: id } = await inspect();
  await up(planned);
  assert.equal(await readFile(join(home, "files", "teller", "etc-cold", "text"), "utf8"), "colder");
  assert.equal((await inspect()).Id, id);
});

test("files still exist after a forced replacement", async () => {
  const { deployment } = (await stack.exportStack()) as { deployment: { resources: { urn: string }[] } };
  const urns = deployment.resources.map(({ urn }) => urn).filter((urn) => urn.includes(":ServiceFiles::"));
  assert.equal(urns.length, 2);
  await stack.up({ color: "never", replace: urns });
  assert.equal(await readFile(join(home, "files", "teller", "etc-teller", "text"), "utf8"), "two");
  assert.equal(await readFile(join(home, "files", "teller", "etc-cold", "text"), "utf8"), "colder");
  assert.equal((await inspect()).State.Health.Status, "healthy");
});

test("the next up starts a container that was stopped manually", async () => {
  const { Id: id } = await inspect();
  await docker.docker("stop", "--time", "1", container);
  assert.match(await preview(planned), /the container is not healthy \(its status is exited/);
  await up(planned);
  const now = await inspect();
  assert.deepEqual([now.Id, now.State.Health.Status], [id, "healthy"]);
});

test("a container that does not become healthy fails the update, with its output", async () => {
  const healthCheck = { ...service().healthCheck, command: ["sh", "-c", "echo not today; false"] };
  const broken = { ...planned, checksum: "third", healthCheck };
  const { checksum } = planned;
  planned = broken;
  startTimeout = "8s";
  const text = await expectFailure(() => up(broken));
  assert.match(text, new RegExp(`container ${container} was not healthy within 8 s`));
  assert.match(text, /Health check output: not today/);
  startTimeout = "60s";
  await up({ ...broken, checksum, healthCheck: service().healthCheck });
  assert.equal((await inspect()).State.Health.Status, "healthy");
});

test("destroy removes everything but the data", async () => {
  await stack.destroy({ color: "never" });
  assert.deepEqual(await listNames("ps"), []);
  assert.deepEqual(await listNames("network"), []);
  assert.deepEqual(await listNames("volume"), [`${name}-teller-data`]);
});
