/**
 * `npm run bench`: benchmarks a single node and a three-member cluster, with the load generator on the same host. Prints
 * tables, or one JSON document with --json.
 * - `--seconds N`: duration of each measurement (default 5).
 * - `--kills N`: number of leader kills (default 20).
 * - `--only lone-node|cluster|growth|tasks|inference|vectors|artifacts|fault-tolerance|kubernetes|inference-soak|tracing|overload|large-store`:
 *   runs one benchmark. `kubernetes` and `overload` (both need root), `inference-soak` (`--minutes N`, default 15), `tracing`
 *   and `large-store` run only if selected. `fault-tolerance` takes 25 minutes.
 * - `--systems coordinator,grape,maif`: the systems that `growth` measures.
 * - `--queues delayed,node,bullmq,pg-boss,cluster` and `--shapes single,chained,batch,latency,takeover`: the servers and loads of `tasks`.
 * - `--targets direct,nginx,litellm,quorumkit`: the proxies that `inference` compares.
 * - `--datasets clustered,sentences,uniform,small,node,cluster,million,scale-out,qdrant`: the data for `vectors`. The default
 *   is the first three.
 * - `--parts pulls,filesystem,s3,tls,balancer,memory`: what `artifacts` measures.
 * - `--gibibytes N`: the size of the file that `artifacts` streams to measure memory (default and maximum 10), or of the
 *   documents that `large-store` writes to etcd (default and maximum 5).
 * - `--program FILE`: another build of the node, such as an earlier release. `kubernetes`, `inference-soak` and `large-store` ignore it.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, cpus, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ensureNeeds } from "../../toolchain/testing/needs.mjs";
import { bundleRuntime } from "../../toolchain/release/bundle.ts";
import { ensureDebianPackages, ensureEtcd } from "../support/toolchain.ts";
import { describeSoak, soak } from "../inference/soak.ts";
import { describeOverload, measureOverload } from "./overload/overload.ts";
import { artifactPartNames, describeArtifacts, measureArtifacts } from "./artifacts/artifacts.ts";
import { describeCluster, measureCluster } from "./cluster.ts";
import { describeFaultTolerance, measureFaultTolerance } from "./fault-tolerance.ts";
import { describeGrowth, measureGrowth } from "./growth.ts";
import { describeInference } from "./inference/describe.ts";
import { measureInference } from "./inference/inference.ts";
import { targetNames } from "./inference/targets.ts";
import { describeKubernetes, measureKubernetes } from "./kubernetes.ts";
import { describeRounds } from "./rounds.ts";
import { describeSingleNode, measureSingleNode } from "./single-node.ts";
import { describeTasks } from "./tasks/describe.ts";
import { measureTasks, queueNames, shapeNames } from "./tasks/tasks.ts";
import { measureTracing } from "./tracing.ts";
import { describeLargeStoreStep, measureLargeStore } from "./vectors/large-store.ts";
import { describeVectors, measureVectors } from "./vectors/vectors.ts";

const { values } = parseArgs({
  options: {
    json: { type: "boolean", default: false },
    seconds: { type: "string", default: "5" },
    kills: { type: "string", default: "20" },
    minutes: { type: "string", default: "15" },
    targets: { type: "string", default: targetNames.join(",") },
    queues: { type: "string", default: queueNames.join(",") },
    shapes: { type: "string", default: shapeNames.join(",") },
    datasets: { type: "string", default: "clustered,sentences,uniform" },
    parts: { type: "string", default: artifactPartNames.join(",") },
    gibibytes: { type: "string", default: "10" },
    systems: { type: "string", default: "coordinator,grape,maif" },
    only: { type: "string" },
    program: { type: "string" },
  },
});

/** Returns the names that a comma-separated option selects. */
function select<Name extends string>(
  option: "targets" | "queues" | "shapes" | "parts",
  names: readonly Name[],
): Name[] {
  const wanted = values[option].split(",");
  const unknown = wanted.filter((name) => !names.some((known) => known === name));
  if (unknown.length > 0) throw new Error(`--${option}: ${unknown.join(", ")} is none of ${names.join(", ")}`);
  return names.filter((name) => wanted.includes(name));
}

