/** Plans a node as a service of a Docker host. Pure. */
import { checksumOf, type ClusterSpec, getNetworkExposure } from "@quorumkit/schema";
import {
  backsUpToFolder,
  backupMounts,
  copyDirectories,
  backupPassword,
  backupPasswordFile,
  defaultBackupFolder,
  generatesBackupPassword,
} from "../../plan/backups.ts";
import {
  fileNames,
  isClustered,
  issuesNodeCertificates,
  getClusterCredentialFiles,
  userFiles,
} from "../../plan/clustered.ts";
import { adminToken, clientNames, generatesAdminToken } from "../../plan/credentials.ts";
import type { Placement } from "../../plan/derive.ts";
import { apiEndpoint } from "../../plan/endpoints.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { restoreMounts } from "../../plan/restore.ts";
import {
  balancerName,
  type PlannedService,
  type ServiceFile,
  type ServicePort,
  type ServiceVolume,
} from "../../plan/service.ts";
import { findSidecar, planVolumes, sidecarName } from "../../plan/sidecar.ts";
import { configDirectory, dataDirectory, nodeAccount, nodeHealthCheck, nodeTmpfs } from "../../resources/containers.ts";
import { nodeVolume } from "./sidecar.ts";

/** Each node has its own address, so all nodes listen on the same ports. */
export function composePlacement(spec: ClusterSpec, ownCertificates: boolean): Placement {
  const engine = findSidecar(spec)?.engine;
  return {
    listenAddress: "0.0.0.0",
    loadBalancer: spec.loadBalancer.enabled ? balancerName : undefined,
    names: getNetworkExposure(spec) === "machine" ? [balancerName, ...clientNames(spec)] : undefined,
    of: ({ id }) => ({
      address: id,
      dataDirectory,
      ...getClusterCredentialFiles(spec, configDirectory, ownCertificates),
      backups: { passwordFile: `${configDirectory}/${backupPasswordFile}` },
      ...(engine === undefined ? {} : { sidecar: { host: sidecarName(engine, id) } }),
    }),
  };
}

/** Returns the loopback port on the host for the API of the node at a position. */
export function publishedPort({ target }: ClusterSpec, position: number): number {
  return target.compose.nodePort + position;
}

/** The service's files refer to their contents by `from`: `node-config/<id>`, `join-token`, `certificate/<id>`, … */
export function planNodeService(
  spec: ClusterSpec,
  node: PlannedNode,
  position: number,
  ownCertificates: boolean,
): PlannedService {
  const { compose } = spec.target;
  const { id, config } = node;
  const restored = restoreMounts(spec, defaultBackupFolder(dataDirectory));
  const writtenPaths = backupMounts(spec);
  // A new mount replaces the container, so it must be part of a rolling update.
  const mounts = [...restored, ...copyDirectories(spec)];
  return {
    name: id,
    kind: "node",
    image: { name: compose.image, option: "target.compose.image" },
    command: ["start", "--config", `${configDirectory}/node.yaml`],
    environment: {},
    user: nodeAccount,
    files: [
      {
        directory: configDirectory,
        files: nodeFiles(spec, id, ownCertificates),
        reload: { kind: "signal", signal: "SIGHUP" },
      },
    ],
    hostPaths: [...userFiles(config, configDirectory).map((path) => ({ host: path, path })), ...restored],
    ...(writtenPaths.length > 0 ? { writtenPaths } : {}),
    volumes: [
      { name: `${id}-data`, path: dataDirectory, keep: compose.keepData },
      ...backupVolumes(spec, position),
      ...planVolumes(spec, node.role).map((volume) => nodeVolume(id, volume)),
    ],
    temporary: nodeTmpfs,
    ports: nodePorts(spec, node, position),
    healthCheck: nodeHealthCheck(config),
    limits: spec.resources.limits,
    openFiles: compose.openFiles,
    stopTimeout: compose.stopTimeout,
    after: [],
    aliases: [],
    checksum: mounts.length === 0 ? node.coldChecksum : checksumOf([node.coldChecksum, mounts]),
    labels: { "quorumkit.node": id },
  };
}

/**
 * All nodes share one backup volume, because any of them may lead and take backups. The node image prepares its directory
 * (node-runtime/Dockerfile). There is no volume if the spec sets a host folder.
 */
function backupVolumes(spec: ClusterSpec, position: number): ServiceVolume[] {
  const { backup, name, target } = spec;
  if (!backsUpToFolder(spec) || backup.storage.path !== undefined) return [];
  const volume = {
    name: `${name}-backups`,
    path: defaultBackupFolder(dataDirectory),
    keep: target.compose.keepData,
    backups: true,
  };
  return [position === 0 ? volume : { ...volume, shared: true }];
}

function nodeFiles(spec: ClusterSpec, id: string, ownCertificates: boolean): ServiceFile[] {
  const files: ServiceFile[] = [{ name: "node.yaml", content: { from: `node-config/${id}` } }];
  if (generatesAdminToken(spec)) files.push({ name: adminToken, content: { from: adminToken } });
  if (generatesBackupPassword(spec)) files.push({ name: backupPasswordFile, content: { from: backupPassword } });
  if (isClustered(spec)) files.push({ name: fileNames.joinToken, content: { from: "join-token" } });
  if (!issuesNodeCertificates(spec, ownCertificates)) return files;
  files.push(
    { name: fileNames.certFile, content: { from: `certificate/${id}` } },
    { name: fileNames.keyFile, content: { from: `certificate-key/${id}` } },
    { name: fileNames.caFile, content: { from: "certificate-authority" } },
  );
  return files;
}

function nodePorts(spec: ClusterSpec, node: PlannedNode, position: number): ServicePort[] {
  const api = apiEndpoint(node);
  const publish = { address: "127.0.0.1", port: publishedPort(spec, position), option: "target.compose.node_port" };
  return node.endpoints.map((endpoint) => ({
    name: endpoint.purpose,
    port: endpoint.port,
    ...(endpoint === api ? { publish } : {}),
  }));
}
