/** Rejects a spec whose target cannot deploy the workload's engine or volumes. Pure. */
import { type ClusterSpec, coresOf, parseSize, type Problem, snakeCase } from "@quorumkit/schema";
import { type Engine, engineProblem, engineTitle, getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { formatNodeId } from "./plan.ts";
import { findSidecar, planVolumes, type Sidecar, sidecarName } from "./sidecar.ts";

export function sidecarProblems(spec: ClusterSpec): Problem[] {
  const { engine } = getWorkload(spec.system);
  const sidecar = findSidecar(spec);
  return [
    ...(engine === undefined ? [] : placementProblems(spec, engine)),
    ...(sidecar?.engine.validate?.(spec) ?? []),
    ...(sidecar === undefined ? [] : containerProblems(spec, sidecar)),
    ...retentionProblems(spec, engine ?? { kind: "volume" }),
  ];
}

function placementProblems(spec: ClusterSpec, engine: Engine): Problem[] {
  const { kind, singleNode } = spec.target;
  const { options } = engine;
  const title = engineTitle(engine);
  const runOn = kind === "single-node" ? singleNode.runOn : undefined;
  const problems: Problem[] = [];
  if (runOn !== undefined && runOn !== "process" && findSidecar(spec) !== undefined) {
    const want = `external, with the ${title} in ${options.url}, or target.single_node.run_on: process`;
    const reason = `no ${title} is deployed if run_on is ${runOn}`;
    problems.push(engineProblem(engine, `${options.deployment}.placement`, "beside", want, reason));
  }
  if ((kind === "compose" || kind === "kubernetes" || runOn === "container") && engine.settings(spec).managed) {
    const want = "false if nodes run in containers";
    const reason = `the node image does not include a ${title}`;
    problems.push(engineProblem(engine, `${options.settings}.managed`, true, want, reason));
  }
  return problems;
}

function containerProblems({ name, members, target }: ClusterSpec, sidecar: Sidecar): Problem[] {
  if (target.kind !== "compose" && target.kind !== "kubernetes") return [];
  const { engine, requests, limits, gpus } = sidecar;
  const problems: Problem[] = [];
  const reject = (option: string, got: unknown, want: string, reason?: string): void => {
    problems.push(engineProblem(engine, `${engine.options.deployment}.${option}`, got, want, reason));
  };
  if (coresOf(requests.cpu) > coresOf(limits.cpu)) {
    reject("requests.cpu", requests.cpu, `at most the CPU limit (${limits.cpu})`);
  }
  if (parseSize(requests.memory) > parseSize(limits.memory)) {
    reject("requests.memory", requests.memory, `at most the memory limit (${limits.memory})`);
  }
  if (gpus !== undefined && gpus.deviceIds.length > 0) {
    if (gpus.count > 0) {
      reject(
        "gpus.count",
        gpus.count,
        "unset if device_ids is set",
        "device_ids already determines the number of GPUs",
      );
    }
    if (target.kind === "kubernetes") {
      reject("gpus.device_ids", gpus.deviceIds, "unset (use count instead)", "Kubernetes assigns the devices");
    }
  }
  const excess = sidecarName(engine, formatNodeId(name, "member", members)).length - 63;
  if (target.kind === "compose" && excess > 0) {
    const reason = `${engineTitle(engine)} names are derived from node names and are limited to 63 characters`;
    problems.push(engineProblem(engine, "name", name, `at most ${name.length - excess} characters`, reason));
  }
  return problems;
}

/** Only Compose can keep or delete a volume independently of the member's data. */
function retentionProblems(spec: ClusterSpec, owner: { kind: string }): Problem[] {
  const { target } = spec;
  if (target.kind === "compose") return [];
  const section = (
    { hosts: "hosts", kubernetes: "kubernetes", "local-cluster": "localCluster", "single-node": "singleNode" } as const
  )[target.kind];
  const { keepData } = target[section];
  const want = `${keepData}, the same as target.${snakeCase(section)}.keep_data`;
  return planVolumes(spec)
    .filter(({ keep }) => keep !== keepData)
    .map(({ name, options, keep }) => {
      const reasons = {
        kubernetes: "Kubernetes keeps or deletes all volumes of a StatefulSet together",
        hosts: `the ${name} are stored in the data directories`,
        localCluster: `the ${name} are stored in the data directories`,
        singleNode: `the ${name} are stored in the data directory`,
      };
      return engineProblem(owner, options.keep, keep, want, reasons[section]);
    });
}
