/** Runs a cluster's nodes as Docker containers and replaces them one at a time. */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { camelCase } from "@quorumkit/schema";
import type { EngineKind } from "@quorumkit/schema/internal/workloads.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import type { PlannedService } from "../../plan/service.ts";
import { configArgs, override } from "../children.ts";
import { LeaderLast, type LeaderLastArgs } from "../host/cluster.ts";
import { NodeConfigFile, type NodeConfigFileArgs, NodeReady, type NodeReadyArgs } from "../host/nodes.ts";
import type { ServiceFiles } from "../host/docker.ts";
import { configDirectory } from "../containers.ts";
import { RolloutOrder } from "../rollout-order.ts";
import { containerChecksum, createContainer, createImage } from "./container.ts";
import {
  resolveContents,
  getCopiedFiles,
  createFiles,
  createVolumes,
  hostDirectory,
  ownerArgs,
  getReplaceTriggers,
} from "./files.ts";
import { getDockerName } from "./host.ts";
import type { ClusterContext, ProvidedContents, ServiceShape } from "./context.ts";
import { createService, type ServiceChildren } from "./service.ts";

/** One node. Its service is named after its id. */
export interface NodeArgs {
  shape: ServiceShape;
  /** Its files in {@link configDirectory}, except `node.yaml`, are written next to its config. */
  service: pulumi.Output<PlannedService>;
  /** The node, if its plan is already known. */
  known: PlannedNode | undefined;
  node: pulumi.Output<PlannedNode>;
  /** The address of its API from this host. */
  address: pulumi.Output<string>;
  /** File contents that are not in the plan (join token, certificates). */
  provided?: ProvidedContents;
  /** The workload's engine, which shares the node's volumes. */
  sidecar?: { shape: ServiceShape; service: pulumi.Output<PlannedService> } | undefined;
}

export interface NodesContext extends ClusterContext {
  /** In start and rollout order. */
  nodes: readonly NodeArgs[];
  joinToken: pulumi.Input<string>;
}

type CamelCase<Name extends string> = Name extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Name;

/** A node's resources. Its sidecar's resources are under the engine's kind, in camel case. */
export interface NodeChildren extends Partial<Record<CamelCase<EngineKind>, ServiceChildren>> {
  config: NodeConfigFile;
  volumes: docker.Volume[];
  /** Directories other than the config directory. */
  files: ServiceFiles[];
  container: docker.Container;
  ready: NodeReady;
}

export interface NodesChildren {
  image: docker.RemoteImage;
  leader: LeaderLast;
  /** In the order of the nodes. */
  nodes: NodeChildren[];
}

/**
 * Creates the node containers. An update replaces one node at a time, in the order of the rollout, each after the
 * previous one is ready. Sidecars are also replaced one at a time. A node that waits for later nodes counts as started as
 * long as none of them is serving. Hot-reloadable changes to the config and its files are reloaded.
 */
export function createNodes(context: NodesContext): NodesChildren {
  const { name, component, host, nodes, cluster, joinToken, checks = [] } = context;
  const [first] = nodes;
  if (first === undefined) throw new Error("a cluster must have at least one node");
  const image = createImage(context, "node", first.service);
  const prepared = nodes.map((node) => prepareNode(context, node, image));
  const leaderArgs: LeaderLastArgs = {
    cluster,
    nodes: pulumi.all(
      nodes.map(({ shape, address }, index) => ({
        id: shape.name,
        address,
        container: getDockerName(context.placement, shape.name),
        rolls: prepared[index]?.checksum ?? "",
      })),
    ),
    dockerHost: host.dockerHost,
    joinToken: pulumi.secret(joinToken),
  };
  const leader = new LeaderLast(
    `${name}-leader`,
    override(context, "leader", leaderArgs, ["cluster", "nodes", "dockerHost", "joinToken"]),
    { parent: component, dependsOn: [host.check] },
  );
  const order = new RolloutOrder(leader);
  const sidecarOrder = new RolloutOrder(leader);
  const created: NodeChildren[] = [];
  for (const [position, part] of prepared.entries()) {
    const { shape, sidecar } = part.node;
    const after = [leader, ...checks, order.getPrevious(shape.name)];
    const node = createNode(context, part, { image, position, after, leader });
    order.add(shape.name, node.ready);
    created.push(node);
    if (sidecar === undefined) continue;
    const children = createService({
      ...context,
      ...sidecar,
      position,
      // The node's container initializes the shared volumes.
      dependsOn: [node.container, sidecarOrder.getPrevious(shape.name)],
      replaceWith: getReplaceTriggers(context, shape, part.volumes),
    });
    Object.assign(node, { [camelCase(sidecar.shape.kind.replaceAll("-", "_"))]: children });
    sidecarOrder.add(shape.name, children.ready);
  }
  return { image, leader, nodes: created };
}

