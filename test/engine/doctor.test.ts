/** `quorumkit doctor` against stacks that Pulumi has deployed as local processes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { createTestCa, writeCertificate } from "../support/certificates.ts";
import { tryRun } from "../support/command.ts";
import { type DoctorReport, runDoctor } from "../support/doctor.ts";
import { freePortBlock, freePorts } from "../support/ports.ts";
import { createConsumerStack, createProject, type Project, pulumiEnvironment } from "../support/pulumi-project.ts";
import { root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";

async function openProject(t: TestContext): Promise<Project> {
  const project = await createProject();
  t.after(project.remove);
  return project;
}

function assertReport({ code, problems, text }: DoctorReport, expectedCode: number, expected: string[]): void {
  assert.deepEqual({ code, problems }, { code: expectedCode, problems: expected }, text);
}

/** Runs the whole command with text output. `nodeArgs` are options of Node.js. */
function runText({ directory, environment }: Project, args: string[], nodeArgs: string[] = []) {
  const command = [...nodeArgs, join(root, "cli/quorumkit.mjs"), "doctor", ...args];
  return tryRun(process.execPath, command, { cwd: directory, env: { ...process.env, ...environment } });
}

async function stopNode(config: string): Promise<void> {
  for (const node of await findNodes(config)) {
    await signalProcess(node, "SIGTERM");
    assert.ok(await waitForExit(node, 60_000));
  }
}

const unverified = ["unknown Members", "unknown Write and read", "unknown Backups"];

test("a single node with TLS and backups", async (t) => {
  const project = await openProject(t);
  const [port = 0, tlsPort = 0, metricsPort = 0] = await freePorts(3);
  const backups = join(project.directory, "backups");
  const cluster = {
    name: "orders",
    system: "coordinator",
    monitoring: { metrics_port: metricsPort },
    api: { port, tls_port: tlsPort, tls: { enabled: true } },
    security: { auth: { enabled: true } },
    backup: { enabled: true, storage: { path: backups }, drill: { schedule: "* * * * *" } },
  };
  await project.write("dev", { cluster });

  await t.test("before the deployment, only --only deployment fails", async () => {
    const { code, stdout } = await runText(project, []);
    assert.equal(code, 0, stdout);
    assert.match(stdout, /^warning +Deployment +the stack dev is not deployed$/m);
    assertReport(await runDoctor(project, "dev"), 1, ["failed Deployment"]);
  });

  const stack = await project.stack("dev");
  const { outputs } = await stack.up();

  await t.test("passes, prints no secret, and changes neither the state nor the stack file", async () => {
    await until("the first drill has passed", 360_000, async () => {
      return (await runDoctor(project, "dev")).problems.length === 0 || undefined;
    });
    const read = () =>
      Promise.all([project.readBackend(), readFile(join(project.directory, "stacks/Pulumi.dev.yaml"), "utf8")]);
    const before = await read();
    const { code, stdout, stderr } = await runText(project, []);
    assert.equal(code, 0, stdout + stderr);
    for (const name of ["Ports", "TLS", "Endpoint", "Members", "Write and read", "Backups", "Restore drill"]) {
      assert.match(stdout, new RegExp(`^ok +${name} `, "m"));
    }
    assert.ok(!stdout.includes(String(outputs["adminToken"]?.value)));
    assert.deepEqual(await read(), before);
  });

  await t.test("three days later, the same backups are stale", async () => {
    const later = "data:text/javascript,const{now}=Date;Date.now=()=>now()+3*864e5";
    const { code, stdout } = await runText(project, ["--only", "deployment"], ["--import", later]);
    assert.equal(code, 1, stdout);
    assert.match(stdout, /^failed +Backups +.* is 3 days old, but the next was due /m);
    assert.match(stdout, /^failed +Recovery point /m);
  });

  await t.test("a state that cannot be decrypted is not a pass", async () => {
    const environment = { ...project.environment, PULUMI_CONFIG_PASSPHRASE: "wrong" };
    assertReport(await runDoctor({ ...project, environment }, "dev"), 1, ["unknown Deployment"]);
  });

  await t.test("still checks the cluster after an update has failed", async () => {
    await project.write("dev", { cluster: { ...cluster, storage: { data_dir: join(project.directory, "other") } } });
    assert.notEqual((await project.pulumi("up", "--yes", "--skip-preview", "--stack", "dev")).code, 0);
    await project.write("dev", { cluster });
    assertReport(await runDoctor(project, "dev"), 0, []);
  });

  await t.test("fails if the backup storage is gone", async () => {
    // If the directory were only deleted, the node could recreate it with a new full backup before the check.
    await until("a file has replaced the directory", 90_000, async () => {
      await rm(backups, { recursive: true, force: true });
      await writeFile(backups, "");
      return true;
    });
    const { code, problems, text } = await runDoctor(project, "dev");
    assert.ok(code === 1 && problems.includes("failed Backups"), text);
  });

  await t.test("a stopped node fails, and a server with a different CA in its place gets no request", async (t) => {
    await stopNode(join(project.nodeDirectory("dev"), "node.yaml"));
    assertReport(await runDoctor(project, "dev"), 1, ["failed Endpoint", ...unverified]);

    const files = await writeCertificate(
      await createTestCa(),
      join(project.directory, "other-ca"),
      "orders-1",
      "127.0.0.1",
    );
    const requests: unknown[] = [];
    const server = createServer(
      { cert: await readFile(files.certificate), key: await readFile(files.key) },
      (request, response) => {
        requests.push(request.url);
        response.end();
      },
    );
    await once(server.listen(tlsPort, "127.0.0.1"), "listening");
    t.after(() => server.close());
    // Neither a CA that this host trusts nor a disabled verification replaces the stack's own CA.
    const environment = {
      ...project.environment,
      NODE_EXTRA_CA_CERTS: files.authority,
      NODE_TLS_REJECT_UNAUTHORIZED: "0",
    };
    assertReport(await runDoctor({ ...project, environment }, "dev"), 1, ["failed TLS", ...unverified]);
    assert.deepEqual(requests, []);
  });
});

