/** Creates the child resources of a SingleNode: a local process, a local Docker container, or a systemd unit on another host. */
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { backupMounts, defaultBackupFolder } from "../../plan/backups.ts";
import { userFiles } from "../../plan/clustered.ts";
import { clientNames } from "../../plan/credentials.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { type PathAccess, restoreMounts } from "../../plan/restore.ts";
import { unitConfigDirectory } from "../../plan/systemd-unit.ts";
import { configArgs, createToken, issueCertificates, override } from "../../resources/children.ts";
import { configDirectory, dataDirectory, nodeAccount, nodeHealthCheck, nodeTmpfs } from "../../resources/containers.ts";
import { guardData, type IdentityChildren } from "../../resources/data-guard.ts";
import { hardening, healthArgs, limitArgs, ownedKeys } from "../../resources/docker/container.ts";
import { getCopiedFiles, hostMounts } from "../../resources/docker/files.ts";
import { isCopied } from "../../resources/docker/host.ts";
import { getDockerName, type Host, getImageId, checkHost } from "../../resources/docker/index.ts";
import type { MemberStorage } from "../../resources/host/backup.ts";
import type { ClusterPlacement } from "../../resources/host/cluster.ts";
import type { DockerHost } from "../../resources/host/docker.ts";
import type { ClusterCertificates, ClusterCertificatesArgs } from "../../resources/host/keys.ts";
import {
  NodeConfigFile,
  type NodeConfigFileArgs,
  NodeProcess,
  type NodeProcessArgs,
  NodeReady,
  type NodeReadyArgs,
  NodeUnit,
  type NodeUnitArgs,
} from "../../resources/host/nodes.ts";
import { nodeFiles } from "../../resources/node-files.ts";
import type { TargetContext, CommonChildren } from "../context.ts";
import { type ChildName, getPublishHost, type SingleNodePlan } from "./spec.ts";

/** The child resources, which depend on how the node runs. */
export interface Children extends CommonChildren, IdentityChildren, Partial<ContainerChildren> {
  /** Location of the node's local files. */
  place?: ClusterPlacement;
  /** For clients on other hosts, and for the node's own etcd. */
  certificates: ClusterCertificates;
  process?: NodeProcess;
  unit?: NodeUnit;
}

interface ContainerChildren {
  host: DockerHost;
  provider: docker.Provider;
  image: docker.RemoteImage;
  network: docker.Network;
  volume: docker.Volume;
  /** The volume for filesystem backups. Always created, so that enabling backups does not replace the container. */
  backups: docker.Volume;
  config: NodeConfigFile;
  container: docker.Container;
  ready: NodeReady;
}

interface SingleNodeContext extends TargetContext<ChildName, SingleNodePlan> {
  /** Address of the node's API from this host. */
  address: pulumi.Output<string>;
  runtime: pulumi.Input<string> | undefined;
  /** Whether data outlives the resources. */
  keepData: boolean;
  /** Location of the node's local files. Undefined if it runs on another host. */
  placement: ClusterPlacement | undefined;
  /** Whether the node runs in a local container. */
  inContainer: boolean;
}

export function createChildren(context: SingleNodeContext): Children {
  const { component, placement, plan } = context;
  const host = placement !== undefined && context.inContainer ? checkContainerHost(context, placement) : undefined;
  // The backup password is always generated and is kept if backups are disabled, because existing backups may need it. If
  // the host check fails it is not generated: it would stay in the state and take the place of the original once an alias is
  // added.
  const dependsOn = host === undefined ? [] : [host.check];
  const options = { parent: component, dependsOn };
  const keys = {
    adminToken: createToken(context, "admin-token", options),
    backupPassword: createToken(context, "backup-password", options),
    certificates: issueCertificates(context, certificatesArgs(context), options),
  };
  const node = plan.apply((planned) => planned.node);
  const config = { ...configArgs(context.known?.node, node), files: nodeFiles(plan, node.id, keys) };
  const readyTimeout = plan.apply(({ spec }) => spec.target.singleNode.startTimeout);
  const guard = (members: pulumi.Input<MemberStorage>, paths: PathAccess) =>
    guardData(context, { members, paths, password: keys.backupPassword, readyTimeout, dependsOn });
  if (placement === undefined) {
    const args = getUnitArgs(context, config);
    const { checks, confirm } = guard(getUnitStorage(node, args), "none");
    const unit = new NodeUnit(`${context.name}-unit`, args, { parent: component, dependsOn: checks });
    return { ...keys, unit, ...confirm(unit) };
  }
  if (host === undefined) {
    const { checks, confirm } = guard(pulumi.output(getDirectories(node, placement.directory)), "all");
    const process = createProcess(context, config, placement, checks);
    return { place: placement, ...keys, process, ...confirm(process) };
  }
  const { checks, confirm } = guard(getContainerStorage(context, placement), { except: backupsDirectory });
  const children = createContainer(context, config, node, placement, host, checks);
  return { place: placement, ...keys, ...children, ...confirm(children.ready) };
}