/** The parts of a node that exist before the rollout replaces anything. */
interface PreparedNode {
  node: NodeArgs;
  volumes: docker.Volume[];
  mounted: { path: string; resource: ServiceFiles }[];
  checksum: pulumi.Output<string>;
}

function prepareNode(context: NodesContext, node: NodeArgs, image: docker.RemoteImage): PreparedNode {
  const { shape, service, provided = {} } = node;
  const mounted = shape.directories
    .filter((path) => path !== configDirectory)
    .map((path) => ({ path, resource: createFiles(context, shape.name, path, service, provided) }));
  const checksum = containerChecksum(context, "node", { service, image, files: mounted });
  return { node, volumes: createVolumes(context, shape), mounted, checksum };
}

interface RolloutPosition {
  image: docker.RemoteImage;
  position: number;
  /** The node is not changed until these resources are done. */
  after: readonly pulumi.Input<pulumi.Resource>[];
  leader: LeaderLast;
}

function createNode(
  context: NodesContext,
  prepared: PreparedNode,
  { image, position, after, leader }: RolloutPosition,
): NodeChildren {
  const { name: component, host, nodes, startTimeout } = context;
  const { node, volumes, mounted, checksum } = prepared;
  const { shape, service, address } = node;
  const name = `${component}-${shape.name}`;
  const files = mounted.map(({ resource }) => resource);
  const owned = ["path", "config", "secretConfig", "files", "container", "dockerHost"] as const;
  const config = new NodeConfigFile(
    `${name}-config`,
    override(context, "config", configFileArgs(context, prepared), owned),
    { parent: context.component, dependsOn: [host.check, ...after] },
  );
  const paths = [configDirectory, ...mounted.map(({ path }) => path)];
  const environment = { QUORUMKIT_ADMISSION_FILE: `${configDirectory}/admission` };
  const spec = { name: shape.name, service, image, volumes, paths, environment, checksum, position };
  const container = createContainer(context, "node", spec, {
    dependsOn: [config, ...files, ...after],
    replaceWith: getReplaceTriggers(context, shape, volumes),
  });
  const readyArgs: NodeReadyArgs = {
    container: getDockerName(context.placement, shape.name),
    containerId: container.id,
    dockerHost: host.dockerHost,
    address,
    nodeId: shape.name,
    configChecksum: node.node.checksum,
    members: pulumi.all(nodes.filter((other) => other !== node).map((other) => other.address)),
    mayWait: leader.repairs.apply((ids: string[] | undefined) => ids?.includes(shape.name) === true),
    startTimeout,
  };
  const ready = new NodeReady(
    `${name}-ready`,
    override(context, "ready", readyArgs, ["container", "containerId", "dockerHost", "configChecksum", "nodeId"]),
    { parent: context.component, dependsOn: [container] },
  );
  return { config, volumes, files, container, ready };
}

function configFileArgs(context: NodesContext, { node, checksum }: PreparedNode): NodeConfigFileArgs {
  const { shape, service, known, address, provided = {} } = node;
  const siblingFiles = pulumi.all([service, pulumi.output(provided)]).apply(([planned, texts]) => {
    const files = planned.files.filter(({ directory }) => directory === configDirectory);
    const others = files.flatMap((each) => each.files).filter(({ name }) => name !== "node.yaml");
    return others.length === 0 ? undefined : resolveContents(shape.name, others, texts);
  });
  return {
    path: pulumi.interpolate`${hostDirectory(context, shape.name, configDirectory)}/node.yaml`,
    ...configArgs(known, node.node),
    files: pulumi.secret(siblingFiles),
    copies: service.apply(getCopiedFiles),
    ...ownerArgs(service),
    container: getDockerName(context.placement, shape.name),
    dockerHost: context.host.dockerHost,
    address,
    rolls: checksum,
    members: pulumi.all(context.nodes.map((each) => ({ id: each.shape.name, address: each.address }))),
  };
}