test("a local cluster with TLS and backups passes until a member stops", async (t) => {
  const project = await openProject(t);
  const base = await freePortBlock(6, 10, 3);
  const cluster = {
    name: "orders",
    system: "coordinator",
    members: 3,
    monitoring: { metrics_port: base + 1 },
    target: { kind: "local-cluster", local_cluster: { port_step: 10, start_timeout: "5m" } },
    api: { port: base, tls_port: base + 5, tls: { enabled: true } },
    p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
    consensus: { client_port: base + 3, peer_port: base + 4, election_timeout: "2s", heartbeat_interval: "200ms" },
    security: { auth: { enabled: true }, tls: { names: ["orders.example.com"] } },
    backup: { enabled: true, storage: { path: join(project.directory, "backups") } },
  };
  await project.write("dev", { cluster });
  await (await project.stack("dev")).up();
  const records = { "orders.example.com": "127.0.0.1" };
  await until("only the drill is missing", 180_000, async () => {
    assertReport(await runDoctor(project, "dev", { records }), 0, ["warning Restore drill"]);
    return true;
  });

  await stopNode(join(project.nodeDirectory("dev"), "orders-3", "node.yaml"));
  const { code, findings, text } = await runDoctor(project, "dev");
  const find = (name: string) => findings.find((finding) => finding.name === name);
  assert.deepEqual([code, find("DNS")?.state, find("Write and read")?.state], [1, "warning", "ok"], text);
  assert.match(find("Members")?.found ?? "", /orders-3 is unreachable/);
});

test("a program without a stack file: one cluster of each other system, one with its own certificate", async (t) => {
  const { directory } = await openProject(t);
  const folder = join(directory, "program");
  const files = await writeCertificate(await createTestCa(), join(directory, "tls"), "search", "127.0.0.1");
  const ports = await freePorts(10);
  const tls = { enabled: true, certFile: files.certificate, keyFile: files.key };
  const nodes = ["grape", "maif", "ollamamax"].map((system) => ({
    name: system,
    system,
    monitoring: { metricsPort: ports.pop() },
    p2p: { listenAddr: `/ip4/127.0.0.1/tcp/${ports.pop() ?? 0}` },
    api: { port: ports.pop(), ...(system === "grape" ? { tls, tlsPort: ports.pop() } : {}) },
    ...(system === "ollamamax" ? { inference: { backends: [] } } : {}),
  }));
  const program = `import { SingleNode } from "@quorumkit/components";
    for (const args of ${JSON.stringify(nodes)}) new SingleNode(args.name, args);`;
  const stack = await createConsumerStack(folder, program, []);
  try {
    await stack.up();
    const file = join(folder, "Pulumi.test.yaml");
    const content = await readFile(file);
    await rm(file);
    const project = { directory: folder, environment: pulumiEnvironment(folder) };
    const written = ({ findings }: DoctorReport) =>
      findings
        .flatMap(({ name, state, component }) => (name === "Write and read" && state === "ok" ? [component] : []))
        .sort();
    const untrusted = await runDoctor(project, "test");
    assert.deepEqual([untrusted.code, written(untrusted)], [1, ["maif", "ollamamax"]], untrusted.text);
    const trusted = await runDoctor(project, "test", { args: ["--ca-file", files.authority] });
    assert.deepEqual(written(trusted), ["grape", "maif", "ollamamax"], trusted.text);
    await writeFile(file, content);
  } finally {
    await stack.destroy();
  }
});
