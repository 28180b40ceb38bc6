/**
 * Times previews and updates of a Kubernetes stack with the packed package, against the same objects written by hand, and
 * with many clusters in one program.
 */
import { mkdir, rm } from "node:fs/promises";
import { delimiter, join } from "node:path";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { certificateSubjects } from "../../components/targets/kubernetes/preflight.ts";
import {
  type KubernetesPlan,
  getRequiredMaterials,
  planKubernetes,
  resolveObjects,
} from "../../components/targets/kubernetes/plan.ts";
import { ensureMaterials } from "../../cli/materials.ts";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import { packKit } from "../support/packed-kit.ts";
import { createConsumerStack } from "../support/pulumi-project.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";

/** All times are in seconds. */
export interface KubernetesReport {
  objects: number;
  ofTheKit: Timing;
  byHand: Timing;
  /** Preview time by number of clusters in the program. */
  clusters: { clusters: number; seconds: number }[];
}

/** Medians. */
interface Timing {
  preview: number;
  up: number;
}

const rounds = 3;
const clusterCounts = [1, 5, 10, 20] as const;

/** The cluster that both programs create. */
const spec = (kubeconfig: string) => ({
  name: "orders",
  system: "coordinator",
  members: 3,
  consensus: { electionTimeout: "2s", heartbeatInterval: "200ms" },
  resources: { requests: { cpu: "100m", memory: "256Mi", storage: "1Gi" }, limits: { cpu: "2", memory: "1Gi" } },
  storage: { maxSize: "1GB" },
  target: { kind: "kubernetes", kubernetes: { kubeconfig, keepData: false } },
});

/** Starts a Kubernetes cluster and runs the measurements on it. */
export async function measureKubernetes(): Promise<KubernetesReport> {
  await using resources = new AsyncDisposableStack();
  const kubernetes = await startKubernetes({ nodes: 3 });
  resources.defer(() => kubernetes.stop());
  const folder = temporaryFolder();
  resources.defer(() => rm(folder.path, { recursive: true, force: true }));
  await packKit();
  const program = async (name: string, text: string) => {
    const stack = await createConsumerStack(join(folder.path, name), text);
    const { envVars } = stack.workspace;
    // Use the packaged provider, not the one in the source tree.
    envVars["PATH"] = [join(root, "dist", "kit", "components", "provider"), envVars["PATH"]].join(delimiter);
    return stack;
  };
  const { value: plan, errors } = planKubernetes(spec(kubernetes.kubeconfig));
  if (plan === undefined) throw new Error(errors.map(({ message }) => message).join("\n"));
  const both = [
    await program("by-hand", await handWrittenProgram(plan, kubernetes, folder.path)),
    await program("kit", clusters(kubernetes, 1)),
  ];
  // Previews come first, because the host stays busy for a while after a cluster is destroyed.
  const previews = await measureMedians(both, (stack) => stack.preview());
  const many: KubernetesReport["clusters"] = [];
  for (const count of clusterCounts) {
    const stack = await program(`clusters-${count}`, clusters(kubernetes, count));
    const [seconds = 0] = await measureMedians([stack], () => stack.preview());
    many.push({ clusters: count, seconds });
  }
  const ups = await measureMedians(
    both,
    (stack) => stack.up(),
    (stack) => stack.destroy(),
  );
  const [byHand, ofTheKit] = previews.map((preview, index) => ({ preview, up: ups[index] ?? 0 })) as [Timing, Timing];
  return { objects: plan.objects.length, ofTheKit, byHand, clusters: many };
}

export function describeKubernetes({ objects, ofTheKit, byHand, clusters: many }: KubernetesReport): string {
  const line = (name: string, key: keyof Timing) =>
    `${name.padEnd(10)} kit ${ofTheKit[key].toFixed(1).padStart(6)} s   by hand ${byHand[key].toFixed(1).padStart(6)} s   ` +
    `${(ofTheKit[key] / byHand[key]).toFixed(2)}x (aim <= 1.2x)`;
  const first = many[0];
  const last = many.at(-1);
  const further = first === undefined || last === undefined ? 0 : (last.seconds - first.seconds) / (last.clusters - 1);
  return [
    `Kubernetes, ${objects} objects, a cluster of three`,
    line("preview", "preview"),
    line("up", "up"),
    `previews of programs with several clusters: ${many.map(({ clusters: count, seconds }) => `${count}: ${seconds.toFixed(1)} s`).join(", ")}; ` +
      `each further one ${further.toFixed(2)} s`,
  ].join("\n");
}

/** Returns a program that creates `count` clusters with the kit. */
function clusters({ kubeconfig }: Kubernetes, count: number): string {
  return `
import { KubernetesCluster } from "quorumkit";
const spec = ${JSON.stringify(spec(kubeconfig))};
for (let number = 1; number <= ${count}; number += 1) {
  const name = ${count} === 1 ? spec.name : \`\${spec.name}-\${number}\`;
  new KubernetesCluster(name, { ...spec, name });
}
`;
}

/** Returns a program that declares every object of a cluster explicitly, with its dependencies. */
async function handWrittenProgram(plan: KubernetesPlan, kubernetes: Kubernetes, folder: string): Promise<string> {
  const kept = join(folder, "materials");
  await mkdir(kept);
  const certificates = { clusterName: plan.spec.name, nodes: certificateSubjects(plan) };
  const { texts } = await ensureMaterials(
    kept,
    { secretNames: getRequiredMaterials(plan).secretNames, certificates },
    Date.now,
  );
  const lines = resolveObjects(plan, texts).map(
    ({ key, manifest, after }) =>
      `made[${JSON.stringify(key)}] = new ${className(manifest)}(${JSON.stringify(key)}, ${JSON.stringify(manifest)}, ` +
      `{ provider, dependsOn: [${after.map((needed) => `made[${JSON.stringify(needed)}]`).join(", ")}] });`,
  );
  return `
import * as k8s from "@pulumi/kubernetes";
const provider = new k8s.Provider("provider", { kubeconfig: ${JSON.stringify(kubernetes.kubeconfig)} });
const made: Record<string, k8s.core.v1.Namespace> = {};
${lines.join("\n")}
`;
}

function className({ apiVersion, kind }: { apiVersion: string; kind: string }): string {
  const [group, version] = apiVersion.includes("/") ? apiVersion.split("/") : ["core", apiVersion];
  const module = (group ?? "").replace(/\.k8s\.io$/, "").replace("rbac.authorization", "rbac");
  return `k8s.${module}.${version ?? ""}.${kind}`;
}

async function measureSeconds(work: () => Promise<unknown>): Promise<number> {
  const begin = performance.now();
  await work();
  return (performance.now() - begin) / 1000;
}

/** Returns each stack's median time in seconds over interleaved rounds. `undo` is not timed. */
async function measureMedians(
  stacks: readonly Stack[],
  work: (stack: Stack) => Promise<unknown>,
  undo?: (stack: Stack) => Promise<unknown>,
): Promise<number[]> {
  const all = stacks.map((): number[] => []);
  for (let round = 0; round < rounds; round += 1) {
    for (const [index, stack] of stacks.entries()) {
      all[index]?.push(await measureSeconds(() => work(stack)));
      await undo?.(stack);
    }
  }
  return all.map((seconds) => seconds.sort((a, b) => a - b)[Math.floor(rounds / 2)] ?? 0);
}
