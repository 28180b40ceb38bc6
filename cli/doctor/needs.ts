/** What a stack needs of the machine that runs Pulumi. Pure. */
import { coresOf, parseSize } from "@quorumkit/schema";
import { type Engine, engines } from "@quorumkit/schema/internal/workloads.ts";
import type { TargetPlan } from "../stack.ts";

/** A port that is to be free. */
export interface WantedPort {
  address: string;
  port: number;
  /** The option that sets it, as in files. */
  option: string;
}

export interface Needs {
  etcd: boolean;
  /** The workload's engine, if nodes on this host run it as a child process. */
  engine: Engine | undefined;
  /** Set where containers are made. */
  docker: { host: string; images: string[] } | undefined;
  /** Set where the cluster is on Kubernetes. */
  kubernetes: { kubeconfig?: string; context?: string } | undefined;
  /** The host of a systemd unit, for ssh. */
  ssh: string | undefined;
  ports: WantedPort[];
  /** Directories of this machine with the nodes' data. */
  dataDirectories: string[];
  /** Files of certificates that the options name. */
  certificates: string[];
  /** What all nodes ask of this machine together; undefined where they run elsewhere. */
  resources: { cores: number; memory: number } | undefined;
}

/** Reads them from the plan. */
export function needsOf(plan: TargetPlan): Needs {
  const { spec, nodes, services } = plan;
  const { kind, singleNode, compose, kubernetes } = spec.target;
  const runOn = kind === "single-node" ? singleNode.runOn : undefined;
  const processes = runOn === "process" || kind === "local-cluster";
  const purposes = new Set(nodes.flatMap(({ endpoints }) => endpoints.map(({ purpose }) => purpose)));
  const { container } = singleNode;
  const { cpu, memory } = spec.resources.requests;
  const here = processes || runOn === "container" || kind === "compose";
  return {
    etcd: processes && purposes.has("consensus-client"),
    engine: engines.find((engine) => processes && purposes.has(engine.kind)),
    docker:
      kind === "compose"
        ? { host: compose.dockerHost, images: [...new Set(services.map(({ image }) => image.name))] }
        : runOn === "container"
          ? { host: container.dockerHost, images: [container.image] }
          : undefined,
    kubernetes: kind === "kubernetes" ? connectionOf(kubernetes) : undefined,
    ssh: runOn === "systemd" ? `${singleNode.systemd.sshUser}@${singleNode.systemd.host}` : undefined,
    ports: [
      ...(processes || runOn === "container" ? nodes : []).flatMap(({ endpoints }) =>
        endpoints.map(({ host, port, option }) => ({
          address: runOn === "container" ? container.publishAddress : host,
          port,
          option,
        })),
      ),
      ...services.flatMap(({ ports }) => ports.flatMap(({ publish }) => (publish === undefined ? [] : [publish]))),
    ],
    dataDirectories: processes ? nodes.map(({ dataDirectory }) => dataDirectory) : [],
    certificates: processes
      ? [...new Set([spec.api.tls.certFile, spec.p2p.tls.certFile].filter((file) => file !== undefined))]
      : [],
    resources: here ? { cores: coresOf(cpu) * nodes.length, memory: parseSize(memory) * nodes.length } : undefined,
  };
}

function connectionOf({ kubeconfig, context }: { kubeconfig?: string | undefined; context?: string | undefined }) {
  return { ...(kubeconfig === undefined ? {} : { kubeconfig }), ...(context === undefined ? {} : { context }) };
}
