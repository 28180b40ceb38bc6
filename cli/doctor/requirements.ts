/** Derives a stack's requirements for the host that runs Pulumi. Pure. */
import { coresOf, parseSize } from "@quorumkit/schema";
import { findManagedEngine } from "@quorumkit/components/internal/plan/sidecar.ts";
import { defaultImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import type { EngineProgram } from "@quorumkit/schema/internal/workloads.ts";
import { createsEks, isGlobal, type TargetPlan } from "../stack.ts";

/** A port that must be free. */
export interface RequiredPort {
  address: string;
  port: number;
  /** The option that sets it, in stack file notation. */
  option: string;
}

export interface HostRequirements {
  etcd: boolean;
  /** The workload's engine, if nodes on this host run it as a child process. */
  engine: EngineProgram | undefined;
  /** Set if the stack creates containers. */
  docker: { host: string; images: string[] } | undefined;
  /** Set if the cluster runs on Kubernetes. */
  kubernetes: { kubeconfig?: string; context?: string } | undefined;
  /** Set if the stack creates an EKS cluster. */
  eks: { pushesImages: boolean } | undefined;
  /** The SSH destinations of systemd units. */
  ssh: string | undefined;
  ports: RequiredPort[];
  /** The nodes' data directories on this host. */
  dataDirectories: string[];
  /** Certificate files that the options name. */
  certificates: string[];
  /** Total resource requests of all nodes on this host. Undefined if they run elsewhere. */
  resources: { cores: number; memory: number } | undefined;
}

export function getRequirements(plan: TargetPlan): HostRequirements {
  const { spec, nodes, services } = plan;
  const { kind, singleNode, compose, kubernetes, hosts } = spec.target;
  const runOn = kind === "single-node" ? singleNode.runOn : undefined;
  const processes = runOn === "process" || kind === "local-cluster";
  const purposes = new Set(nodes.flatMap(({ endpoints }) => endpoints.map(({ purpose }) => purpose)));
  const { container } = singleNode;
  const { cpu, memory } = spec.resources.requests;
  const here = processes || runOn === "container" || kind === "compose";
  return {
    etcd: processes && purposes.has("consensus-client"),
    engine: processes ? nodes.map(({ config }) => findManagedEngine(config)).find(Boolean) : undefined,
    docker:
      kind === "compose"
        ? { host: compose.dockerHost, images: [...new Set(services.map(({ image }) => image.name))] }
        : runOn === "container"
          ? { host: container.dockerHost, images: [container.image] }
          : undefined,
    kubernetes: kind === "kubernetes" && !isGlobal(spec) && !createsEks(spec) ? toConnection(kubernetes) : undefined,
    eks: createsEks(spec)
      ? {
          pushesImages:
            kubernetes.image === defaultImages.node || spec.loadBalancer.image === defaultImages.loadBalancer,
        }
      : undefined,
    ssh:
      runOn === "systemd"
        ? singleNode.systemd.host
        : kind === "hosts"
          ? hosts.list.map(({ address }) => address).join(", ")
          : undefined,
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

function toConnection({ kubeconfig, context }: { kubeconfig?: string | undefined; context?: string | undefined }) {
  return { ...(kubeconfig === undefined ? {} : { kubeconfig }), ...(context === undefined ? {} : { context }) };
}