const backupsDirectory = defaultBackupFolder(dataDirectory);

function getDirectories(node: pulumi.Output<PlannedNode>, directory: pulumi.Input<string>) {
  const addresses = [node.apply(({ config }) => apiAddress(config))];
  return { directories: [node.dataDirectory], configDirectories: [directory], addresses };
}

/** Uses the unit's own args, because an override may change how its host is reached. */
function getUnitStorage(node: pulumi.Output<PlannedNode>, args: NodeUnitArgs): pulumi.Output<MemberStorage> {
  const { host, sshHost, sshPort, sshUser, identityFile, knownHostsFile, jumpHost, nodeBinary, installDirectory } =
    args;
  const binary = pulumi
    .all([nodeBinary, installDirectory])
    .apply(([path, directory]) => path ?? `${directory}/bin/node`);
  const ssh = { host, sshHost, sshPort, sshUser, identityFile, knownHostsFile, jumpHost, node: binary };
  return pulumi.output({ ...getDirectories(node, node.id.apply(unitConfigDirectory)), hosts: [ssh] });
}

function getContainerStorage(
  { plan, address }: SingleNodeContext,
  placement: ClusterPlacement,
): pulumi.Output<MemberStorage> {
  const volume = pulumi.interpolate`${getDockerName(placement, plan.node.id)}-data`;
  return pulumi.output({
    docker: { host: plan.apply(({ spec }) => spec.target.singleNode.container.dockerHost), volumes: [volume] },
    configDirectories: [pulumi.interpolate`${placement.directory}/config`],
    addresses: [address],
  });
}

function certificatesArgs({ plan }: SingleNodeContext): ClusterCertificatesArgs {
  return {
    clusterName: plan.apply(({ spec }) => spec.name),
    nodes: plan.apply(({ spec, node: { id } }) => [
      { id, hosts: [id, "localhost", "127.0.0.1", "::1", ...clientNames(spec, getPublishHost(spec))] },
    ]),
  };
}

/** The node's config and related files, with secrets split off. */
type Config = Pick<NodeConfigFileArgs, "config" | "secretConfig" | "files">;

/** Returns the args that processes and systemd units share. */
function runArgs({ plan, runtime, keepData }: SingleNodeContext) {
  const target = plan.apply(({ spec }) => spec.target.singleNode);
  const { startTimeout, stopTimeout } = target;
  return { startTimeout, stopTimeout, keepData, ...(runtime === undefined ? {} : { runtime }) };
}

function createProcess(
  context: SingleNodeContext,
  config: Config,
  placement: ClusterPlacement,
  dependsOn: pulumi.Resource[],
): NodeProcess {
  const args: NodeProcessArgs = {
    configFile: pulumi.interpolate`${placement.directory}/node.yaml`,
    ...config,
    ...runArgs(context),
  };
  const owned = ["configFile", "config", "secretConfig", "files"] as const;
  return new NodeProcess(`${context.name}-process`, override(context, "process", args, owned), {
    parent: context.component,
    dependsOn,
  });
}

function getUnitArgs(context: SingleNodeContext, config: Config): NodeUnitArgs {
  const systemd = context.plan.apply(({ spec }) => spec.target.singleNode.systemd);
  const args: NodeUnitArgs = {
    host: systemd.host,
    sshPort: systemd.apply(({ sshPort }) => sshPort),
    sshUser: systemd.apply(({ sshUser }) => sshUser),
    identityFile: systemd.apply(({ identityFile }) => identityFile),
    knownHostsFile: systemd.apply(({ knownHostsFile }) => knownHostsFile),
    ...config,
    serviceUser: systemd.serviceUser,
    installDirectory: systemd.installDirectory,
    nodeBinary: systemd.apply(({ nodeBinary }) => nodeBinary),
    restartDelay: systemd.restartDelay,
    memoryMax: systemd.memoryMax,
    ...runArgs(context),
  };
  return override(context, "unit", args, ["host", "config", "secretConfig", "files"]);
}

/** Returns the host files that the config refers to, for mounting into a container. */
function getHostMounts({ config }: PlannedNode) {
  const files = userFiles(config, configDirectory).map((path) => ({ host: path, path }));
  return { hostPaths: [...files, ...restoreMounts(config, backupsDirectory)] };
}

/** Checks the Docker host before anything is created. */
function checkContainerHost(context: SingleNodeContext, placement: ClusterPlacement): Host {
  const option = "target.single_node.container";
  const container = context.plan.apply(({ spec }) => spec.target.singleNode.container);
  const containerName = getDockerName(placement, context.plan.node.id);
  return checkHost(context, {
    dockerHost: container.dockerHost,
    option: `${option}.docker_host`,
    stack: placement.origin,
    images: container.image.apply((image) => [{ name: image, option: `${option}.image` }]),
    ports: [],
    containers: [],
    hostPaths: pulumi
      .all([context.plan, containerName])
      .apply(([{ node }, name]) =>
        getHostMounts(node).hostPaths.map((each) => ({ path: each.host, container: name, copied: isCopied(each) })),
      ),
    loneNode: containerName,
  });
}

