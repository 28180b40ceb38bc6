/** Makes the resources beneath a LocalCluster. */
import * as pulumi from "@pulumi/pulumi";
import {
  configArgs,
  drawToken,
  issueCertificates,
  joinMembers,
  override,
  type Parent,
} from "../../resources/children.ts";
import { type BackupsParent, checkBootstrap } from "../../resources/bootstrap-check.ts";
import { nodeFiles } from "../../resources/node-files.ts";
import type { ClusterCertificates, ClusterCertificatesArgs, RandomToken } from "../../resources/host/keys.ts";
import {
  type ClusterMembers,
  type ClusterPlace,
  LeaderLast,
  type LeaderLastArgs,
} from "../../resources/host/cluster.ts";
import { NodeProcess, type NodeProcessArgs } from "../../resources/host/nodes.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import { clientNames } from "../../plan/credentials.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import { type ChildName, type LocalClusterPlan, nodeDirectory } from "./spec.ts";

/** The resources of a cluster of processes. */
export interface Children {
  place: ClusterPlace;
  /** The join token that the nodes share. */
  token: RandomToken;
  /** Of the API where the spec has none. It is drawn in any case. */
  adminToken: RandomToken;
  /** Of encrypted backups where the spec names no file with one. It is drawn in any case, and outlives `backup.enabled`. */
  backupPassword: RandomToken;
  /** Undefined where the spec has certificates of its own (`p2p.tls`). */
  certificates?: ClusterCertificates;
  /** Moves the leadership before nodes are restarted. */
  leader: LeaderLast;
  /** In the order of the nodes; each waits for the one before it, so that an update restarts one at a time. */
  processes: NodeProcess[];
  members: ClusterMembers;
}

/** What children are made from. */
interface Job extends Parent<ChildName>, Pick<BackupsParent, "usesBackups"> {
  /** Where the nodes have their files. */
  place: ClusterPlace;
  /** The plan where it is known beforehand. */
  known: LocalClusterPlan | undefined;
  plan: pulumi.Output<LocalClusterPlan>;
  /** Ids of the nodes: they decide what exists, so they are known beforehand. */
  ids: readonly string[];
  /** Whether the spec has certificates of its own. */
  ownCertificates: boolean;
  runtime: pulumi.Input<string> | undefined;
}

/** Makes the children. */
export function createChildren(job: Job): Children {
  const { name, component, place, plan, ids, ownCertificates } = job;
  const parent = { parent: component };
  const token = drawToken(job, "token", parent);
  const adminToken = drawToken(job, "admin-token", parent);
  const backupPassword = drawToken(job, "backup-password", parent);
  const certificates = ownCertificates ? undefined : issueCertificates(job, certificatesArgs(job), parent);
  const keys = { token, adminToken, backupPassword, ...(certificates === undefined ? {} : { certificates }) };
  const leader = new LeaderLast(
    `${name}-leader`,
    override(job, "leader", leaderArgs(job, token), ["cluster", "nodes"]),
    parent,
  );
  const storage = plan.apply(({ plan: { nodes } }) => ({
    directories: nodes.map(({ dataDirectory }) => dataDirectory),
    addresses: nodes.map(({ config }) => apiAddress(config)),
  }));
  const checked = checkBootstrap(job, { members: storage, paths: "all", password: backupPassword });
  const processes: NodeProcess[] = [];
  for (const [position, id] of ids.entries()) {
    const previous = processes.at(-1);
    const args = override(job, "process", processArgs(job, position, nodeFiles(plan, id, keys)), owned);
    const options = { ...parent, dependsOn: [previous ?? leader, ...checked] };
    processes.push(new NodeProcess(`${name}-process-${position + 1}`, args, options));
  }
  const members = joinMembers(
    job,
    {
      cluster: place.cluster,
      nodes: plan.apply(({ plan: { nodes } }) =>
        nodes.map(({ id, checksum, config }) => ({ id, address: apiAddress(config), checksum })),
      ),
      joinToken: pulumi.secret(token.token),
      readyTimeout: plan.apply(({ spec }) => spec.target.localCluster.startTimeout),
    },
    { ...parent, dependsOn: processes },
  );
  return { place, ...keys, leader, processes, members };
}

function leaderArgs({ plan, place, ids }: Job, { token }: RandomToken): LeaderLastArgs {
  return {
    cluster: place.cluster,
    nodes: pulumi.all([plan, place.directory]).apply(([planned, directory]) =>
      planned.plan.nodes.map(({ config, coldChecksum }, index) => {
        const id = ids[index] ?? "";
        return { id, address: apiAddress(config), container: configFileOf(directory, id), rolls: coldChecksum };
      }),
    ),
    joinToken: pulumi.secret(token),
  };
}

function configFileOf(directory: string, id: string): string {
  return `${nodeDirectory(directory, id)}/node.yaml`;
}

const owned = ["configFile", "config", "secretConfig", "files"] as const;

/** The node at a position. */
function nodeAt({ plan: { nodes } }: LocalClusterPlan, position: number): PlannedNode {
  const node = nodes[position];
  if (node === undefined) throw new Error(`a plan without node ${position + 1}`);
  return node;
}

function certificatesArgs({ place, plan }: Job): ClusterCertificatesArgs {
  return {
    clusterName: place.cluster,
    nodes: plan.apply(({ spec, plan: { nodes } }) =>
      nodes.map(({ id, config }) => ({
        id,
        hosts: [
          ...new Set([config.node.address ?? "127.0.0.1", "127.0.0.1", "::1", "localhost", id, ...clientNames(spec)]),
        ],
      })),
    ),
  };
}

function processArgs(
  { plan, known, place, ids, runtime }: Job,
  position: number,
  files: pulumi.Output<Record<string, string>>,
): NodeProcessArgs {
  const node = plan.apply((planned) => nodeAt(planned, position));
  const target = plan.apply(({ spec }) => spec.target.localCluster);
  return {
    // Of what is known beforehand: it says which node this is.
    configFile: place.directory.apply((directory) => configFileOf(directory, ids[position] ?? "")),
    ...configArgs(known === undefined ? undefined : nodeAt(known, position), node),
    files,
    startTimeout: target.startTimeout,
    stopTimeout: target.stopTimeout,
    keepData: target.keepData,
    ...(runtime === undefined ? {} : { runtime }),
  };
}
