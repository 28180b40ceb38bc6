/** Runs the documented `quorumkit recover` commands on Docker, from a project that only uses the component. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { buildNodeImage, type Docker, nodeImage, provideDocker } from "../support/docker.ts";
import { freePortBlock } from "../support/ports.ts";
import { createConsumerStack } from "../support/pulumi-project.ts";
import { RecoverScenario } from "../support/recover-scenario.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";

const resources = new AsyncDisposableStack();
let engine: Docker;
let scenario: RecoverScenario;
let nodePort: number;

const container = (number: number): string => `test-orders-${number}`;
const address = (number: number): string => `http://127.0.0.1:${nodePort + number - 1}`;

before(async () => {
  engine = await provideDocker();
  resources.defer(() => engine.stop());
  await buildNodeImage(engine);
  nodePort = await freePortBlock(3, 1, 1);
  const off = { enabled: false };
  const args = {
    name: "orders",
    system: "coordinator",
    members: 3,
    backup: { enabled: true },
    loadBalancer: off,
    monitoring: { alertingEnabled: false },
    consensus: { electionTimeout: "2s", heartbeatInterval: "200ms" },
    observability: { prometheus: off, alertmanager: off, grafana: off, nodeExporter: off, nginxExporter: off },
    target: { kind: "compose", compose: { dockerHost: engine.host, nodePort, keepData: false } },
  };
  const program = `import { ComposeCluster } from "@quorumkit/components";
new ComposeCluster("orders", ${JSON.stringify(args)});`;
  const stack = await createConsumerStack(resources.use(temporaryFolder()).path, program, ["docker"]);
  resources.defer(async () => {
    await stack.destroy();
  });
  await stack.up();
  scenario = await RecoverScenario.create(stack);
  await scenario.writeKeys(address(1), 50);
});

after(() => resources.disposeAsync());

/** Runs a shell script in the data directory of a member. */
function inVolume(number: number, script: string): Promise<string> {
  const options = ["--network", "none", "--volumes-from", container(number), "--workdir", "/var/lib/quorumkit"];
  return engine.docker("run", "--rm", ...options, "--entrypoint", "sh", nodeImage, "-euc", script);
}

async function assertAllKeys(): Promise<void> {
  for (const number of [1, 2, 3]) await scenario.assertAllKeys(address(number));
}

test("a healthy cluster passes the diagnosis, and quorum recovery rejects it", async (t) => {
  assert.match(await scenario.runPageCommands(t, "runbooks/procedures/README.md"), /orders is healthy/);
  await scenario.assertRejectsHealthyCluster();
});

test("after two members lose their data, the documented commands restore every key", async (t) => {
  await engine.docker("kill", container(1), container(2));
  for (const number of [1, 2]) await inVolume(number, "rm -rf ./*");
  await engine.docker("start", container(1));

  const unconfirmed = await scenario.recover("quorum");
  assert.equal(unconfirmed.code, 1);
  assert.match(unconfirmed.stdout, /from the data of orders-3/, unconfirmed.stderr);
  assert.match(unconfirmed.stderr, /nothing was changed/);

  assert.match(await scenario.runPageCommands(t, "runbooks/procedures/quorum-lost.md"), /The quorum is lost/);
  await assertAllKeys();
  await inVolume(3, "ls recovery/replaced-*/etcd/member/snap/db");
  await scenario.assertNoDrift();
});

test("an interrupted recovery continues, and keeps the member with the newest data", async () => {
  await engine.docker("stop", container(1));
  await scenario.writeKeys(address(2), 10);
  await engine.docker("kill", container(2), container(3));
  await inVolume(3, "rm -rf ./*");

  const refused = await scenario.recover("quorum", "--yes");
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /A majority of the members \(orders-2, orders-1\) still has its data/);

  // At this point orders-2 is a new cluster with a short log, and orders-1 still has the long log of the old one.
  await scenario.killAt("keys as of revision", "quorum", "--force", "--yes");
  const { code, stdout, stderr } = await scenario.recover("quorum", "--yes");
  assert.equal(code, 0, stdout + stderr);
  await assertAllKeys();
  await inVolume(1, "ls recovery/replaced-*/etcd/member/snap/db");
});

test("a corrupted member is found and replaced", async (t) => {
  await engine.docker("stop", container(3));
  await inVolume(3, "dd if=/dev/urandom of=etcd/member/snap/db bs=4096 count=10 conv=notrunc");
  const printed = await scenario.runPageCommands(t, "runbooks/procedures/corrupted-member.md");
  assert.match(printed, /orders-3 has corrupted data.*\n.*Run `quorumkit recover replace --member orders-3`/);
  await assertAllKeys();
});

test("start --refresh recreates a removed container and its volume", async () => {
  await engine.docker("rm", "--force", container(3));
  await engine.docker("volume", "rm", `${container(3)}-data`);
  const { code, stdout, stderr } = await scenario.start("--refresh");
  assert.equal(code, 0, stdout + stderr);
  await assertAllKeys();
});

test("an emergency restart keeps every key", async (t) => {
  await scenario.runPageCommands(t, "runbooks/procedures/emergency-restart.md");
  await assertAllKeys();
});

test("exec backs up through a running member and restores into a stopped one", async (t) => {
  assert.match(
    await scenario.runPageCommands(t, "recovery.md"),
    /Keep the single-member cluster that orders-1 already has/,
  );
  await assertAllKeys();
  await scenario.assertNoDrift();
});

// Last, because both sides write to the same backup location.
test("the smaller side of a split brain rejoins, and the larger side is protected", async (t) => {
  await engine.docker("stop", container(3));
  const force = ["recover", "force-single", "--force", "--cluster", "orders", "--no-start", "--yes"];
  const forced = await scenario.recover("exec", "--member", "orders-3", "--", ...force);
  assert.equal(forced.code, 0, forced.stderr);
  await engine.docker("start", container(3));
  await until("orders-3 is ready", 180_000, async () => (await fetch(`${address(3)}/api/v1/ready`)).ok || undefined);

  const refused = await scenario.recover("replace", "--member", "orders-1", "orders-2", "--yes");
  assert.match(refused.stderr, /not the smaller side/);
  assert.match(
    await scenario.runPageCommands(t, "runbooks/procedures/split-brain.md"),
    /Split brain.*--member orders-3`/,
  );
  await assertAllKeys();
});