function createContainer(
  context: SingleNodeContext,
  nodeConfig: Config,
  node: pulumi.Output<PlannedNode>,
  placement: ClusterPlacement,
  host: Host,
  checked: readonly pulumi.Resource[],
): ContainerChildren {
  const { name, component, plan, address, keepData } = context;
  const directory = pulumi.interpolate`${placement.directory}/config`;
  const target = plan.apply(({ spec }) => spec.target.singleNode);
  const dockerHost = target.container.dockerHost;
  const dockerName = getDockerName(placement, node.id);
  const options = { parent: component, provider: host.provider, dependsOn: [host.check, ...checked] };
  const image = new docker.RemoteImage(
    `${name}-image`,
    override(context, "image", { name: target.container.image, keepLocally: true }, ["name"]),
    options,
  );
  const network = new docker.Network(`${name}-network`, override(context, "network", { name: dockerName }, ["name"]), {
    ...options,
    deleteBeforeReplace: true,
  });
  const createVolume = (child: string, suffix: string) =>
    new docker.Volume(
      `${name}-${child}`,
      override(context, "volume", { name: pulumi.interpolate`${dockerName}-${suffix}` }, ["name"]),
      { ...options, ...(keepData && { retainOnDelete: true }), deleteBeforeReplace: !keepData },
    );
  const volume = createVolume("volume", "data");
  const backups = createVolume("backups", "backups");
  const configFileArgs: NodeConfigFileArgs = {
    path: pulumi.interpolate`${directory}/node.yaml`,
    ...nodeConfig,
    copies: node.apply((planned) => getCopiedFiles(getHostMounts(planned))),
    ...(process.getuid?.() === 0 ? { owner: nodeAccount } : {}),
    container: dockerName,
    dockerHost,
    address,
  };
  const config = new NodeConfigFile(
    `${name}-config`,
    override(context, "config", configFileArgs, ["path", "config", "secretConfig", "files", "container", "dockerHost"]),
    { parent: component, dependsOn: [host.check, ...checked] },
  );
  const containerArgs: docker.ContainerArgs = {
    ...hardening(nodeAccount, nodeTmpfs),
    ...limitArgs(plan.apply(({ spec }) => spec.resources.limits)),
    name: dockerName,
    image: getImageId(host, image),
    command: ["start", "--config", `${configDirectory}/node.yaml`],
    networksAdvanced: [{ name: network.name, aliases: [node.id] }],
    mounts: pulumi
      .all([plan, directory, volume.name, backups.name])
      .apply(([{ spec, node: planned }, source, data, stored]) => [
        { type: "bind", source, target: configDirectory, readOnly: true },
        ...hostMounts(getHostMounts(planned), source),
        { type: "volume", source: data, target: dataDirectory },
        { type: "volume", source: stored, target: backupsDirectory },
        ...backupMounts(spec).map((path) => ({ type: "bind", source: path, target: path })),
      ]),
    ports: plan.apply(({ spec, node: { endpoints } }) =>
      endpoints.map(({ port, purpose }) => {
        return { internal: port, external: port, ip: getPublishHost(spec, purpose), protocol: "tcp" };
      }),
    ),
    // A changed checksum replaces the container, which applies the options that cannot be reloaded.
    labels: pulumi.all([plan, node]).apply(([{ plan: planned }, { id, coldChecksum }]) => [
      { label: "quorumkit.cluster", value: planned.name },
      { label: "quorumkit.node", value: id },
      { label: "quorumkit.restart-checksum", value: coldChecksum },
    ]),
    ...healthArgs(
      node.apply((planned) => nodeHealthCheck(planned.config)),
      target.stopTimeout,
    ),
  };
  const container = new docker.Container(
    `${name}-container`,
    override(context, "container", containerArgs, ownedKeys),
    {
      ...options,
      dependsOn: [config],
      deleteBeforeReplace: true,
      // The network and non-retained volumes cannot be deleted while the container exists.
      replaceWith: [network, ...(keepData ? [] : [volume, backups])],
    },
  );
  const readyArgs: NodeReadyArgs = {
    container: dockerName,
    containerId: container.id,
    dockerHost,
    address,
    nodeId: node.id,
    configChecksum: node.checksum,
    startTimeout: target.startTimeout,
  };
  const ready = new NodeReady(
    `${name}-ready`,
    override(context, "ready", readyArgs, ["container", "containerId", "configChecksum", "nodeId"]),
    { parent: component, dependsOn: [container] },
  );
  return { host: host.check, provider: host.provider, image, network, volume, backups, config, container, ready };
}
