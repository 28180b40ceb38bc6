/**
 * Runs the changes of previews/changes.test.ts on a deployed Kubernetes stack with the policy pack. Each verdict must match
 * what `up` then does.
 */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { StackPreview, Verdict } from "../../cli/preview/report.ts";
import { runPreview } from "../support/preview-command.ts";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import { tagImage } from "../support/kubernetes/containerd.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { root } from "../support/toolchain.ts";
import { readValue, SteadyClient } from "../support/under-load.ts";
import { clusterName, KubernetesStack, memberNames } from "./kubernetes-stack.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;
let address: string;

const three = memberNames(3);
const stackArgs = () => ["--stack", stack.place.stack, "--policy-pack", join(root, "policy")];
const stackFile = () => join(stack.project.directory, "stacks", `Pulumi.${stack.place.stack}.yaml`);
const up = () => stack.project.pulumi("up", "--yes", ...stackArgs());

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1 });
  resources.defer(() => kubernetes.stop());
  stack = await KubernetesStack.open(kubernetes, { observability: { prometheus: { enabled: false } } });
  resources.defer(() => stack.remove());
  await stack.write();
  const { code, text } = await up();
  assert.equal(code, 0, text);
  address = await stack.address();
});

after(() => resources.disposeAsync());

async function preview(...args: string[]): Promise<StackPreview> {
  const previewed = await runPreview(stack.project, ...stackArgs(), ...args);
  assert.doesNotMatch(JSON.stringify(previewed), /\[secret\]|\(hidden\)/);
  return previewed;
}

/** Previews the stack file, applies it while a client writes, and checks that both match the verdict. */
async function assertPrediction(
  name: string,
  verdict: Verdict,
  replaced: readonly string[] = [],
): Promise<StackPreview> {
  const previewed = await preview();
  assert.equal(previewed.verdict, verdict, previewed.reason);
  const pods = await stack.pods();
  const leader = await stack.leader(address);
  const client = new SteadyClient(name, () => [address]);
  await client.waitForWrites(10);
  const { code, text } = await up();
  await client.waitForWrites(10);
  const { acknowledged, failed, retried } = await client.stop();
  assert.equal(code === 0, verdict !== "refused" && verdict !== "failed", text);
  if (verdict === "nothing") assert.doesNotMatch(text, /\d+ (?:created|updated|replaced|deleted)/);
  if (verdict === "interrupts-writes") assert.notDeepEqual(retried, []);
  else assert.deepEqual(failed, []);
  for (const [key, value] of acknowledged) assert.equal(await readValue(address, key), value);
  const newPods = (await stack.pods()).filter((pod) =>
    pods.some((old) => old.name === pod.name && old.uid !== pod.uid),
  );
  const order = [...replaced.filter((id) => id !== leader).toReversed(), ...replaced.filter((id) => id === leader)];
  assert.deepEqual(
    newPods.toSorted((one, other) => one.createdAt - other.createdAt).map((pod) => pod.name),
    order,
    text,
  );
  return previewed;
}

const getOptionChanges = ({ options }: StackPreview) =>
  options.map(({ option, before: was, after: now }) => [option, was, now]);

test("hot: nodes reload the log level", async () => {
  await stack.write({ monitoring: { log_level: "debug" } });
  assert.equal((await preview("--look")).verdict, "hot");
  assert.deepEqual(getOptionChanges(await assertPrediction("hot", "hot")), [
    ["monitoring.log_level", '"info"', '"debug"'],
  ]);
});

test("removed option: its default applies again", async () => {
  await stack.write();
  assert.deepEqual(getOptionChanges(await assertPrediction("removed", "hot")), [
    ["monitoring.log_level", '"debug"', '"info"'],
  ]);
});

test("nothing: a comment in the stack file", async () => {
  await writeFile(stackFile(), `# The shop's tasks.\n${await readFile(stackFile(), "utf8")}`);
  assert.equal((await preview("--look")).verdict, "nothing");
  await assertPrediction("nothing", "nothing");
});

/** The changes that have been applied so far. */
let applied: Changes = {};

test("rolling: followers restart from the highest ordinal, and then the leader", async () => {
  applied = { consensus: { snapshot_threshold: 2_000 } };
  await stack.write(applied);
  const { options, order } = await assertPrediction("rolling", "rolls-nodes", three);
  assert.deepEqual(
    options.map(({ option }) => option),
    ["consensus.snapshot_threshold"],
  );
  assert.match(
    order.join("; "),
    /followers among coordinator-3, coordinator-2 and coordinator-1 .*; the leader restarts/,
  );
});

test("restart: the nodes get a new image", async () => {
  const current = await stack.kubectl(
    "get",
    "pod",
    `${clusterName}-1`,
    "--output",
    "jsonpath={.spec.containers[0].image}",
  );
  const image = current.trim().replace(/:[^:]+$/, ":99.0.0");
  for (const { machine } of kubernetes.workers) await tagImage(machine, current.trim(), image);
  applied = { ...applied, target: { kubernetes: { image } } };
  await stack.write(applied);
  await assertPrediction("restart", "rolls-nodes", three);
});

test("port: writes fail until the pods listen on the port that the network policies allow", async () => {
  applied = { ...applied, api: { port: 8085 } };
  await stack.write(applied);
  await assertPrediction("port", "interrupts-writes", three);
});

test("rename: the data belongs to the old name", async () => {
  await stack.write({ ...applied, name: "store" });
  assert.match((await assertPrediction("rename", "refused")).reason, /cannot (be changed|change .*) in place/);
});

test("corrupted secret", async () => {
  await stack.write(applied);
  const text = await readFile(stackFile(), "utf8");
  await writeFile(stackFile(), text.replace("config:", "config:\n  quorumkit:note:\n    secure: v1:AAAA:AAAA"));
  await assertPrediction("corrupted", "failed");
});

test("five errors, all reported at once", async () => {
  const mistakes = { api: { port: 99_999 }, monitoring: { log_level: "loud" }, consensus: { election_timeout: "1" } };
  await stack.write({ ...applied, ...mistakes, members: 4, storag: { data_dir: "/srv" } });
  assert.match((await assertPrediction("mistakes", "refused")).reason, /has 5 problems/);
});

test("members: two more join", async () => {
  applied = { ...applied, members: 5 };
  await stack.write(applied);
  assert.match((await assertPrediction("members", "hot")).reason, /^coordinator-4 and coordinator-5 join\./);
  await stack.allReady(5);
});

test("a violation of a mandatory policy is rejected", async () => {
  // The namespace admits this, so only the policy pack rejects it.
  const path = "/spec/template/spec/containers/0/securityContext/readOnlyRootFilesystem";
  await stack.write(applied, { nodes: { patch: [{ op: "replace", path, value: false }] } });
  assert.match((await assertPrediction("policy", "refused")).reason, /Policy pack quorumkit: \S+ violates /);
});
