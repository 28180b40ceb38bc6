/** Nightly drift detection: what counts as drift, which side is current, and what happens to the issue. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Drift, StackDrift } from "../../cli/preview/report.ts";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { tryRun } from "../support/command.ts";
import { findProvider } from "../support/pulumi-project.ts";
import { until } from "../support/until.ts";
import { PreviewedCluster, stack } from "./running-cluster.ts";

let cluster: PreviewedCluster;

before(async () => {
  cluster = await PreviewedCluster.start();
});

after(() => cluster[Symbol.asyncDispose]());

const noSummary = { GITHUB_STEP_SUMMARY: "" };

/** Runs the nightly job and returns its report and exit code. */
async function runDriftJob(): Promise<{ code: number; stack: StackDrift | undefined }> {
  const args = ["--drift", "--stack", stack, "--format", "json", "--comment", "github"];
  const { code, stdout, stderr } = await cluster.preview(args, { nightly: true }, noSummary);
  assert.equal(stderr, "");
  return { code, stack: (JSON.parse(stdout) as Drift).stacks[0] };
}

/** Like `runDriftJob`, and asserts that the state is unchanged. */
async function checkDrift(): ReturnType<typeof runDriftJob> {
  const state = () => cluster.project.pulumi("stack", "export", "--stack", stack);
  const before = await state();
  const response = await runDriftJob();
  assert.deepEqual(await state(), before);
  return response;
}

/** Returns a node's PID and config file. */
async function findNode(id: string) {
  const file = join(cluster.project.nodeDirectory(stack), id, "node.yaml");
  const [identity] = await findNodes(file);
  assert.ok(identity, id);
  return { file, identity };
}

const openIssues = () => cluster.forge.forge.issues.filter(({ closed }) => closed !== true);

test("an untouched cluster has no drift, even after a node restart", async () => {
  assert.equal((await checkDrift()).code, 0);
  const { file, identity } = await findNode("shop-2");
  const command = (await readFile(`/proc/${identity.pid}/cmdline`, "utf8")).split("\0").slice(0, -1);
  const environment = (await readFile(`/proc/${identity.pid}/environ`, "utf8")).split("\0").slice(0, -1);
  await signalProcess(identity, "SIGTERM");
  assert.ok(await waitForExit(identity, 20_000));
  const gone = await checkDrift();
  assert.equal(gone.code, 3);
  assert.deepEqual(
    gone.stack?.differences.map(({ resource, what, right }) => [resource, what, right]),
    [["cluster-process-2", "the node is not running: it will be started", "program"]],
  );
  // Restart it as an operator or a process supervisor would.
  const [program = "", ...args] = command;
  await tryRun("sh", [
    "-c",
    'setsid "$@" </dev/null >/dev/null 2>&1 &',
    "sh",
    "env",
    "-i",
    ...environment,
    program,
    ...args,
  ]);
  await until("it runs again", 60_000, async () => (await findNodes(file))[0]);
  await until("it is as declared", 180_000, async () => ((await checkDrift()).code === 0 ? true : undefined));
  assert.deepEqual(openIssues(), []);
});

test("a manually changed log level opens one issue until it is reverted", async () => {
  const { file, identity } = await findNode("shop-2");
  const declared = await readFile(file, "utf8");
  await writeFile(file, declared.replace("log_level: info", "log_level: debug"));
  await signalProcess(identity, "SIGHUP");
  const first = await until("it is noticed", 60_000, async () => {
    const { code, stack: found } = await checkDrift();
    return code === 3 ? found : undefined;
  });
  assert.deepEqual(
    first.differences.map(({ resource, what, right }) => [resource, what, right]),
    [["cluster-process-2", 'monitoring.log_level is "debug", expected "info"', "hand"]],
  );
  assert.deepEqual((await checkDrift()).stack, first);
  assert.equal(openIssues().length, 1);
  assert.match(openIssues()[0]?.text ?? "", /Last checked: .* UTC/);
  assert.equal((await cluster.up()).code, 0);
  assert.equal((await checkDrift()).code, 0);
  assert.deepEqual(openIssues(), []);
});

test("a merged but unapplied change is not reported as a manual change", async () => {
  await cluster.write({ monitoring: { log_level: "warn" } });
  await cluster.commit("Log less");
  const { code, stack: found } = await checkDrift();
  assert.equal(code, 3);
  assert.deepEqual([...new Set(found?.differences.map(({ right }) => right))], ["program"]);
});

test("a change applied from another branch is treated as current", async () => {
  assert.equal((await cluster.up()).code, 0);
  await cluster.git("checkout", "--quiet", "HEAD~1");
  const { code, stack: found } = await checkDrift();
  assert.equal(code, 3);
  assert.deepEqual([...new Set(found?.differences.map(({ right }) => right))], ["state"]);
  await cluster.git("checkout", "--quiet", "main");
});

test("drift cannot be checked during an update; after a killed update, previews report the lock and the node", async () => {
  await cluster.write({ consensus: { snapshot_threshold: 2_000 } });
  const update = cluster.up();
  // `pulumi` on PATH is a wrapper, and the signals below have to reach the engine itself.
  const { engine, provider } = await findProvider(cluster.project);
  const state = join(cluster.project.directory, "backend", ".pulumi", "stacks", "quorumkit", `${stack}.json`);
  const isUpdatingNode = async () => {
    const { checkpoint } = JSON.parse(await readFile(state, "utf8")) as {
      checkpoint: { latest: { pending_operations?: { resource: { type: string } }[] } };
    };
    return checkpoint.latest.pending_operations?.some(({ resource }) => resource.type.endsWith(":NodeProcess"));
  };
  await until("the engine is frozen while it updates a node", 90_000, async () => {
    if (!(await isUpdatingNode())) return undefined;
    await signalProcess(engine, "SIGSTOP");
    // The operation may have finished before the signal.
    if (await isUpdatingNode()) return true;
    await signalProcess(engine, "SIGCONT");
    return undefined;
  });
  const during = await runDriftJob();
  assert.deepEqual([during.code, during.stack?.differences], [4, []]);
  assert.match(during.stack?.reason ?? "", /an update is running or was killed/);
  await signalProcess(engine, "SIGKILL");
  assert.notEqual((await update).code, 0);
  // The provider first finishes its restart, so it could otherwise start a node after the test has stopped them all.
  assert.ok(await waitForExit(provider, 120_000));
  const { stacks } = await cluster.report("--stack", stack);
  const { verdict, reason = "" } = stacks[0] ?? {};
  assert.equal(verdict, "unknown");
  assert.match(reason, /The stack is locked by .*`pulumi cancel --stack shop`/);
  assert.match(reason, /An update was interrupted while updating quorumkit:NodeProcess cluster-process-\d/);
  await cluster.project.pulumi("cancel", "--stack", stack, "--yes");
});
