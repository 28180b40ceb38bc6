/** Creates the child resources of a LocalCluster. */
import * as pulumi from "@pulumi/pulumi";
import { configArgs, createToken, issueCertificates, joinMembers, override } from "../../resources/children.ts";
import { guardData, type IdentityChildren, listMembers } from "../../resources/data-guard.ts";
import { nodeFiles } from "../../resources/node-files.ts";
import { RolloutOrder } from "../../resources/rollout-order.ts";
import type { ClusterCertificates, ClusterCertificatesArgs, RandomToken } from "../../resources/host/keys.ts";
import {
  type ClusterMembers,
  type ClusterPlacement,
  LeaderLast,
  type LeaderLastArgs,
} from "../../resources/host/cluster.ts";
import { NodeProcess, type NodeProcessArgs } from "../../resources/host/nodes.ts";
import { apiAddress } from "../../plan/endpoints.ts";
import { clientNames } from "../../plan/credentials.ts";
import type { PlannedNode } from "../../plan/plan.ts";
import type { TargetContext, CommonChildren } from "../context.ts";
import { type ChildName, type LocalClusterPlan, nodeDirectory } from "./spec.ts";

/** The resources of a cluster of processes. */
export interface Children extends CommonChildren, IdentityChildren {
  place: ClusterPlacement;
  /** The join token that the nodes share. */
  token: RandomToken;
  /** Undefined if the spec provides its own certificates (`p2p.tls`). */
  certificates?: ClusterCertificates;
  /** Transfers leadership before nodes are restarted. */
  leader: LeaderLast;
  /** In node order. An update restarts one at a time. */
  processes: NodeProcess[];
  members: ClusterMembers;
}

interface LocalClusterContext extends TargetContext<ChildName, LocalClusterPlan> {
  /** Location of the nodes' files. */
  placement: ClusterPlacement;
  /** The node ids determine which resources exist, so they are never Outputs. */
  ids: readonly string[];
  /** Whether the spec provides its own certificates. */
  ownCertificates: boolean;
  runtime: pulumi.Input<string> | undefined;
}

export function createChildren(context: LocalClusterContext): Children {
  const { name, component, placement, plan, ids, ownCertificates } = context;
  const parent = { parent: component };
  const token = createToken(context, "token", parent);
  const adminToken = createToken(context, "admin-token", parent);
  const backupPassword = createToken(context, "backup-password", parent);
  const certificates = ownCertificates ? undefined : issueCertificates(context, certificatesArgs(context), parent);
  const keys = { token, adminToken, backupPassword, ...(certificates === undefined ? {} : { certificates }) };
  const leader = new LeaderLast(
    `${name}-leader`,
    override(context, "leader", leaderArgs(context, token), ["cluster", "nodes"]),
    parent,
  );
  const storage = pulumi.all([plan, placement.directory]).apply(([planned, directory]) => {
    const nodes = listMembers(planned.plan);
    return {
      directories: nodes.map(({ dataDirectory }) => dataDirectory),
      configDirectories: nodes.map(({ id }) => nodeDirectory(directory, id)),
      addresses: nodes.map(({ config }) => apiAddress(config)),
    };
  });
  const readyTimeout = plan.apply(({ spec }) => spec.target.localCluster.startTimeout);
  const guard = guardData(context, { members: storage, paths: "all", password: backupPassword, readyTimeout });
  const order = new RolloutOrder(leader);
  const processes = ids.map((id, position) => {
    const args = override(context, "process", processArgs(context, position, nodeFiles(plan, id, keys)), owned);
    const options = { ...parent, dependsOn: [order.getPrevious(id), ...guard.checks] };
    const node = new NodeProcess(`${name}-process-${position + 1}`, args, options);
    order.add(id, node);
    return node;
  });
  const members = joinMembers(
    context,
    {
      cluster: placement.cluster,
      nodes: plan.apply(({ plan: { nodes } }) =>
        nodes.map(({ id, checksum, config }) => ({ id, address: apiAddress(config), checksum })),
      ),
      joinToken: pulumi.secret(token.token),
      readyTimeout,
    },
    { ...parent, dependsOn: processes },
  );
  return { place: placement, ...keys, leader, processes, members, ...guard.confirm(members) };
}

function leaderArgs({ plan, placement, ids }: LocalClusterContext, { token }: RandomToken): LeaderLastArgs {
  return {
    cluster: placement.cluster,
    nodes: pulumi.all([plan, placement.directory]).apply(([planned, directory]) =>
      planned.plan.nodes.map(({ config, coldChecksum }, index) => {
        const id = ids[index] ?? "";
        return { id, address: apiAddress(config), container: getConfigFile(directory, id), rolls: coldChecksum };
      }),
    ),
    joinToken: pulumi.secret(token),
  };
}

function getConfigFile(directory: string, id: string): string {
  return `${nodeDirectory(directory, id)}/node.yaml`;
}

const owned = ["configFile", "config", "secretConfig", "files"] as const;

function nodeAt({ plan: { nodes } }: LocalClusterPlan, position: number): PlannedNode {
  const node = nodes[position];
  if (node === undefined) throw new Error(`the plan has no node ${position + 1}`);
  return node;
}

function certificatesArgs({ placement, plan }: LocalClusterContext): ClusterCertificatesArgs {
  return {
    clusterName: placement.cluster,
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
  { plan, known, placement, ids, runtime }: LocalClusterContext,
  position: number,
  files: pulumi.Output<Record<string, string>>,
): NodeProcessArgs {
  const node = plan.apply((planned) => nodeAt(planned, position));
  const target = plan.apply(({ spec }) => spec.target.localCluster);
  return {
    // This path identifies the node, so it must not depend on the plan's Outputs.
    configFile: placement.directory.apply((directory) => getConfigFile(directory, ids[position] ?? "")),
    ...configArgs(known === undefined ? undefined : nodeAt(known, position), node),
    files,
    startTimeout: target.startTimeout,
    stopTimeout: target.stopTimeout,
    keepData: target.keepData,
    ...(runtime === undefined ? {} : { runtime }),
  };
}