const seconds = Number(values.seconds);
const machine = `${cpus()[0]?.model ?? "unknown"}, ${availableParallelism()} cores, node ${process.version}`;
if (!values.json) process.stdout.write(`${machine}\n\n`);
const folder = mkdtempSync(join(tmpdir(), "quorumkit-bench-"));
process.on("exit", () => {
  rmSync(folder, { recursive: true, force: true });
});
// Use the bundle, as deployed: a node run from source uses more memory.
const program = values.program === undefined ? (await bundleRuntime(folder)).entry : resolve(values.program);
const report: Record<string, unknown> = { machine };
if (values.only === undefined || values.only === "lone-node") {
  const single = await measureSingleNode(seconds, program);
  report["lone_node"] = single;
  if (!values.json) process.stdout.write(`${describeSingleNode(single)}\n\n`);
}
if (values.only === undefined || values.only === "cluster") {
  process.env["QUORUMKIT_ETCD"] ??= await ensureEtcd();
  const cluster = await measureCluster(seconds, Number(values.kills), program);
  report["cluster"] = cluster;
  if (!values.json) process.stdout.write(`${describeCluster(cluster)}\n`);
}
if (values.only === undefined || values.only === "growth") {
  const systems = values.systems.split(",");
  Object.assign(process.env, await ensureNeeds(systems.includes("grape") ? ["etcd", "weaviate"] : ["etcd"]));
  const growth = await measureGrowth(program, systems);
  report["growth"] = growth;
  if (growth.problems.length > 0) process.exitCode = 1;
  if (!values.json) process.stdout.write(`${describeGrowth(growth)}\n`);
}
if (values.only === undefined || values.only === "tasks") {
  const tasks = await measureTasks({
    seconds,
    program,
    queues: select("queues", queueNames),
    shapes: select("shapes", shapeNames),
  });
  report["tasks"] = tasks;
  if (Object.keys(tasks.failures).length > 0) process.exitCode = 1;
  if (!values.json) process.stdout.write(`${describeTasks(tasks)}\n`);
}
if (values.only === undefined || values.only === "inference") {
  const comparison = await measureInference(seconds, program, select("targets", targetNames));
  report["inference"] = comparison;
  if (comparison.targets.some(({ unavailable }) => unavailable !== null)) process.exitCode = 1;
  if (!values.json) process.stdout.write(`${describeInference(comparison)}\n`);
}
if (values.only === undefined || values.only === "vectors") {
  const vectors = await measureVectors(values.datasets.split(","), seconds, program);
  report["vectors"] = vectors;
  if (!values.json) process.stdout.write(`${describeVectors(vectors)}\n`);
}
if (values.only === undefined || values.only === "artifacts") {
  const parts = select("parts", artifactPartNames);
  const artifacts = await measureArtifacts(parts, seconds, Number(values.gibibytes), program);
  report["artifacts"] = artifacts;
  if (!values.json) process.stdout.write(`${describeArtifacts(artifacts)}\n`);
}
if (values.only === undefined || values.only === "fault-tolerance") {
  process.env["QUORUMKIT_ETCD"] ??= await ensureEtcd();
  const comparison = await measureFaultTolerance(seconds, program);
  report["fault_tolerance"] = comparison;
  if (!values.json) process.stdout.write(`${describeFaultTolerance(comparison)}\n`);
}
if (values.only === "inference-soak") {
  const soaked = await soak({ seconds: Number(values.minutes) * 60 });
  report["inference_soak"] = soaked;
  if (soaked.problems.length > 0) process.exitCode = 1;
  if (!values.json) process.stdout.write(`${describeSoak(soaked)}\n`);
}
if (values.only === "overload") {
  process.env["QUORUMKIT_ETCD"] ??= await ensureEtcd();
  await ensureDebianPackages(["nginx"]);
  const overload = await measureOverload(seconds, program);
  report["overload"] = overload;
  if (overload.requests.some(({ fault }) => fault !== undefined)) process.exitCode = 1;
  if (!values.json) process.stdout.write(`${describeOverload(overload)}\n`);
}
if (values.only === "large-store") {
  report["large_store"] = await measureLargeStore(Math.min(5, Number(values.gibibytes)), (step) => {
    if (!values.json) process.stdout.write(`${describeLargeStoreStep(step)}\n`);
  });
}
if (values.only === "tracing") {
  const rounds = await measureTracing(seconds, program);
  report["tracing"] = rounds;
  if (!values.json) process.stdout.write(`${describeRounds([rounds])}\n`);
}
if (values.only === "kubernetes") {
  const result = await measureKubernetes();
  report["kubernetes"] = result;
  if (!values.json) process.stdout.write(`${describeKubernetes(result)}\n`);
}
if (values.json) process.stdout.write(`${JSON.stringify(report)}\n`);
